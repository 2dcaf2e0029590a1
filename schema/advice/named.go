package advice

import (
	"cmp"
	"slices"
	"strings"

	"certbook/internal/command"
	"certbook/schema/display"
)

// This file completes the commands in a text that is about to be printed.

// Text returns a message in a language, with commands that work when they are pasted. All of them get the sudo of
// [Scope.ForUser]. Those that the message only names in single quotes, such as 'certbook check', also get the flags
// of the scope. A nil scope only translates.
func (s *Scope) Text(l display.Language, message string) string {
	if s == nil {
		return l.Text(message)
	}
	return l.Completed(message, cmp.Or(s.program, "certbook"), s.withFlags)
}

// withFlags returns the arguments of a command that a message names, followed by the flags that it lacks.
func (s Scope) withFlags(arguments string) string {
	words := Words(arguments).List()
	if slices.Contains(words, "--help") {
		return arguments
	}
	if slices.Contains(words, "-i") { // The command is for other hosts, or has been completed.
		s = Scope{RunDir: s.RunDir}
	}
	if slices.Contains(words, "--limit") {
		s.Without = ""
	}
	if slices.Contains(words, "--run-dir") {
		s.RunDir = ""
	}
	return command.Escape(append(s.withCopy(words), s.flagsForNamed(words)...)...)
}

// withCopy returns the words of a command with the site's copy in place of the built-in playbook that they mean.
func (s Scope) withCopy(words []string) []string {
	if !slices.Contains([]Verb{VerbRun, VerbPlan, "install-timer"}, Verb(words[0])) {
		return words
	}
	playbook, flags := playbookIn(words)
	if file := s.SettingsFor(Run(playbook)).Copy; file != "" {
		return append([]string{words[0], file}, flags...)
	}
	return words
}

// playbookIn returns the playbook of a command that runs one, and the words after it.
func playbookIn(words []string) (playbook string, flags []string) {
	if len(words) > 1 && !strings.HasPrefix(words[1], "-") {
		return words[1], words[2:]
	}
	return Renew, words[1:]
}

// flagsForNamed returns those flags of the scope that a command takes.
func (s Scope) flagsForNamed(words []string) []string {
	verb := Verb(words[0])
	a := Advice{Verb: verb}.withFlags(words[1:])
	switch verb {
	case VerbRun, VerbPlan:
		a.Playbook, _ = playbookIn(words)
		return s.flagsFor(a)
	case VerbCheck, VerbRepair, VerbResume, VerbRollback, VerbKubeconfig, "prune":
		return s.flagsFor(a)
	case "install-timer":
		s.Without = ""
		return s.flagsFor(Run(Renew))
	case "ping", "locks":
		return slices.Concat(s.Hosts, s.Access)
	case "status", "runs", "report", "audit":
		return appendFlag(nil, "--run-dir", s.RunDir)
	case "fleet":
		if s.Fleet != "" {
			return appendFlag([]string{s.Fleet}, "--run-dir", s.RunDir)
		}
	}
	return nil
}
