package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// TestLanguagePage checks that docs/reference/language.md lists every key of the documents, as it is
// declared, and that its examples use every key and are correct. With CERTBOOK_UPDATE=1 it
// writes the tables.
func TestLanguagePage(t *testing.T) {
	const file = "../../../docs/reference/language.md"
	data, err := os.ReadFile(file)
	require.NoError(t, err)
	page := string(data)
	examples := regexp.MustCompile("(?s)```yaml\n(version: 1\n.*?)```").FindAllStringSubmatch(page, -1)
	require.Len(t, examples, 4)
	steps := regexp.MustCompile("(?s)```yaml\n(- id: .*?)```").FindAllStringSubmatch(page, -1)
	require.Len(t, steps, 2)

	for _, section := range []struct {
		title   string
		keys    reflect.Type
		example int
	}{
		{"a playbook", reflect.TypeFor[schema.Playbook](), 0},
		{"a variable", reflect.TypeFor[schema.Variable](), 0},
		{"a play", reflect.TypeFor[schema.Play](), 0},
		{"a step", reflect.TypeFor[schema.Step](), 0},
		{"retry", reflect.TypeFor[schema.Retry](), 0},
		{"a file with steps", reflect.TypeFor[schema.StepFile](), 1},
		{"an item that includes them", reflect.TypeFor[schema.Inclusion](), 0},
		{"a hook point", reflect.TypeFor[schema.Place](), 0},
		{"an argument from a file", reflect.TypeFor[schema.TextFile](), 0},
		{"an overlay", reflect.TypeFor[schema.Overlay](), 2},
		{"a play in an overlay", reflect.TypeFor[schema.PlayPatch](), 2},
		{"a step in an overlay", reflect.TypeFor[schema.StepPatch](), 2},
		{"an item of insert", reflect.TypeFor[schema.Insertion](), 2},
		{"an inventory", reflect.TypeFor[schema.Inventory](), 3},
		{"a host", reflect.TypeFor[schema.Host](), 3},
		{"a group", reflect.TypeFor[schema.Group](), 3},
		{"ssh", reflect.TypeFor[schema.SSH](), 3},
	} {
		heading := "\n### Keys of " + section.title + "\n\n"
		before, after, found := strings.Cut(page, heading)
		require.True(t, found, heading)
		end := 0
		for line := range strings.Lines(after) {
			if line[0] != '|' {
				break
			}
			end += len(line)
		}
		table, rest := after[:end], after[end:]
		want := keyTable(section.keys)
		if os.Getenv("CERTBOOK_UPDATE") != "" {
			page = before + heading + want + "\n" + strings.TrimLeft(rest, "\n")
		} else {
			require.Equal(t, want, table, "CERTBOOK_UPDATE=1 writes this table")
		}
		for _, f := range schema.Fields(section.keys) {
			require.Regexp(t, `(?m)(^|[ {,])`+f.Name+`:`, examples[section.example][1], "the example does not show %s", f.Name)
		}
	}
	if os.Getenv("CERTBOOK_UPDATE") != "" {
		require.NoError(t, os.WriteFile(file, []byte(page), 0o644))
	}

	t.Setenv("CERTBOOK_SANDBOX", "/srv/sandbox")
	dir := t.TempDir()
	for i, name := range []string{"playbook.yaml", "note.yaml", "overlay.yaml", "inventory.yaml"} {
		text := strings.Replace(examples[i][1], "secrets: secrets.yaml.age\n", "", 1)
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	for name, text := range map[string]string{
		"steps.yaml":  "version: 1\nname: steps\nvars: {proxy: haproxy}\nplays: [{name: steps, hosts: all, steps: [{include: list.yaml}]}]\n",
		"list.yaml":   "version: 1\nsteps:\n" + steps[0][1] + steps[1][1],
		"common.yaml": "version: 1\nvars: {verbose: true}\n",
		"haproxy.cfg": "backend ${vars.proxy}\n",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	for _, name := range []string{"playbook.yaml", "overlay.yaml", "steps.yaml"} {
		code, _, stderr := certbook(t, "lint", filepath.Join(dir, name), "-i", filepath.Join(dir, "inventory.yaml"))
		require.Zero(t, code, stderr)
	}
}

// keyTable returns a table of a mapping's keys.
func keyTable(t reflect.Type) string {
	var table strings.Builder
	table.WriteString("| key | type | default | meaning |\n|---|---|---|---|\n")
	for _, f := range schema.Fields(t) {
		kind, initial := f.TypeName(), ""
		switch {
		case f.Enum != nil:
			kind = "`" + strings.Join(f.Enum, "`, `") + "`"
		case f.Min != "" && f.Max != "":
			kind += ", " + f.Min + " to " + f.Max
		case f.Min != "":
			kind += ", from " + f.Min
		}
		switch {
		case f.Required:
			initial = "required"
		case f.Default != "":
			initial = "`" + f.Default + "`"
		}
		fmt.Fprintf(&table, "| `%s` | %s | %s | %s |\n", f.Name, kind, initial, strings.ReplaceAll(f.Doc, "|", `\|`))
	}
	return table.String()
}
