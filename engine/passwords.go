package engine

import (
	"slices"

	"certbook/engine/internal/secret"
	"certbook/schema"
	"certbook/schema/display"
	"certbook/schema/lazy"
)

// This file finds the passwords that are not among the encrypted secrets; see [secret.Set.AddCommand].

// addPasswords notes the passwords in the commands and addresses of a step.
func addPasswords(known *secret.Set, source string, args map[string]schema.Value) {
	for _, name := range []string{"argv", "undo", "env", "url"} {
		known.AddCommand(source, commandLineOf(args[name]))
		known.AddWords(source, wordsOf(args[name]))
	}
}

// hiddenVariables returns a warning for each variable whose value a plan hides only because of its name.
func (rep *Report) hiddenVariables(known *secret.Set) (warnings []string) {
	for _, host := range rep.Order {
		for _, step := range rep.Steps[host] {
			shown := []any{step.Subject, step.Withheld, step.Printed, step.Reason, step.Changes}
			MapTexts(shown, func(_, text string) string {
				for _, name := range known.HiddenVariables(text) {
					warnings = appendNew(warnings, display.Message("the value of %s is shown as REDACTED because of that name; "+
						"steps get the real value; if it is no password, rename the variable", name))
				}
				return text
			})
		}
	}
	return warnings
}

// Redact returns a text with REDACTED for the secrets of the plan, and for the passwords in its variables and commands.
func (p *Plan) Redact(text string) string {
	text, _ = p.secrets.CleanFlag(text)
	return text
}

// commandLineOf returns the items of an argument as a command line. It is "" for a missing argument.
func commandLineOf(argument schema.Value) string { return Command{Argv: wordsOf(argument)}.Line() }

// wordsOf returns the items of an argument. A missing argument has none.
func wordsOf(argument schema.Value) (words []string) {
	for _, word := range argument.Items() {
		words = append(words, word.Node.Value)
	}
	return words
}

// quotesUser reports whether the changes and outputs of an action are a user's command or text. Those of other actions
// name files and components, which a resume or a rollback has to read.
func quotesUser(action string) bool {
	return slices.Contains([]string{"run-command", "wait-for", "http-request", "confirm"}, action)
}

// originWithout returns an origin with a function applied to its values of --set.
func originWithout(origin *Origin, clean func(key, text string) string) *Origin {
	if origin == nil || origin.Invocation == nil {
		return origin
	}
	cleaned, invocation := *origin, *origin.Invocation
	invocation.Set = MapTexts(invocation.Set, clean)
	cleaned.Invocation = &invocation
	return &cleaned
}

// WithoutPasswords returns the events of a log as they may be shown. Releases up to 0.11.0 have logged the passwords
// in URLs and after curl's -u, and those up to 0.15.0 the logins of the examples.
func WithoutPasswords(events []Event) []Event {
	var known secret.Set
	for _, e := range events {
		if quotesUser(e.Action) {
			known.AddCommand("", e.Argv)
		}
	}
	var shown []Event
	for _, e := range events {
		cleaned := eventWithout(&known, e)
		cleaned.Phrases = e.Phrases
		shown = append(shown, cleaned)
	}
	return MapTexts(shown, func(key, text string) string { // The item of a loop is in the ID of its step, for example.
		text, _ = schema.Redact(key, text)
		return exampleLogin().ReplaceAllString(text, "${1}REDACTED")
	})
}

// exampleLogin matches a value of --set such as haproxy_login=ops:hunter2. Without the documents, only its name tells.
var exampleLogin = lazy.Regexp(`(?s)^(\w+_login=)[^:]*:.*$`)
