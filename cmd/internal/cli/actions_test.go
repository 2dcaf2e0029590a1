package cli

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"certbook/actions"
	"certbook/cmd/internal/helptest"
	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// TestActionsPage checks that docs/reference/actions.md describes every action as it is. With
// CERTBOOK_UPDATE=1 it writes the page.
func TestActionsPage(t *testing.T) {
	helptest.RequirePage(t, "../../../docs/reference/actions.md", actionsPage())
}

func actionsPage() string {
	registry := actions.Registry(actions.Context{})
	groups := groupActions(registry)
	private := groups[len(groups)-1]

	var page strings.Builder
	page.WriteString(actionsIntroduction())
	for _, group := range buildingBlocks {
		var links []string
		for _, name := range group.names {
			links = append(links, fmt.Sprintf("[`%s`](#%[1]s)", name))
		}
		fmt.Fprintf(&page, "- %s: %s\n", group.title, strings.Join(links, ", "))
	}
	page.WriteString("- [Private steps of the built-in playbooks](#private-steps)\n")
	described := map[reflect.Type]string{}
	for _, group := range buildingBlocks {
		fmt.Fprintf(&page, "\n## %s\n", group.title)
		for _, name := range group.names {
			spec := registry[name]
			if !slices.Contains(groupsInFull, group.title) {
				spec.Doc = beginningOf(spec.Doc)
			}
			describeAction(&page, name, spec, described)
		}
	}
	page.WriteString("\n## Private steps\n\nThe built-in playbooks use these, " +
		"and you rarely need them in your own. `certbook actions NAME` describes one.\n\n")
	fmt.Fprintf(&page, "`%s`\n", strings.Join(private.names, "`, `"))
	return page.String()
}

// groupsInFull have the actions whose rules no other page explains.
var groupsInFull = []string{"Commands, files and requests", "Conditions and waits"}

// beginningOf returns the first paragraph of a text, unless that only introduces the next one.
func beginningOf(doc string) string {
	first, _, _ := strings.Cut(strings.TrimSpace(doc), "\n\n")
	if strings.HasSuffix(first, ":") {
		return ""
	}
	return first
}

func actionsIntroduction() string {
	return `# Actions

Each playbook step runs one action. The [language reference](language.md) explains how to write a step. For the actions that renew, restart and check, this page has
only the beginning of the description. ` + "`certbook actions NAME`" + ` prints all of it, and also covers [plugins](plugins.md).

Every action has the outputs ` + "`changed`, `skipped`, `failed` and `reverted`" + `, which are true or false, and ` + "`status`" + `:
` + "`" + strings.Join(engine.Statuses, "`, `") + "`. Expressions read them as `steps.ID.NAME`" + `. Unless an action says otherwise,
it leaves nothing for a rollback to undo.

The seven basic actions are the steps of a manual renewal. The [README](../../README.md#write-your-own-playbook) has a playbook that uses them.

`
}

func describeAction(page *strings.Builder, name string, spec engine.Spec, described map[reflect.Type]string) {
	fmt.Fprintf(page, "\n### %s\n\n%s%s.\n", name, strings.ToUpper(spec.Summary[:1]), spec.Summary[1:])
	if doc := strings.TrimSpace(spec.Doc); doc != "" {
		fmt.Fprintf(page, "\n%s\n", doc)
	}
	if arguments := spec.Arguments(); arguments.NumField() > 0 {
		fmt.Fprintf(page, "\n%s", strings.Replace(keyTable(arguments), "| key |", "| argument |", 1))
	}
	if spec.Outputs != nil {
		page.WriteString("\nOutputs:\n\n")
		listOutputs(page, reflect.TypeOf(spec.Outputs), "", name, described)
	}
	if text := rollbackText(spec); !strings.HasPrefix(text, "not needed") {
		fmt.Fprintf(page, "\nReverted by a rollback: %s.\n", text)
	}
	fmt.Fprintf(page, "\n```yaml\n%s\n```\n", strings.TrimSpace(spec.Example))
}

// TestGroupsOfActions checks that the groups have every action once, and none that does not exist.
func TestGroupsOfActions(t *testing.T) {
	registry := actions.Registry(actions.Context{})
	var listed []string
	for _, group := range groupActions(registry) {
		listed = append(listed, group.names...)
	}
	require.ElementsMatch(t, slices.Collect(maps.Keys(registry)), listed)
}

// listOutputs writes the outputs of an action, and below a list the fields of its items. For a type of item that
// another action has described, it refers to that action.
func listOutputs(page *strings.Builder, t reflect.Type, indent, action string, described map[reflect.Type]string) {
	for f := range t.Fields() {
		name := f.Tag.Get("expr")
		if name == "" {
			continue
		}
		fmt.Fprintf(page, "%s- `%s`: %s\n", indent, name, f.Tag.Get("doc"))
		if f.Type.Kind() != reflect.Slice || f.Type.Elem().Kind() != reflect.Struct {
			continue
		}
		if place, isDescribed := described[f.Type]; isDescribed {
			fmt.Fprintf(page, "%s  - the same fields as %s\n", indent, place)
			continue
		}
		described[f.Type] = fmt.Sprintf("`%s` of [`%s`](#%[2]s)", name, action)
		listOutputs(page, f.Type.Elem(), indent+"  ", action, described)
	}
}

// TestActionPages checks the documentation of every action.
func TestActionPages(t *testing.T) {
	_, list, _ := certbook(t, "actions")
	for name, spec := range actions.Registry(actions.Context{}) {
		require.Contains(t, list, name)
		code, page, _ := certbook(t, "actions", name)
		require.Zero(t, code)
		require.Truef(t, strings.HasPrefix(page, name+" - "+spec.Summary+"\n"), "%s", page)
		rest := page
		for _, part := range []string{"\nArguments:\n", "\nOutputs, as steps.ID.NAME in expressions:\n", "\nReverted by a rollback: ", "\nExample:\n  - id: "} {
			_, after, found := strings.Cut(rest, part)
			require.Truef(t, found, "%s: no %q in its place", name, part)
			rest = after
		}
		require.Containsf(t, rest, "action: "+name, "the example of %s", name)
	}
}

// TestActionExamples compiles the example in every action's documentation.
func TestActionExamples(t *testing.T) {
	for name, spec := range actions.Registry(actions.Context{}) {
		text := "version: 1\nname: example\nplays:\n- name: one\n  hosts: all\n  steps:\n"
		if strings.Contains(spec.Example, "steps.expiry.") && name != "check-expiry" {
			text += "  - {id: expiry, action: check-expiry}\n"
		}
		for line := range strings.Lines(spec.Example) {
			text += "  " + line
		}
		file := filepath.Join(t.TempDir(), "example.yaml")
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		code, _, errs := certbook(t, "lint", file)
		require.Zerof(t, code, "the example of %s: %s", name, errs)
	}
}
