package cli

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"certbook/actions"
	"certbook/cmd/internal/fleet"
	"certbook/engine/history"
	"certbook/playbooks"
	"certbook/playbooks/launch"
	"certbook/schema"
	"certbook/schema/display"
)

// This file completes values in a shell. What an argument takes follows from the usage line, and what a flag takes from
// its choices, so a new command needs nothing here. Completion reads only local files: it contacts no host, and decrypts
// no secret. A file that has an error offers nothing, because the command will name that error.

// addCompletions gives a command and those below it their completions.
func addCompletions(cmd *cobra.Command) {
	if cmd.ValidArgsFunction == nil && cmd.ValidArgs == nil && !cmd.HasSubCommands() {
		cmd.ValidArgsFunction = completeArgument
	}
	for name, complete := range map[string]cobra.CompletionFunc{"set": completeVariable, "limit": completeLimit} {
		_ = cmd.RegisterFlagCompletionFunc(name, complete) // It only fails if the command has no such flag.
	}
	register := func(flag *pflag.Flag) {
		if flag.Annotations[choicesAnnotation] != nil {
			_ = cmd.RegisterFlagCompletionFunc(flag.Name, completeChoice(flag)) // It only fails for a flag that has one already.
		}
	}
	cmd.Flags().VisitAll(register)
	cmd.PersistentFlags().VisitAll(register)
	for _, below := range cmd.Commands() {
		addCompletions(below)
	}
}

