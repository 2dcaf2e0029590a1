package renew

import (
	"embed"

	"certbook/engine/script"
)

//go:embed scripts
var scripts embed.FS

// The comment at the top of each script says what it does, and with which arguments.
var (
	copyTree        = script.Read(scripts, "copy-tree.sh")
	embedKeyScript  = script.Read(scripts, "embed-key.sh")
	exchangeScript  = script.Read(scripts, "exchange.sh")
	immutableScript = script.Read(scripts, "immutable.sh")
	saveLinkScript  = script.Read(scripts, "keep-link.sh")
	pemScript       = script.Read(scripts, "pem.sh")
	relinkScript    = script.Read(scripts, "relink.sh")
	swapAWK         = script.Read(scripts, "swap.awk")
	swapScript      = script.Read(scripts, "swap.sh")
)
