package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"certbook/actions/certs/overview"
	"certbook/engine"
	"certbook/internal/procedure"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// typedScope returns what the flags of a command tell about its hosts and its runs. A job knows more, once it is loaded.
func typedScope(cmd *cobra.Command, operands []string) advice.Scope {
	given := cmd.Flags()
	scope := advice.Scope{
		Hosts:  wordsOfFlags(given, isAmong("inventory", "root", "masters", "workers", "etcd", "ansible-config")),
		Access: wordsOfFlags(given, isAmong("ask-sudo-pass", "sudo-password-file", "age-identity", "ssh-config")),
	}
	if given.Changed("run-dir") {
		scope.RunDir = given.Lookup("run-dir").Value.String()
	}
	if cmd.HasParent() && cmd.Parent().Name() == "fleet" && len(operands) > 0 {
		scope.Fleet = operands[0]
	}
	return scope.ForUser()
}

func isAmong(names ...string) func(string) bool {
	return func(name string) bool { return slices.Contains(names, name) }
}

// sameHosts returns a function for command lines of certbook that concern the same hosts as the
// flags that were given: it adds those that choose and reach hosts, set variables, and say where
// their files are on the controller.
func sameHosts(given *pflag.FlagSet) func(args ...string) string {
	words := sameHostsWords(given)
	return func(args ...string) string { return commandLine(words(args...)[1:]...) }
}

// commandLine returns a command of certbook as the user has to type it.
func commandLine(args ...string) string {
	return display.Command(advice.Program() + " " + engine.Command{Argv: args}.Line())
}

// sameHostsWords is sameHosts for callers that change the words of the command line before they print it.
func sameHostsWords(given *pflag.FlagSet) func(args ...string) []string {
	common := pflag.NewFlagSet("", pflag.ContinueOnError)
	new(documents).flags(common)
	new(connection).flags(common)
	new(options).exchangeFlag(common)
	new(options).runDirFlag(common)
	return func(args ...string) []string {
		isKept := func(name string) bool {
			isReplaced := name != "set" && slices.Contains(args, "--"+name) || name == "overlay" && slices.Contains(args, "-f")
			return common.Lookup(name) != nil && !isReplaced
		}
		return slices.Concat([]string{"certbook"}, args, wordsOfFlags(given, isKept))
	}
}

// wordsOfFlags returns some of the flags that were given, as words for a command line. isWanted gets their long names.
func wordsOfFlags(given *pflag.FlagSet, isWanted func(name string) bool) (words []string) {
	given.Visit(func(f *pflag.Flag) {
		if !isWanted(f.Name) {
			return
		}
		name := "--" + f.Name
		if f.Shorthand != "" {
			name = "-" + f.Shorthand
		}
		words = append(words, repeatFlag(f, name, asGiven)...)
	})
	return advice.Redacted(words)
}

// repeatFlag returns the arguments that give a flag its present value, under one of its names.
func repeatFlag(flag *pflag.Flag, name string, form pathForm) (args []string) {
	values := []string{flag.Value.String()}
	if flag.Value.Type() == "bool" {
		if values[0] == "true" {
			return []string{name}
		}
		return nil
	}
	if list, ok := flag.Value.(pflag.SliceValue); ok {
		values = list.GetSlice()
	}
	for _, value := range values {
		if isPath(flag, value) {
			value = form(value)
		}
		args = append(args, name, value)
	}
	return args
}

// following returns a function like that of sameHosts. Its commands also get what the cluster's procedure has beyond the
// flags of the job.
func (l job) following(typed overview.Command) overview.Command {
	scope, given := l.Scope(), l.settings
	return func(args ...string) string {
		command := advice.Advice{Verb: advice.Verb(args[0])}
		if args = args[1:]; len(args) > 0 && !strings.HasPrefix(args[0], "-") {
			command.Playbook, args = args[0], args[1:]
		}
		if !slices.Contains([]advice.Verb{advice.VerbRun, advice.VerbPlan, advice.VerbRepair}, command.Verb) {
			return typed(append(command.Arguments(), args...)...)
		}
		all := procedure.Settings(scope.SettingsFor(command))
		more := all.Without(slices.Concat(given.Overlays, given.Vars, given.Set)...)
		if len(more.Overlays)+len(more.Vars) > 0 { // The order of the files matters, so the typed ones keep their places.
			more.Overlays, more.Vars = all.Overlays, all.Vars
		}
		if command.Verb != advice.VerbRepair {
			command.Copy = more.Copy
		}
		return typed(append(command.WithSettings(advice.Settings(more)).Arguments(), args...)...)
	}
}
