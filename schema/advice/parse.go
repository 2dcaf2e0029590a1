package advice

import (
	"slices"
	"strings"
)

// Parse reads advice that exists only as a text: that of a playbook or a plug-in, or in a log or a status of
// an earlier release. It is the reverse of [Advice.Command]. Any other text is advice for a person.
func Parse(text string) Advice {
	words := Words(text).List()
	isCommandLine := len(words) >= 2 && words[0] == "certbook" && string(Join(words...)) == text
	if !isCommandLine {
		return Manual(text)
	}
	a, rest := Advice{Verb: Verb(words[1])}, words[2:]
	operand := ""
	if len(rest) > 0 && !strings.HasPrefix(rest[0], "-") {
		operand, rest = rest[0], rest[1:]
	}
	switch {
	case a.Verb == VerbRun && operand == "":
		a.Playbook = Renew
	case a.Verb == VerbRun:
		a.Playbook = operand
	case a.Verb == VerbResume, a.Verb == VerbRollback:
		a.Run = operand
	case !slices.Contains([]Verb{VerbCheck, VerbKubeconfig, VerbRepair}, a.Verb), operand != "":
		return Manual(text)
	}
	return a.withFlags(rest)
}

// withFlags sorts the flags of a command line into the fields of the advice.
func (a Advice) withFlags(words []string) Advice {
	var set, others []string
	for len(words) > 0 {
		flag := words[0]
		words = words[1:]
		switch {
		case flag == "--break-lock":
			a.BreakLock = true
		case len(words) == 0 || !slices.Contains([]string{"--set", "--masters", "--limit"}, flag):
			others = append(others, flag)
		case flag == "--set":
			set, words = append(set, words[0]), words[1:]
		case flag == "--masters":
			a.Masters, words = words[0], words[1:]
		default:
			a.Limit, words = words[0], words[1:]
		}
	}
	a.Set = Join(set...)
	a.Flags = Join(others...)
	return a
}
