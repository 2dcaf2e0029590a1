// Package helptest writes the reference of a program's commands from their help. The tests of certbook and of
// certbook-fleet compare it with the pages in docs/reference.
package helptest

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"
)

// RequirePage checks that a file has this text. With CERTBOOK_UPDATE=1 it writes the file.
func RequirePage(t *testing.T, file, page string) {
	t.Helper()
	if os.Getenv("CERTBOOK_UPDATE") != "" {
		require.NoError(t, os.WriteFile(file, []byte(page), 0o600))
	}
	committed, err := os.ReadFile(file)
	require.NoError(t, err)
	require.True(t, page == string(committed), "%s is stale; run: make schemas", file)
}

// Reference returns a section of Markdown for each command below root. A flag that means the same in several
// commands is described once: with their parent if only its subcommands have it, and otherwise in a last section.
//
// guides has links to the pages that explain commands, by the name of the command. Such a command only gets its
// short description and that link.
func Reference(root *cobra.Command, guides map[string]string) string {
	commands := commandsBelow(root)
	shared := sharedFlags(commands)

	var page strings.Builder
	for _, cmd := range commands {
		page.WriteString(section(cmd, shared, guides))
	}
	page.WriteString("\n## Shared flags\n\n")
	for _, set := range flagSets {
		if set.isAmong(slices.Collect(maps.Keys(shared))) {
			fmt.Fprintf(&page, "The **%s** are %s.\n\n", set.title, strings.Join(asCode(set.names), ", "))
		}
	}
	page.WriteString(listOf(shared))
	page.WriteString("\nEvery command takes `--help`, and:\n\n")
	root.PersistentFlags().VisitAll(func(flag *pflag.Flag) { page.WriteString(describe(flag)) })
	return page.String()
}

// flagSet is a group of shared flags that many commands take together. The page lists its members once.
type flagSet struct {
	title string
	names []string
}

var flagSets = []flagSet{
	{"SSH flags", []string{"accept-new", "ask-sudo-pass", "ssh-config", "sudo-password-file"}},
	{"inventory flags", []string{"age-identity", "ansible-config", "etcd", "inventory", "limit", "masters", "root", "workers"}},
	{"run flags", []string{
		"break-lock", "cluster", "copy-checkpoint", "exchange", "forks", "metrics", "notify",
		"output", "progress", "run-dir", "sign-key", "verbose", "yes",
	}},
}

// isAmong reports whether names includes every flag of the set.
func (s flagSet) isAmong(names []string) bool {
	return !slices.ContainsFunc(s.names, func(name string) bool { return !slices.Contains(names, name) })
}

// abbreviate returns the titles of the complete sets among these flags, followed by the remaining flags.
func abbreviate(names []string) []string {
	var titles []string
	rest := slices.Clone(names)
	for _, set := range flagSets {
		if set.isAmong(rest) {
			titles = append(titles, set.title)
			rest = slices.DeleteFunc(rest, func(name string) bool { return slices.Contains(set.names, name) })
		}
	}
	return append(titles, asCode(rest)...)
}

// asCode formats the names of flags for Markdown.
func asCode(names []string) (list []string) {
	for _, name := range names {
		list = append(list, "`--"+name+"`")
	}
	return list
}

// sharedFlags returns the descriptions that several commands have, by the name of the flag. If a name has several
// such descriptions, only the most frequent one counts, so that the name alone identifies it.
func sharedFlags(commands []*cobra.Command) map[string]string {
	uses := map[string]int{} // by description
	shared := map[string]string{}
	for _, cmd := range commands {
		for _, flag := range flagsOf(cmd) {
			description := describe(flag)
			uses[description]++
			if uses[description] > max(1, uses[shared[flag.Name]]) {
				shared[flag.Name] = description
			}
		}
	}
	return shared
}

