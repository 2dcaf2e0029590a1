package cli

import (
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"

	"certbook/actions/plugin"
	"certbook/engine"
	"certbook/playbooks/launch"
	"certbook/schema"
	"certbook/schema/display"

	"github.com/spf13/cobra"
)

func actionsCommand(std streams) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "actions [NAME]",
		Short: "List the actions for playbooks, or describe one",
		Long: `Lists the actions for playbooks, the basic ones first, or describes one with an
example. Installed plugins are included; docs/reference/plugins.md says how to
write one.`,
		Args: arguments(0, 1),
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return slices.Sorted(maps.Keys(launch.Actions())), cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(_ *cobra.Command, args []string) error {
			width := std.style(std.out, false).Width
			if len(args) == 0 {
				return listActions(std.out, width, loadedActions(std))
			}
			registry := launch.Actions()
			spec, ok := registry[args[0]]
			if !ok {
				return usageError{display.Errorf("no action %q%s", args[0], schema.SuggestAction(args[0], slices.Sorted(maps.Keys(registry))))}
			}
			if spec.Load != nil {
				var err error
				if spec, err = spec.Load(); err != nil {
					return err
				}
			}
			return documentAction(std.out, width, args[0], spec)
		},
	}
	cmd.AddCommand(testActionCommand(std))
	return cmd
}

// listActions writes a table of names and summaries for each group of actions. Private steps are only named.
func listActions(w io.Writer, width int, registry engine.Registry) error {
	for _, group := range groupActions(registry) {
		fmt.Fprintf(w, "%s:\n", group.title)
		if group.title == privateSteps {
			fmt.Fprintf(w, "%s\n\n", display.Wrap(strings.Join(group.names, ", "), width, 0))
			continue
		}
		var rows [][]string
		for _, name := range group.names {
			rows = append(rows, []string{name, registry[name].Summary})
		}
		if err := display.Table(w, width, make([]display.Column, 2), rows); err != nil {
			return err
		}
		fmt.Fprintln(w)
	}
	_, err := fmt.Fprintln(w, "For the arguments of one and an example, run 'certbook actions NAME'.")
	return err
}

// loadedActions returns the descriptions of all actions. It leaves out plug-ins that do not work,
// and says so.
func loadedActions(std streams) engine.Registry {
	all := engine.Registry{}
	for name, spec := range launch.Actions() {
		if spec.Load != nil {
			var err error
			if spec, err = spec.Load(); err != nil {
				fmt.Fprintf(std.err, "action %s: %s\n", name, display.Line(err.Error()))
				continue
			}
		}
		all[name] = spec
	}
	return all
}

func testActionCommand(std streams) *cobra.Command {
	var set []string
	var apply bool
	cmd := &cobra.Command{
		Use:   "test FILE",
		Short: "Check whether a program can be used as a plugin",
		Long: `Checks whether FILE, a program called certbook-action-NAME, does what Certbook
expects of a plugin. It runs describe and check. With --apply it also runs apply
and revert, which really change something.`,
		Example: "  certbook actions test ./certbook-action-drain --set pool=test --apply",
		Args:    arguments(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			values, err := schema.ParseSet(set)
			if err != nil {
				return usageError{err}
			}
			ctx, done := untilSignal(cmd.Context())
			defer done()
			return plugin.Test(ctx, args[0], values, apply, func(rule string) { fmt.Fprintf(std.out, "ok: %s\n", rule) })
		},
	}
	cmd.Flags().StringArrayVar(&set, "set", nil, "set an argument: `NAME=VALUE`, with VALUE in YAML; can be repeated")
	cmd.Flags().BoolVar(&apply, "apply", false, "also run apply and revert")
	return cmd
}

// documentAction writes the documentation of an action for a terminal with width columns.
func documentAction(w io.Writer, width int, name string, spec engine.Spec) error {
	fmt.Fprintf(w, "%s\n\n", display.Wrap(name+" - "+spec.Summary, width, 0))
	if doc := strings.TrimSpace(spec.Doc); doc != "" {
		for paragraph := range strings.SplitSeq(doc, "\n\n") {
			fmt.Fprintf(w, "%s\n\n", display.Wrap(paragraph, width, 0))
		}
	}
	if spec.Program != "" {
		fmt.Fprintf(w, "Plugin: %s\n\n", spec.Program)
	}
	fmt.Fprint(w, "Arguments:\n")
	for _, f := range schema.Fields(spec.Arguments()) {
		var notes []string
		if f.Required {
			notes = append(notes, "required")
		}
		if f.Default != "" {
			notes = append(notes, "default "+f.Default)
		}
		if len(f.Enum) > 0 {
			notes = append(notes, "one of "+strings.Trim(strings.Join(f.Enum, ", "), ", "))
		}
		documentField(w, width, f.Name, f.TypeName(), notes, f.Doc)
	}
	fmt.Fprintf(w, "\nOutputs, as steps.ID.NAME in expressions:\n  changed, skipped, failed, reverted: true or false\n  %s\n", display.Wrap("status: "+strings.Join(engine.Statuses, ", "), width, 6))
	if spec.Outputs != nil {
		documentOutputs(w, width, reflect.TypeOf(spec.Outputs), 2)
	}
	fmt.Fprintf(w, "\n%s\n\nExample:\n", display.Wrap("Reverted by a rollback: "+rollbackText(spec), width, 2))
	for line := range strings.Lines(strings.TrimSpace(spec.Example) + "\n") {
		fmt.Fprintf(w, "  %s", line)
	}
	return nil
}

// documentField writes the type, notes and documentation of an argument or variable.
func documentField(w io.Writer, width int, name, kind string, notes []string, doc string) {
	note := ""
	if len(notes) > 0 {
		note = " (" + strings.Join(notes, "; ") + ")"
	}
	fmt.Fprintf(w, "  %s\n", display.Wrap(name+": "+kind+note, width, 6))
	if doc != "" {
		fmt.Fprintf(w, "      %s\n", display.Wrap(doc, width, 6))
	}
}

func rollbackText(spec engine.Spec) string {
	if _, ok := spec.New(engine.Workspace{}).(engine.Undoer); ok && spec.Program == "" { // a plug-in says it for all arguments
		return "depends on its arguments"
	}
	switch spec.Rollback() {
	case engine.Reverted:
		return "yes"
	case engine.Reapplied:
		return "repeated after the changes that it depends on were reverted"
	case engine.NothingToRevert:
		return "not needed, there is nothing to undo"
	default:
		return "no"
	}
}

func documentOutputs(w io.Writer, width int, t reflect.Type, indent int) {
	for f := range t.Fields() {
		name := f.Tag.Get("expr")
		if name == "" {
			continue
		}
		fmt.Fprintf(w, "%*s%s\n", indent, "", display.Wrap(name+": "+f.Tag.Get("doc"), width, indent+4))
		if f.Type.Kind() == reflect.Slice && f.Type.Elem().Kind() == reflect.Struct {
			documentOutputs(w, width, f.Type.Elem(), indent+4)
		}
	}
}
