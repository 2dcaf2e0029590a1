package external

import (
	"embed"

	"certbook/engine/script"
)

//go:embed scripts
var scripts embed.FS

// The comment at the top of each script says what it does, and with which arguments.
var (
	identifyScript = script.Read(scripts, "identify.sh")
	joinScript     = script.Read(scripts, "join.sh")
	requestScript  = script.Read(scripts, "request.sh")
)