// commandsBelow returns the commands in the order of the help. The shells of "completion" are left to its own help.
func commandsBelow(parent *cobra.Command) (list []*cobra.Command) {
	children := slices.Clone(parent.Commands())
	slices.SortStableFunc(children, func(a, b *cobra.Command) int { return cmp.Compare(groupIndex(a), groupIndex(b)) })
	for _, cmd := range children {
		if !cmd.IsAvailableCommand() {
			continue
		}
		list = append(list, cmd)
		if cmd.Name() != "completion" {
			list = append(list, commandsBelow(cmd)...)
		}
	}
	return list
}

// groupIndex returns the position of a command's group. Commands without a group come last.
func groupIndex(cmd *cobra.Command) int {
	groups := cmd.Parent().Groups()
	if i := slices.IndexFunc(groups, func(g *cobra.Group) bool { return g.ID == cmd.GroupID }); i >= 0 {
		return i
	}
	return len(groups)
}

func flagsOf(cmd *cobra.Command) (list []*pflag.Flag) {
	cmd.LocalFlags().VisitAll(func(flag *pflag.Flag) {
		if !flag.Hidden {
			list = append(list, flag)
		}
	})
	return list
}

// summary returns the first paragraph of a command's help, unless that only introduces the next one.
func summary(cmd *cobra.Command) string {
	first, _, _ := strings.Cut(strings.TrimSpace(cmd.Long), "\n\n")
	if first == "" || strings.HasSuffix(first, ":") {
		return cmd.Short + "."
	}
	return first
}

// flagsOfSubcommands returns the descriptions that several subcommands have, and that are not among the shared ones.
func flagsOfSubcommands(parent *cobra.Command, shared map[string]string) map[string]string {
	if !parent.HasParent() || parent.Name() == "completion" {
		return nil
	}
	common := sharedFlags(commandsBelow(parent))
	maps.DeleteFunc(common, func(name, description string) bool { return shared[name] == description })
	return common
}

// listOf returns the descriptions of flags in the order of their names.
func listOf(flags map[string]string) string {
	var list strings.Builder
	for _, name := range slices.Sorted(maps.Keys(flags)) {
		list.WriteString(flags[name])
	}
	return list.String()
}

func section(cmd *cobra.Command, shared, guides map[string]string) string {
	name := strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()+" ")
	text := fmt.Sprintf("\n## %s\n\n", name)
	if _, arguments, takesSome := strings.Cut(cmd.Use, " "); takesSome {
		text += fmt.Sprintf("`%s %s`\n\n", cmd.CommandPath(), arguments)
	}
	if guide, hasGuide := guides[name]; hasGuide {
		text += fmt.Sprintf("%s ([guide](%s)).\n", cmd.Short, guide)
	} else {
		text += summary(cmd) + "\n"
	}
	if common := flagsOfSubcommands(cmd, shared); len(common) > 0 {
		text += "\nSeveral of its commands have these flags:\n\n" + listOf(common)
	}

	ofSiblings := flagsOfSubcommands(cmd.Parent(), shared)
	var own, siblingNames, sharedNames []string
	for _, flag := range flagsOf(cmd) {
		switch describe(flag) {
		case shared[flag.Name]:
			sharedNames = append(sharedNames, flag.Name)
		case ofSiblings[flag.Name]:
			siblingNames = append(siblingNames, flag.Name)
		default:
			own = append(own, describe(flag))
		}
	}
	if len(own) > 0 {
		text += "\n" + strings.Join(own, "")
	}
	if len(siblingNames) > 0 {
		text += fmt.Sprintf("\n[Flags of %s](#%[1]s): %s.\n", cmd.Parent().Name(), strings.Join(asCode(siblingNames), ", "))
	}
	if len(sharedNames) > 0 {
		text += fmt.Sprintf("\n[Shared flags](#shared-flags): %s.\n", strings.Join(abbreviate(sharedNames), ", "))
	}
	return text
}

// describe returns the item of a list for a flag, in the words of the help.
func describe(flag *pflag.Flag) string {
	alone := pflag.NewFlagSet("", pflag.ContinueOnError)
	alone.AddFlag(flag)
	form, meaning, _ := strings.Cut(strings.TrimSpace(alone.FlagUsages()), "   ")
	return fmt.Sprintf("- `%s`: %s\n", form, strings.TrimSpace(meaning))
}
