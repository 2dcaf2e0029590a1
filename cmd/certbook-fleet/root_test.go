package main

import (
	"testing"

	"certbook/cmd/internal/helptest"
)

const commandsIntroduction = `# Commands of certbook-fleet

This page is generated from the help. [Rollouts from several controllers](temporal.md) explains the program.
`

// TestCommandsPage checks that docs/reference/fleet-commands.md says what the help says.
func TestCommandsPage(t *testing.T) {
	t.Setenv("CERTBOOK_RUN_DIR", "/var/lib/certbook/runs") // the default of root
	helptest.RequirePage(t, "../../docs/reference/fleet-commands.md", commandsIntroduction+helptest.Reference(rootCommand(), nil))
}
