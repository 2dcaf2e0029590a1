package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"certbook/engine"
	"certbook/internal/command"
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
	return func(args ...string) []string {
		isKept := func(name string) bool {
			isReplaced := name != "set" && slices.Contains(args, "--"+name) || name == "overlay" && slices.Contains(args, "-f")
			return isOfSameHosts(name) && !isReplaced
		}
		return slices.Concat([]string{"certbook"}, args, wordsOfFlags(given, isKept))
	}
}

// isOfSameHosts reports whether [sameHosts] repeats the flag with a long name.
func isOfSameHosts(name string) bool {
	common := pflag.NewFlagSet("", pflag.ContinueOnError)
	new(documents).flags(common)
	new(connection).flags(common)
	new(options).exchangeFlag(common)
	new(options).runDirFlag(common)
	return common.Lookup(name) != nil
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
		if command.IsPath(flag.Name, value) {
			value = form(value)
		}
		args = append(args, name, value)
	}
	return args
}

// advisedCommands builds the commands that a check advises: today's, and the old one of its cluster.
type advisedCommands struct {
	scope advice.Scope
	given *pflag.FlagSet
	set   []string // These assignments were typed.
	warn  string   // It is the value of --warn, or "".
}

// first is an [overview.Command] for the command that comes first.
func (c advisedCommands) first(args ...string) string {
	_, commands := c.all(args)
	return commands[0]
}

// choose is [overview.Overview.Choose].
func (c advisedCommands) choose(args ...string) (labels, commands []string) {
	labels, commands = c.all(args)
	if len(commands) < 2 || commands[0] == commands[1] { // They may only differ in a variable that the advice sets itself.
		return nil, nil
	}
	return labels, commands
}

// all returns the one command for some arguments, or both with their labels.
func (c advisedCommands) all(args []string) (labels, commands []string) {
	if c.warn != "" {
		args = append(slices.Clip(args), "--set", "renew_before="+c.warn)
	}
	command, flags := advice.Advice{Verb: advice.Verb(args[0])}, args[1:]
	if !slices.Contains([]advice.Verb{advice.VerbRun, advice.VerbPlan, advice.VerbRepair}, command.Verb) {
		return nil, []string{sameHosts(c.given)(args...)}
	}
	if len(flags) > 0 && !strings.HasPrefix(flags[0], "-") {
		command.Playbook, flags = flags[0], flags[1:]
	}
	withSet := command
	for i := 1; i < len(flags); i++ {
		if flags[i-1] == "--set" {
			withSet = withSet.With(flags[i])
		}
	}
	choice := c.scope.ChoiceFor(withSet)
	line := func(settings advice.Settings) string {
		command.Copy = settings.Copy
		settings.Set = append(c.withTypedThreshold(withSet, settings.Set), c.setForWork(command)...)
		isOfHosts := func(name string) bool {
			return isOfSameHosts(name) && !slices.Contains([]string{"overlay", "vars", "set"}, name) && !slices.Contains(flags, "--"+name)
		}
		return commandLine(slices.Concat(command.Arguments(), flags, wordsOfFlags(c.given, isOfHosts), advice.Advice{}.WithSettings(settings).Flags.List())...)
	}
	if choice.SecondLabel == "" {
		return nil, []string{line(choice.First)}
	}
	return []string{choice.FirstLabel, choice.SecondLabel}, []string{line(choice.First), line(choice.Second)}
}

// withTypedThreshold returns the assignments of a renewal with the renew_before that was typed. The check has used that
// to decide what is due, so an old command without it might renew nothing.
func (c advisedCommands) withTypedThreshold(command advice.Advice, set []string) []string {
	const threshold = "renew_before"
	isThreshold := func(assignment string) bool { return procedure.NameIn(assignment) == threshold }
	isRenewal := command.Playbook == "" || command.Playbook == advice.Renew
	if !isRenewal || command.Variable(threshold) != "" {
		return set
	}
	for _, typed := range c.set {
		if isThreshold(typed) && !slices.Contains(set, typed) {
			set = append(slices.DeleteFunc(slices.Clone(set), isThreshold), typed)
		}
	}
	return set
}

// setForWork returns the typed assignments that end with their work, as far as a command takes them.
func (c advisedCommands) setForWork(command advice.Advice) []string {
	switch {
	case command.Verb == advice.VerbRepair:
		return advice.LastingFor(advice.Renew, c.set, advice.ForWork, advice.Permission)
	case command.Playbook == "", command.Playbook == advice.Renew:
		return advice.LastingFor(advice.Renew, c.set, advice.ForWork, advice.Permission, advice.ForRun)
	}
	return advice.Lasting(c.set, advice.Permission)
}
