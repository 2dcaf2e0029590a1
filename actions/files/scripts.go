package files

import (
	"embed"

	"certbook/engine/script"
)

//go:embed scripts
var scripts embed.FS

// The comment at the top of each script says what it does, and with which arguments.
var (
	copyScript  = script.Read(scripts, "copy.sh")
	countScript = script.Read(scripts, "count.sh")
	existScript = script.Read(scripts, "exist.sh")
	finalScript = script.Read(scripts, "finish.sh")
	grownScript = script.Read(scripts, "grown.sh")
	hashScript  = script.Read(scripts, "hash.sh")
	homeScript  = script.Read(scripts, "home.sh")
	namesScript = script.Read(scripts, "names.sh")
	spaceScript = script.Read(scripts, "space.sh")
	wayScript   = script.Read(scripts, "way.sh")
)
