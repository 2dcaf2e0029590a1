package light

import (
	"embed"

	"certbook/engine/script"
)

//go:embed scripts
var scripts embed.FS

// The comment at the top of each script says what it does, and with which arguments.
var (
	bootScript      = script.Read(scripts, "boot.sh")
	containerScript = script.Read(scripts, "container.sh")
	crictlScript    = script.Read(scripts, "crictl.sh")
	systemctlScript = script.Read(scripts, "systemctl.sh")
)
