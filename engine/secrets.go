package engine

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"certbook/engine/internal/secret"
	"certbook/schema"
	"certbook/schema/display"
)

// secrets holds the values of secret variables, and of expressions that use one. Events
// and the report must not contain them. The zero value has none. Its methods may be
// called concurrently.
type secrets struct {
	mu     sync.RWMutex
	values []string // as they are
	forms  []string // see formsOf
	files  sync.Map // by path: those whose hashes are withheld
}

// clone returns an independent copy; for nil, one without secrets.
func (s *secrets) clone() *secrets {
	if s == nil {
		return &secrets{}
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	return &secrets{values: slices.Clone(s.values), forms: slices.Clone(s.forms)}
}

// add adds the texts in the value of an expression. It ignores texts that are too short
// to be distinguished from other text; the secrets of documents are longer.
func (s *secrets) add(value any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, text := range textsOf(value) {
		if utf8.RuneCountInString(text) < schema.MinSecret || slices.Contains(s.values, text) {
			continue
		}
		s.values = append(s.values, text)
		for _, form := range formsOf(text) {
			if !slices.Contains(s.forms, form) {
				s.forms = append(s.forms, form)
			}
		}
	}
}

// formsOf returns what gives a text away: the text, its hash, and each of its lines. Package
// secret finds these in any encoding.
func formsOf(text string) []string {
	forms := []string{text, fmt.Sprintf("%x", sha256.Sum256([]byte(text))), fmt.Sprintf("%x", sha256.Sum256([]byte(text+"\n")))}
	if trimmed := strings.TrimSpace(text); utf8.RuneCountInString(trimmed) >= schema.MinSecret {
		forms = append(forms, trimmed)
	}
	for line := range strings.SplitSeq(text, "\n") {
		if line = strings.TrimSpace(line); utf8.RuneCountInString(line) >= 2*schema.MinSecret {
			forms = append(forms, line)
		}
	}
	return forms
}

// textsOf returns the texts and numbers in the value of an expression, without the keys
// of mappings.
func textsOf(value any) []string {
	var list []string
	switch v := value.(type) {
	case nil, bool:
	case string:
		list = append(list, v)
	case []any:
		for _, item := range v {
			list = append(list, textsOf(item)...)
		}
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			list = append(list, textsOf(v[key])...)
		}
	default:
		list = append(list, fmt.Sprint(v))
	}
	return list
}

// contains reports whether the value of an expression contains a secret.
func (s *secrets) contains(value any) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return len(s.values) > 0 && slices.ContainsFunc(textsOf(value), func(text string) bool {
		return slices.ContainsFunc(s.values, func(value string) bool { return strings.Contains(text, value) })
	})
}

// masks returns what a host must remove from the output of a command before it shortens
// it.
func (s *secrets) masks() []string {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.forms
}

// mask returns a text without secrets, and how many it removed.
func (s *secrets) mask(text string) (masked string, found int) {
	return secret.Mask(text, s.masks())
}

// clean returns a text without secrets and without anything that looks like one, and
// how many it removed. key is the text's key in a mapping, otherwise "".
func (s *secrets) clean(key, text string) (cleaned string, found int) {
	if text == "" { // Most fields of an event are empty.
		return "", 0
	}
	text, found = s.mask(text)
	text, more := schema.Scrub(key, text)
	return text, found + more
}

// event returns an event without secrets. It does not look at the names of hosts and
// steps, which are never secret.
func (s *secrets) event(e Event) Event {
	n := 0
	clean := func(key, text string) string {
		text, found := s.clean(key, text)
		n += found
		return text
	}
	e.Before, e.After = s.hash(e.Path, e.Before), s.hash(e.Path, e.After)
	e.Message, e.Error, e.Argv, e.Path = clean("", e.Message), clean("", e.Error), clean("", e.Argv), clean("", e.Path)
	e.Changes, e.Done = MapTexts(e.Changes, clean), MapTexts(e.Done, clean)
	e.Warnings, e.Findings = MapTexts(e.Warnings, clean), MapTexts(e.Findings, clean)
	for _, f := range e.Findings { // one that had a secret is another text now, and has no phrase
		e.Phrases = append(e.Phrases, display.Phrases(f.What, f.Cure)...)
	}
	e.Outputs = maps.Clone(e.Outputs)
	maps.DeleteFunc(e.Outputs, func(_ string, value any) bool {
		return slices.ContainsFunc(textsOf(value), func(text string) bool { _, found := s.mask(text); return found > 0 })
	})
	e.Redacted = n
	return e
}

// report removes the secrets from a report.
func (s *secrets) report(rep *Report) {
	text := func(key, text string) string {
		text, _ = s.clean(key, text)
		return text
	}
	rep.Err = s.error(rep.Err)
	for _, h := range rep.Hosts {
		h.Err = s.error(h.Err)
		h.Findings = MapTexts(h.Findings, text)
	}
	for _, steps := range rep.Steps {
		for _, step := range steps {
			step.Reason, step.Withheld = text("", step.Reason), text("", step.Withheld)
			step.Changes, step.Done = MapTexts(step.Changes, text), MapTexts(step.Done, text)
			step.Warnings, step.Outputs = MapTexts(step.Warnings, text), MapTexts(step.Outputs, text)
		}
	}
}

// error returns err, or another error if its text contains a secret.
func (s *secrets) error(err error) error {
	if err == nil {
		return nil
	}
	if text, found := s.clean("", err.Error()); found > 0 {
		return errors.New(text)
	}
	return err
}

// Withheld stands for the hash of a file with a secret, by which the secret could be guessed.
const Withheld = "secret"

// Mask returns a text with *** in the place of the run's secrets.
func (w Workspace) Mask(text string) string {
	if w.secrets != nil {
		text, _ = w.secrets.mask(text)
	}
	return text
}

// Withhold says that a file may hold a secret, before or after it is written. From now on, the
// events of the run about writing it have [Withheld] instead of its hashes.
func (w Workspace) Withhold(file string) {
	if w.secrets != nil {
		w.secrets.files.Store(path.Clean(file), true)
	}
}

// hash returns what an event says about a version of a file, see [Replaced].
func (s *secrets) hash(file, hash string) string {
	if len(hash) <= len(Withheld) { // there is no such version, or it is a link
		return hash
	}
	_, withheld := s.files.Load(path.Clean(file))
	if _, found := s.mask(hash); withheld || found > 0 {
		return Withheld
	}
	return hash
}
