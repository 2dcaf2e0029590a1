package cli

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"certbook/playbooks"
	"certbook/playbooks/launch"
	"certbook/schema"
	"certbook/schema/display"

	"github.com/spf13/cobra"
)

func playbooksCommand(std streams) *cobra.Command {
	var vars bool
	cmd := &cobra.Command{
		Use:   "playbooks [NAME]",
		Short: "List the built-in playbooks and examples, or print one",
		Example: `  certbook playbooks
  certbook playbooks renew
  certbook playbooks renew --vars
  certbook playbooks examples/docker/overlay.yaml > site.yaml`,
		Args:              arguments(0, 1),
		ValidArgsFunction: completePlaybooks,
		RunE: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return listPlaybooks(std)
			}
			if vars {
				book, err := launch.ReadPlaybook(args[0])
				if err != nil {
					return usageError{err}
				}
				documentVariables(std.out, book, std.style(std.out, false).Width)
				return nil
			}
			src, err := playbooks.Source(args[0])
			if strings.HasPrefix(args[0], "examples/") {
				src, err = playbooks.Example(args[0])
			}
			if err != nil {
				return usageError{err}
			}
			_, err = io.WriteString(std.out, withSchema(string(src.Data))+placesComment(src))
			return err
		},
	}
	cmd.Flags().BoolVar(&vars, "vars", false, "list the variables of the playbook, which may also be a file")
	return cmd
}

// placesComment returns a comment that lists the places of a playbook, or "" for a document without any.
func placesComment(src *schema.Source) string {
	book, err := schema.ParsePlaybook(src)
	if err != nil { // It is an example of an overlay or an inventory.
		return ""
	}
	var list strings.Builder
	for _, name := range schema.PlaceNames() {
		var plays []string
		for _, play := range book.Plays {
			if slices.ContainsFunc(play.Places, func(p schema.Place) bool { return p.Name == name }) {
				plays = append(plays, play.Name.Value)
			}
		}
		if len(plays) > 0 {
			fmt.Fprintf(&list, "#   %-18s %s\n", name, strings.ReplaceAll(display.Wrap(strings.Join(plays, ", "), 79, 23), "\n ", "\n#"))
		}
	}
	if list.Len() == 0 {
		return ""
	}
	return "\n# Hook points for overlays (insert with at), and the plays that have them:\n" + list.String()
}

// withSchema returns a shipped document that names its schema in the current directory, where the
// user may save it, instead of that in Certbook's source code.
func withSchema(text string) string {
	line, rest, _ := strings.Cut(text, "\n")
	if !strings.HasPrefix(line, "# yaml-language-server:") {
		return text
	}
	return schemaLine(".", strings.TrimSuffix(path.Base(line), ".schema.json")) + rest
}

// variableNames returns the variables of a playbook in the order of the file.
func variableNames(book *schema.Playbook) []string {
	return slices.SortedFunc(maps.Keys(book.Vars), func(a, b string) int {
		at, other := book.Vars[a].Declared, book.Vars[b].Declared
		return cmp.Or(cmp.Compare(at.Source.Included.Column, other.Source.Included.Column), cmp.Compare(at.Line, other.Line), cmp.Compare(at.Column, other.Column))
	})
}

// documentVariables lists the variables of a playbook. width is that of the terminal.
func documentVariables(w io.Writer, book *schema.Playbook, width int) {
	for _, name := range variableNames(book) {
		v := book.Vars[name]
		note := "no default"
		if v.HasDefault() {
			note = "default " + v.Default.String()
		}
		documentField(w, width, name, cmp.Or(v.Kind(), "any value"), []string{note}, v.About)
	}
}

func listPlaybooks(std streams) error {
	var rows [][]string
	for _, name := range playbooks.Names() {
		src, err := playbooks.Source(name)
		if err != nil {
			return err
		}
		p, err := schema.ParsePlaybook(src)
		if err != nil {
			return err
		}
		rows = append(rows, []string{name, p.Description})
	}
	fmt.Fprintf(std.out, "%s\n\n", strings.Join(playbooks.Examples(), "\n")) // The playbooks come last, so that they stay on the screen.
	return display.Table(std.out, std.style(std.out, false).Width, make([]display.Column, 2), rows)
}
