package cli

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"certbook/playbooks"
	"certbook/playbooks/launch"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// TestVariablesPage checks that docs/reference/variables.md lists the variables that the shipped playbooks
// declare. With CERTBOOK_UPDATE=1 it writes the page.
func TestVariablesPage(t *testing.T) {
	const file = "../../../docs/reference/variables.md"
	page := variablesPage(t)
	if os.Getenv("CERTBOOK_UPDATE") != "" {
		require.NoError(t, os.WriteFile(file, []byte(page), 0o644))
	}
	committed, err := os.ReadFile(file)
	require.NoError(t, err)
	require.True(t, page == string(committed), "docs/reference/variables.md is stale; run: make schemas")
}

const variablesIntroduction = `# Variables of the built-in playbooks

Set a variable for one command with ` + "`--set NAME=VALUE`" + `, or [keep it](../customizing.md#set-a-variable) in the inventory or an overlay.
` + "`certbook playbooks NAME --vars`" + ` prints the variables of one playbook. Every playbook also takes
[` + "`ignore_window`" + `](../gates.md#if-a-change-cannot-wait) and [` + "`change_issuer`" + `](renewals.md#certificates-of-another-issuer).
`

// internalsOfRollback are variables that 'certbook rollback' computes from a run's log. Nobody types them.
var internalsOfRollback = []string{"hashes", "resumes", "other_hosts"}

// variablesPage describes renew first. For the other playbooks, it only names the variables that are the same there.
func variablesPage(t *testing.T) string {
	others := slices.DeleteFunc(playbooks.Names(), func(name string) bool { return name == "renew" })
	renew, err := launch.ReadPlaybook("renew")
	require.NoError(t, err)
	rowsOfRenew := map[string]bool{}
	var page strings.Builder
	page.WriteString(variablesIntroduction)
	for _, playbook := range append([]string{"renew"}, others...) {
		book, err := launch.ReadPlaybook(playbook)
		require.NoError(t, err)
		var rows, shared []string
		for _, name := range variableNames(book) {
			if playbook == "rollback" && slices.Contains(internalsOfRollback, name) {
				continue
			}
			row := variableRow(name, book)
			if rowsOfRenew[row] || refersToRenew(name, book, renew) {
				shared = append(shared, "`"+name+"`")
				continue
			}
			rows = append(rows, row)
			rowsOfRenew[row] = playbook == "renew"
		}
		fmt.Fprintf(&page, "\n## %s\n\n%s\n", playbook, book.Description)
		if len(rows) > 0 {
			fmt.Fprintf(&page, "\n| variable | type | default | meaning |\n|---|---|---|---|\n%s", strings.Join(rows, ""))
		}
		if len(shared) > 0 {
			fmt.Fprintf(&page, "\nShared with [`renew`](#renew): %s.\n", strings.Join(shared, ", "))
		}
	}
	return page.String()
}

// refersToRenew reports whether the description of a variable ends with a reference to that of renew, and both have
// the same default.
func refersToRenew(name string, book, renew *schema.Playbook) bool {
	v := book.Vars[name]
	original, isInRenew := renew.Vars[name]
	return isInRenew && strings.HasSuffix(v.About, "; see renew.") && v.Default.String() == original.Default.String()
}

func variableRow(name string, book *schema.Playbook) string {
	v := book.Vars[name]
	value := "none"
	if v.HasDefault() {
		value = "`" + cmp.Or(v.Default.String(), `""`) + "`"
	}
	return fmt.Sprintf("| `%s` | %s | %s | %s |\n", name, cmp.Or(v.Kind(), "any value"), value, v.About)
}

// TestExamples compiles the example overlays with their inventories; those for any site have none.
func TestExamples(t *testing.T) {
	t.Parallel()
	examples := playbooks.Examples()
	require.NotEmpty(t, examples)
	for _, file := range examples {
		dir := filepath.Join("../../../playbooks", filepath.Dir(file))
		if !slices.Contains(examples, filepath.ToSlash(filepath.Join(filepath.Dir(file), "inventory.yaml"))) {
			dir = "../../../playbooks/examples/site"
		}
		if filepath.Base(file) == "rules.yaml" { // The inventories beside it name it.
			continue
		}
		if filepath.Base(file) != "overlay.yaml" {
			code, _, errs := certbook(t, "lint", "-i", "../../../playbooks/"+file)
			require.Zerof(t, code, "%s: %s", file, errs)
			continue
		}
		for _, playbook := range []string{"renew"} {
			code, _, errs := certbook(t, "lint", playbook, "-i", dir+"/inventory.yaml", "-f", "../../../playbooks/"+file)
			require.Zerof(t, code, "%s with %s: %s", playbook, file, errs)
		}
	}
	for _, name := range playbooks.Names() {
		require.True(t, slices.Contains([]string{"check", "classic", "extend-ca", "external-etcd", "kubelets", "prune", "recover", "renew", "restore-ca", "rollback", "rotate-ca", "rotate-sa-key", "systemd-etcd"}, name), "say in this test what playbook %s is for", name)
		code, text, _ := certbook(t, "playbooks", name)
		require.Zero(t, code)
		shipped, err := playbooks.Source(name)
		require.NoError(t, err)
		_, want, _ := strings.Cut(string(shipped.Data), "\n") // the first line is for editors of the source code
		require.Equal(t, want+placesComment(shipped), text)
		require.NotContains(t, text, "include_vars:")
		require.NotContains(t, text, "- include:", "a saved copy needs no other file")
	}
}
