package node

import (
	"embed"

	"certbook/engine/script"
)

//go:embed scripts
var scripts embed.FS

// The comment at the top of each script says what it does, and with which arguments.
var (
	lastLines       = script.Read(scripts, "last-lines.sh")
	processesScript = script.Read(scripts, "processes.sh")
	whichScript     = script.Read(scripts, "which.sh")
)
