package engine

import (
	"maps"
	"slices"
	"strings"

	"certbook/engine/internal/secret"
	"certbook/schema/display"
)

// This file removes the secrets of a run from all that leaves the engine.

// eventWithout returns an event without some secrets. It does not look at the names of hosts and
// steps, which are never secret.
func eventWithout(s *secret.Set, e Event) Event {
	removed := 0
	clean := func(key, text string) string {
		text, found := s.Clean(key, text)
		removed += found
		return text
	}
	prose := func(key, text string) string {
		text, found := s.CleanProse(key, text)
		removed += found
		return text
	}
	if quotesUser(e.Action) {
		clean = prose
	}
	e.Origin = originWithout(e.Origin, func(_, assignment string) string {
		assignment, found := s.CleanFlag(assignment)
		removed += found
		return assignment
	})
	e.Before = s.Hash(e.Path, e.Before) // The hashes come first, because they need the real path.
	e.After = s.Hash(e.Path, e.After)
	e.Message = prose("", e.Message)
	e.Error = prose("", e.Error)
	e.Printed = prose("", e.Printed)
	e.Argv = prose("", e.Argv)
	e.Path = clean("", e.Path)
	e.Changes = MapTexts(e.Changes, clean)
	e.Done = MapTexts(e.Done, clean)
	e.Removed = MapTexts(e.Removed, clean)
	e.Warnings = MapTexts(e.Warnings, prose)
	e.Findings = MapTexts(e.Findings, prose)
	e.NotStarted = MapTexts(e.NotStarted, clean)

	// Phrases contain the arguments of a message. They are looked up by the cleaned text, so a message that
	// had a secret gets none.
	for _, f := range e.Findings {
		e.Phrases = append(e.Phrases, display.Phrases(f.What, f.Cure)...)
	}
	e.Phrases = append(e.Phrases, display.Phrases(withCommands(append([]string{e.Error}, e.Warnings...))...)...)
	// An output with a secret is dropped, not masked, because a resumed run would use the masked value.
	e.Outputs = maps.Clone(e.Outputs)
	maps.DeleteFunc(e.Outputs, func(_ string, value any) bool { return s.IsRevealedBy(value) })
	if quotesUser(e.Action) {
		e.Outputs = s.SplitOutputs(e.Outputs)
	}
	e.Redacted = removed
	return e
}

// remove removes some secrets from the report.
func (rep *Report) remove(s *secret.Set) {
	text := func(key, text string) string {
		text, _ = s.CleanProse(key, text)
		return text
	}
	name := func(key, text string) string {
		text, _ = s.Clean(key, text)
		return text
	}
	if rep.Run.Plan {
		rep.Warnings = withNew(rep.Warnings, rep.hiddenVariables(s))
	}
	if rep.LeftOut != nil {
		rep.LeftOut.remove(s)
	}
	rep.Err = s.CleanError(rep.Err)
	rep.Warnings = MapTexts(rep.Warnings, text)
	for _, h := range rep.Hosts {
		h.Err = s.CleanError(h.Err)
		h.Findings = MapTexts(h.Findings, text)
	}
	for _, steps := range rep.Steps {
		for _, step := range steps {
			result := name
			if quotesUser(step.Action) {
				result = text
			}
			step.Reason = text("", step.Reason)
			step.Printed = text("", step.Printed)
			step.Subject = text("", step.Subject)
			step.Withheld = text("", step.Withheld)
			step.Changes = MapTexts(step.Changes, text)
			step.Done = MapTexts(step.Done, text)
			step.SavesIn = text("", step.SavesIn)
			step.Removed = MapTexts(step.Removed, text)
			step.Restarts = MapTexts(step.Restarts, name)
			step.Warnings = MapTexts(step.Warnings, text)
			step.Outputs = MapTexts(step.Outputs, result)
		}
	}
}

// Withheld stands for the hash of a file with a secret, by which the secret could be guessed.
const Withheld = secret.Withheld

// Mask returns a text with *** in the place of the run's secrets.
func (w Workspace) Mask(text string) string {
	if w.secrets != nil {
		text, _ = w.secrets.Mask(text)
	}
	return text
}

// Withhold says that a file may hold a secret, before or after it is written. From now on, the
// events of the run about writing it have [Withheld] instead of its hashes.
func (w Workspace) Withhold(file string) {
	if w.secrets != nil {
		w.secrets.Withhold(file)
	}
}

// withCommands returns the texts that may name a command of certbook. A report of the log completes those.
func withCommands(texts []string) []string {
	return slices.DeleteFunc(texts, func(text string) bool { return !strings.Contains(text, "certbook ") })
}

// MapTexts returns v with every text in exported fields, lists and maps replaced by f. key is the
// text's key in a map, otherwise "". Keys are replaced too. v is not changed; the result shares
// with it what f leaves alone.
func MapTexts[T any](v T, f func(key, text string) string) T { return secret.MapTexts(v, f) }
