package cli

import (
	"path/filepath"
	"slices"

	"certbook/engine"
	"certbook/internal/command"
	"certbook/schema/advice"
	"certbook/schema/display"

	"github.com/spf13/pflag"
)

// This file builds the command lines that a command on a fleet passes on, or advises.

// clusterFlags are the flags of a rollout that the run on each cluster gets.
var clusterFlags = []string{"overlay", "set", "vars", "exchange", "age-identity", "accept-new", "sudo-password-file", "ssh-config", "sign-key"}

// rolloutFlags are the flags that the command for another rollout repeats.
var rolloutFlags = append([]string{"limit", "run-dir", "notify", "metrics"}, clusterFlags...)

// pathForm writes a path for a command line. It is either asGiven or absolutePath.
type pathForm func(path string) string

func asGiven(path string) string { return path }

// absolutePath makes a command work in any directory. If the current one is unknown, the path stays as it is.
func absolutePath(path string) string {
	if full, err := filepath.Abs(path); err == nil {
		return full
	}
	return path
}

// runCommand returns the command line that rolls the playbook out to the same clusters.
func (j *fleetJob) runCommand(form pathForm) string {
	args := []string{form(j.file)}
	switch {
	case filepath.Ext(j.playbook) != "": // The playbook is a file, and not a built-in one.
		args = append(args, form(j.playbook))
	case j.playbook != playbookName(nil): // The default playbook needs no argument.
		args = append(args, j.playbook)
	}
	args = append(args, j.givenFlags(form, rolloutFlags...)...)
	return fleetCommandLine([]string{"run"}, advice.Redacted(args))
}

// commandLine returns 'certbook fleet' with arguments, and with those of the named flags that were given.
// It works in any directory.
func (j *fleetJob) commandLine(args, flags []string) string {
	return fleetCommandLine(args, advice.Redacted(j.givenFlags(absolutePath, flags...)))
}

func fleetCommandLine(args, more []string) string {
	return display.Command(engine.Command{Argv: slices.Concat([]string{"certbook", "fleet"}, args, more)}.Line())
}

// givenFlags returns those of the named flags that were given, as arguments for another command.
func (j *fleetJob) givenFlags(form pathForm, names ...string) (args []string) {
	j.given.Visit(func(flag *pflag.Flag) {
		if slices.Contains(names, flag.Name) {
			args = append(args, repeatFlag(flag, "--"+flag.Name, form)...)
		}
	})
	return args
}

func isAmong(names ...string) func(string) bool {
	return func(name string) bool { return slices.Contains(names, name) }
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
