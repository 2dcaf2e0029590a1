package object

import (
	"embed"

	"certbook/engine/script"
)

//go:embed scripts
var scripts embed.FS

// The comment at the top of each script says what it does, and with which arguments.
var (
	placeholdersProgram = script.Read(scripts, "placeholders.awk")

	previewScript = script.Read(scripts, "preview.sh")
	showScript    = script.Read(scripts, "show.sh")
	fillScript    = script.Read(scripts, "fill.sh")
	changeScript  = script.Read(scripts, "change.sh")
	listScript    = script.Read(scripts, "list.sh")
	forgetScript  = script.Read(scripts, "forget.sh")
)
