package cli

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"certbook/cmd/internal/schedule"
	"certbook/engine"
	"certbook/engine/timer"
	"certbook/internal/command"
	"certbook/schema/display"
)

// warnOfReplacedTimer says what the installed timer of the same name has and the new one lacks, and how it was installed.
func warnOfReplacedTimer(notices io.Writer, unit timer.Timer) {
	installed, exists := schedule.AsWritten(unit.Dir, unit.Name)
	if !exists || !slices.Contains(installed.Command, "--unattended") { // Install refuses a unit of somebody else.
		return
	}
	old := installArguments(installed)
	fresh := installArguments(schedule.Timer{Command: unit.Command, Schedules: []schedule.Schedule{{Calendar: unit.Calendar, Delay: unit.Delay}}})
	lost := slices.DeleteFunc(slices.Clone(old), func(argument string) bool { return slices.Contains(fresh, argument) })
	lost = append(lost, lostVariables(unit)...)
	if len(lost) == 0 {
		return
	}
	again := command.New("install-timer").As(command.Quote(installed.Command[0]))
	if unit.Name != "certbook" {
		again = again.Add("--name=" + unit.Name)
	}
	fmt.Fprintf(notices, "warning: this replaces %s, and the new timer lacks: %s\n", installed.Name, display.Line(engine.Command{Argv: lost}.Line()))
	fmt.Fprintf(notices, "to keep them, add your new flags to the old command: %s\n", display.Line(again.Add(old...).String()))
}

// installArguments returns the arguments of install-timer that make a timer: its fleet, flags, playbook and times.
func installArguments(t schedule.Timer) []string {
	arguments := slices.Clone(t.Command[slices.Index(t.Command, "--unattended")+1:])
	for _, times := range t.Schedules {
		if times.Calendar != timer.Calendar {
			arguments = append(arguments, "--calendar="+times.Calendar)
		}
		if times.Delay != timer.Delay {
			arguments = append(arguments, "--delay="+times.Delay)
		}
	}
	return arguments
}

// lostVariables returns the names of the environment variables that only the installed timer has. Their values may have passwords.
func lostVariables(unit timer.Timer) (names []string) {
	text, _ := os.ReadFile(filepath.Join(unit.Dir, unit.Name+".variables")) // A timer without variables has no such file.
	for line := range strings.Lines(string(text)) {
		name, _, isVariable := strings.Cut(line, "=")
		isKept := slices.ContainsFunc(unit.Env, func(variable string) bool { return strings.HasPrefix(variable, name+"=") })
		if isVariable && !isKept {
			names = append(names, name)
		}
	}
	return names
}
