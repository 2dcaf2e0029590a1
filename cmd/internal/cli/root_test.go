package cli

import (
	"cmp"
	"io"
	"os"
	"path/filepath"
	"testing"

	"certbook/cmd/internal/helptest"

	"github.com/spf13/cobra/doc"
	"github.com/stretchr/testify/require"
)

// TestManualPages writes the manual pages, with CERTBOOK_MAN into that directory: this is how
// 'make dist' gets them, because the program itself does not contain their generator.
func TestManualPages(t *testing.T) {
	t.Setenv("CERTBOOK_RUN_DIR", "/var/lib/certbook/runs") // the default of root
	dir := cmp.Or(os.Getenv("CERTBOOK_MAN"), t.TempDir())
	root := rootCommand(streams{in: os.Stdin, out: io.Discard, err: io.Discard})
	root.DisableAutoGenTag = true // it has a date
	require.NoError(t, doc.GenManTree(root, &doc.GenManHeader{Title: "CERTBOOK", Section: "1", Source: "certbook", Manual: "Certbook"}, dir))
	page, err := os.ReadFile(filepath.Join(dir, "certbook-install-timer.1"))
	require.NoError(t, err)
	require.Contains(t, string(page), "systemd timer")
}

const commandsIntroduction = `# Commands

This page is generated from the help. It has a summary and the flags of each command; ` + "`certbook COMMAND --help`" + ` has the details and examples.
Without a command, ` + "`certbook`" + ` says what this machine is and what to do next. [Exit codes](../exit-codes.md) and
[certbook-fleet](fleet-commands.md) have pages of their own.
`

// guides has the pages that explain commands, as links from docs/reference.
var guides = map[string]string{
	"check":          "../checking.md",
	"fleet check":    "../fleet.md#check-them",
	"fleet report":   "audit-log.md#fleet-reports",
	"fleet rollback": "../fleet.md#undo-a-rollout",
	"fleet run":      "../fleet/rollouts.md#how-a-rollout-proceeds",
	"fleet status":   "../fleet/halted.md#1-see-which-cluster-has-failed-and-why",
	"init":           "../inventory.md#1-write-the-inventory",
	"kubeconfig":     "../kubeconfig.md",
	"ping":           "inventories.md#the-checks-of-ping",
	"plan":           "../tutorial.md#3-plan",
	"repair":         "../expired.md",
	"run":            "../renewing.md",
	"audit verify":   "../audit.md#verify-a-log",
	"audit show":     "../audit.md#read-a-log",
	"locks":          "locks.md",
	"prune":          "../backups.md#retention-how-long-backups-are-kept",
	"report":         "../audit.md#reports",
	"resume":         "../interrupted.md",
	"rollback":       "rollbacks.md",
	"status":         "../checking.md#status",
	"install-timer":  "../unattended.md#a-systemd-timer",
	"notify":         "../unattended.md#notifications",
	"actions test":   "plugins.md#2-test-it",
	"inventory":      "../inventory.md#use-the-inventory-of-another-tool",
	"demo":           "../tutorial.md#1-start-the-sandbox",
}

// TestCommandsPage checks that docs/reference/commands.md says what the help says.
func TestCommandsPage(t *testing.T) {
	t.Setenv("CERTBOOK_RUN_DIR", "/var/lib/certbook/runs") // the default of root
	root := rootCommand(streams{in: os.Stdin, out: io.Discard, err: io.Discard})
	helptest.RequirePage(t, "../../../docs/reference/commands.md", commandsIntroduction+helptest.Reference(root, guides))
}
