package cli

import (
	"slices"

	"github.com/spf13/pflag"

	"certbook/engine"
	"certbook/schema"
	"certbook/schema/advice"
)

// sameHosts returns a function for command lines of certbook that concern the same hosts as the
// flags that were given: it adds those that choose and reach hosts, set variables, and say where
// their files are on the controller.
func sameHosts(given *pflag.FlagSet) func(args ...string) string {
	words := sameHostsWords(given)
	return func(args ...string) string { return commandLine(words(args...)[1:]...) }
}

// commandLine returns a command of certbook as the user has to type it.
func commandLine(args ...string) string {
	return advice.Program() + " " + engine.Command{Argv: args}.Line()
}

// sameHostsWords is sameHosts for callers that change the words of the command line before they print it.
func sameHostsWords(given *pflag.FlagSet) func(args ...string) []string {
	common := pflag.NewFlagSet("", pflag.ContinueOnError)
	new(documents).flags(common)
	new(connection).flags(common)
	new(options).exchangeFlag(common)
	new(options).runDirFlag(common)
	var flags [][]string // for each its long name, and then its words on the command line
	given.Visit(func(f *pflag.Flag) {
		if common.Lookup(f.Name) == nil {
			return
		}
		name := "--" + f.Name
		if f.Shorthand != "" {
			name = "-" + f.Shorthand
		}
		if f.Value.Type() == "bool" {
			flags = append(flags, []string{"--" + f.Name, name})
			return
		}
		values := []string{f.Value.String()}
		if list, ok := f.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		for _, v := range values {
			v, _ = schema.Scrub("", v) // somebody may have set a password
			flags = append(flags, []string{"--" + f.Name, name, v})
		}
	})
	return func(args ...string) []string {
		argv := append([]string{"certbook"}, args...)
		for _, flag := range flags {
			isReplaced := flag[0] != "--set" && slices.Contains(args, flag[0])
			if !isReplaced {
				argv = append(argv, flag[1:]...)
			}
		}
		return argv
	}
}
