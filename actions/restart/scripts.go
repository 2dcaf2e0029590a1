package restart

import (
	"embed"

	"certbook/engine/script"
)

//go:embed scripts
var scripts embed.FS

// The comment at the top of each script says what it does, and with which arguments.
var (
	armScript    = script.Read(scripts, "arm.sh")
	disarmScript = script.Read(scripts, "disarm.sh")
	moveScript   = script.Read(scripts, "move.sh")

	dependentsScript  = script.Read(scripts, "dependents.sh")
	newestFilesScript = script.Read(scripts, "newest-files.sh")
	pathTimesScript   = script.Read(scripts, "path-times.sh")
)
