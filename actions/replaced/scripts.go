package replaced

import (
	"embed"

	"certbook/engine/script"
)

//go:embed scripts
var scripts embed.FS

// The comment at the top of each script says what it does, and with which arguments.
var (
	prepareScript = script.Read(scripts, "prepare.sh")
)

// PruneScript removes old directories of runs; PruneArgs returns its arguments. Certbook itself uses
// [OldRuns], which keeps what is still needed.
var PruneScript = script.Read(scripts, "prune.sh")