// completeArgument completes the names of playbooks and the IDs of runs, where the usage line of a command has them.
func completeArgument(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
	switch wanted := placeholder(cmd, args); {
	case strings.Contains(wanted, "PLAYBOOK"):
		return completePlaybooks(cmd, args, typed)
	case strings.Contains(wanted, "RUN|FILE"):
		return startingWith(typed, runIDs(cmd)), cobra.ShellCompDirectiveKeepOrder
	case strings.Contains(wanted, "RUN"):
		return startingWith(typed, runIDs(cmd)), cobra.ShellCompDirectiveKeepOrder | cobra.ShellCompDirectiveNoFileComp
	case wanted == "":
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return nil, cobra.ShellCompDirectiveDefault
}

// placeholder returns the word of the usage line for the argument that follows args, or "" if there is none.
func placeholder(cmd *cobra.Command, args []string) string {
	words := strings.Fields(strings.Replace(cmd.Use, "[FLEET] [PLAYBOOK", "[FLEET|PLAYBOOK] [PLAYBOOK", 1))[1:]
	switch {
	case len(args) < len(words):
		return words[len(args)]
	case strings.Contains(cmd.Use, "..."):
		return words[len(words)-1]
	}
	return ""
}

// completePlaybooks completes the names of shipped playbooks, and files.
func completePlaybooks(_ *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
	return startingWith(typed, playbooks.Names()), cobra.ShellCompDirectiveDefault
}

// runIDs returns the runs of the run directory with their playbooks and outcomes, the newest first.
func runIDs(cmd *cobra.Command) (ids []string) {
	runs, _ := runDirOf(cmd).Runs()
	for _, run := range slices.Backward(runs) {
		ids = append(ids, described(run.ID, run.Origin.Playbook+": "+run.State()))
	}
	return ids
}

func runDirOf(cmd *cobra.Command) history.Dir {
	dir, _ := cmd.Flags().GetString("run-dir")
	return history.Dir(cmp.Or(dir, launch.DefaultRunDir()))
}

// completeChoice completes one of a flag's choices. If the flag takes several with commas, it completes the last one.
func completeChoice(flag *pflag.Flag) cobra.CompletionFunc {
	return func(_ *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
		before := ""
		if _, takesSeveral := flag.Value.(pflag.SliceValue); takesSeveral {
			before = typed[:strings.LastIndex(typed, ",")+1]
		}
		return startingWith(typed, prefixed(before, flag.Annotations[choicesAnnotation])), cobra.ShellCompDirectiveNoFileComp
	}
}

// completeVariable completes the variables of the command's playbook, and those of its overlays. After the
// equals sign, it completes the value.
func completeVariable(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
	book, err := launch.ReadPlaybook(playbookOf(cmd, args))
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	if name, _, hasValue := strings.Cut(typed, "="); hasValue {
		return startingWith(typed, prefixed(name+"=", valuesOf(book, name))), cobra.ShellCompDirectiveNoFileComp
	}
	about := map[string]string{}
	overlays, _ := cmd.Flags().GetStringArray("overlay")
	for _, file := range inventoryOf(cmd, args).Overlays {
		overlays = append(overlays, file.Path())
	}
	for _, file := range overlays {
		if overlay, err := launch.ReadOverlay(file); err == nil {
			for name := range overlay.Vars {
				about[name] = file
			}
		}
	}
	for name, variable := range book.Vars {
		about[name] = variable.About
	}
	var assignments []string
	for _, name := range slices.Sorted(maps.Keys(about)) {
		assignments = append(assignments, described(name+"=", about[name]))
	}
	return startingWith(typed, assignments), cobra.ShellCompDirectiveNoSpace | cobra.ShellCompDirectiveNoFileComp
}

// valuesOf returns the values that a variable can have, or nil if there is no list of them. A playbook declares no such
// list, so it is that of the first argument of an action which gets the variable as it is.
func valuesOf(book *schema.Playbook, variable string) []string {
	if book.Vars[variable].Kind() == "boolean" {
		return []string{"true", "false"}
	}
	builtIn := actions.Registry(actions.Context{}) // Plug-ins are left out, because they would have to be started.
	for _, play := range book.Plays {
		for _, step := range slices.Concat(play.Steps, play.Finally) {
			spec, isBuiltIn := builtIn[step.Action.Value]
			if !isBuiltIn {
				continue
			}
			for _, argument := range schema.Fields(spec.Arguments()) {
				given, isGiven := step.With[argument.Name]
				if isGiven && argument.Enum != nil && given.String() == "${vars."+variable+"}" {
					return argument.Enum
				}
			}
		}
	}
	return nil
}

// playbookOf returns the playbook that a command line would run. Without an argument for it, that is the one with
// the name of the command, as for check and rollback, or else the default.
func playbookOf(cmd *cobra.Command, args []string) string {
	if strings.Contains(cmd.Use, "PLAYBOOK") {
		return playbookName(slices.DeleteFunc(slices.Clone(args), isFleet))
	}
	if slices.Contains(playbooks.Names(), cmd.Name()) {
		return cmd.Name()
	}
	return playbookName(nil)
}

// completeLimit completes the last item of a list of hosts and groups, or of a fleet's clusters and labels.
func completeLimit(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
	inv := inventoryOf(cmd, args)
	names := slices.AppendSeq(slices.Collect(maps.Keys(inv.Hosts)), maps.Keys(inv.Groups))
	if cmd.Parent().Name() == "fleet" {
		names = clustersAndLabels(args)
	}
	before := typed[:strings.LastIndexAny(typed, ",!")+1]
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	return startingWith(typed, prefixed(before, names)), cobra.ShellCompDirectiveNoFileComp
}

// clustersAndLabels returns what selects clusters of the fleet in the first argument.
func clustersAndLabels(args []string) (names []string) {
	f, err := fleet.Load(cmp.Or(args...))
	if err != nil {
		return nil
	}
	for _, cluster := range f.Clusters {
		for key, value := range cluster.Labels {
			names = append(names, strings.TrimPrefix(key+"="+value, "name="))
		}
	}
	return names
}

// inventoryOf returns the inventory that a command line names: with -i, as its argument, or through a run. It is empty
// if that cannot be read.
func inventoryOf(cmd *cobra.Command, args []string) *schema.Inventory {
	var o launch.Options
	if flag := cmd.Flag("inventory"); flag != nil {
		list, _ := flag.Value.(inventories)
		o.Documents = *cmp.Or(list.docs, &o.Documents)
	}
	switch cmd.Use {
	case "inventory FILE":
		o.Inventory = cmp.Or(args...)
	case "rollback RUN":
		if run, err := runDirOf(cmd).Run(cmp.Or(args...)); err == nil && run.Origin.Invocation != nil {
			_ = o.Repeat(run) // If the inventory is gone, reading it fails, too.
		}
	}
	inv, err := o.ReadInventory()
	if err != nil {
		return &schema.Inventory{}
	}
	return inv
}

// described returns a value with the description that some shells show beside it.
func described(value, description string) string {
	return cobra.CompletionWithDesc(display.Line(value), display.Line(description))
}

// prefixed returns the values, each with what was typed before it.
func prefixed(before string, values []string) (words []string) {
	for _, value := range values {
		words = append(words, before+display.Line(value))
	}
	return words
}

func startingWith(typed string, values []string) []string {
	return slices.DeleteFunc(slices.Clone(values), func(value string) bool { return !strings.HasPrefix(value, typed) })
}
