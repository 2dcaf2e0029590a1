package rules_test

import (
	"go/ast"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// fleetCures says what to do after those errors of certbook-fleet that do not say it themselves.
var fleetCures = map[string]string{
	"--dismiss ...: the fleet has no such cluster...":                 "name a cluster as `status` does",
	"--playbook ... is neither a file nor a shipped playbook...":      "`certbook playbooks` lists the shipped ones",
	"the rollout has no wave ..., only ...":                           "name one of those waves",
	"the schedule ... is paused in Temporal, so it starts no rollout": "unpause it with `temporal schedule toggle --unpause`",
}

// fleetMessages returns the section of docs/messages.md with the errors of certbook-fleet, and with the reasons that
// its status gives for a cluster.
func fleetMessages(t *testing.T) string {
	errs, reasons := map[string]bool{}, map[string]bool{}
	unused := maps.Clone(fleetCures)
	line := func(message, cure string) string { return strings.Replace(row(message, "", cure), " |  | ", " | ", 1) }
	addError := func(text string) {
		what, cure, hasNext := strings.Cut(text, "\nnext: ")
		if !hasNext {
			what, cure, _ = strings.Cut(text, "; ")
		}
		if !telling(what) {
			return
		}
		if hasNext && !telling(cure) {
			cure = "run the command in the line `next:`"
		}
		if own := fleetCures[what]; own != "" {
			cure = own
			delete(unused, what)
		}
		require.NotEmpty(t, cure, "say in the variable fleetCures what to do after this message: %s", what)
		errs[line(what, cure)] = true
	}
	addReason := func(s source, pair []ast.Expr) {
		if len(pair) != 2 {
			return
		}
		if reason, ok := pair[0].(*ast.CallExpr); !ok || function(s, reason) != "display.Message" {
			return
		}
		cure := pattern(pair[1])
		if !telling(cure) {
			cure = "start the worker of that site"
		}
		reasons[line(pattern(pair[0]), cure)] = true
	}
	for _, s := range sources(t) {
		if s.dir() != "cmd/certbook-fleet" {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.ReturnStmt:
				addReason(s, n.Results)
			case *ast.CallExpr:
				if function(s, n) == "display.Errorf" {
					addError(pattern(n))
				} else if name, ok := n.Fun.(*ast.Ident); ok && name.Name == "explain" {
					addReason(s, n.Args)
				}
			}
			return true
		})
	}
	require.Empty(t, unused, "no message is like this")
	table := func(rows map[string]bool) string {
		return "| message | what to do |\n|---|---|\n" + strings.Join(slices.Sorted(maps.Keys(rows)), "")
	}
	return `
## certbook-fleet

These errors of [certbook-fleet](temporal.md) end it with exit code 2 if the command line or a document is wrong, and otherwise with 1.

` + table(errs) + `
The status of a rollout and the result of a check give these reasons for a cluster.

` + table(reasons)
}
