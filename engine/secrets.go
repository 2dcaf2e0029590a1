package engine

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"path"
	"reflect"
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
	values []string // the secrets themselves
	forms  []string // the texts that give them away; see formsOf
	files  sync.Map // has the paths of the files whose hashes are withheld as keys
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
	removed := 0
	clean := func(key, text string) string {
		text, found := s.clean(key, text)
		removed += found
		return text
	}
	e.Before = s.hash(e.Path, e.Before) // The hashes come first, because they need the real path.
	e.After = s.hash(e.Path, e.After)
	e.Message = clean("", e.Message)
	e.Error = clean("", e.Error)
	e.Printed = clean("", e.Printed)
	e.Argv = clean("", e.Argv)
	e.Path = clean("", e.Path)
	e.Changes = MapTexts(e.Changes, clean)
	e.Done = MapTexts(e.Done, clean)
	e.Removed = MapTexts(e.Removed, clean)
	e.Warnings = MapTexts(e.Warnings, clean)
	e.Findings = MapTexts(e.Findings, clean)

	// Phrases contain the arguments of a message. They are looked up by the cleaned text, so a message that
	// had a secret gets none.
	for _, f := range e.Findings {
		e.Phrases = append(e.Phrases, display.Phrases(f.What, f.Cure)...)
	}
	e.Phrases = append(e.Phrases, display.Phrases(withCommands(append([]string{e.Error}, e.Warnings...))...)...)
	// An output with a secret is dropped, not masked, because a resumed run would use the masked value.
	e.Outputs = maps.Clone(e.Outputs)
	maps.DeleteFunc(e.Outputs, func(_ string, value any) bool { return slices.ContainsFunc(textsOf(value), s.isRevealedBy) })
	e.Redacted = removed
	return e
}

// isRevealedBy reports whether a text contains a secret in any form.
func (s *secrets) isRevealedBy(text string) bool {
	_, found := s.mask(text)
	return found > 0
}

// report removes the secrets from a report.
func (s *secrets) report(rep *Report) {
	text := func(key, text string) string {
		text, _ = s.clean(key, text)
		return text
	}
	if rep.LeftOut != nil {
		s.report(rep.LeftOut)
	}
	rep.Err = s.error(rep.Err)
	rep.Warnings = MapTexts(rep.Warnings, text)
	for _, h := range rep.Hosts {
		h.Err = s.error(h.Err)
		h.Findings = MapTexts(h.Findings, text)
	}
	for _, steps := range rep.Steps {
		for _, step := range steps {
			step.Reason = text("", step.Reason)
			step.Printed = text("", step.Printed)
			step.Subject = text("", step.Subject)
			step.Withheld = text("", step.Withheld)
			step.Changes = MapTexts(step.Changes, text)
			step.Done = MapTexts(step.Done, text)
			step.SavesIn = text("", step.SavesIn)
			step.Removed = MapTexts(step.Removed, text)
			step.Restarts = MapTexts(step.Restarts, text)
			step.Warnings = MapTexts(step.Warnings, text)
			step.Outputs = MapTexts(step.Outputs, text)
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
	if len(hash) <= len(Withheld) { // This is no hash, but "", "-" for a missing file, or "link".
		return hash
	}
	_, withheld := s.files.Load(path.Clean(file))
	if withheld || s.isRevealedBy(hash) {
		return Withheld
	}
	return hash
}

// withCommands returns the texts that may name a command of certbook. A report of the log completes those.
func withCommands(texts []string) []string {
	return slices.DeleteFunc(texts, func(text string) bool { return !strings.Contains(text, "certbook ") })
}

// MapTexts returns v with every text in exported fields, lists and maps replaced by f. key is the
// text's key in a map, otherwise "". Keys are replaced too. v is not changed; the result shares
// with it what f leaves alone.
func MapTexts[T any](v T, f func(key, text string) string) T {
	own := reflect.ValueOf(&v).Elem()
	if result, changed := mapTexts(own, "", f); changed {
		own.Set(result)
	}
	return v
}

// textMapper is the function f of MapTexts.
type textMapper = func(key, text string) string

// mapTexts is MapTexts for a value of any type. It only copies what contains a text that f changes, because it is
// called for every event, and almost none has a secret.
func mapTexts(v reflect.Value, key string, f textMapper) (result reflect.Value, changed bool) {
	switch v.Kind() {
	case reflect.String:
		if text := f(key, v.String()); text != v.String() {
			return reflect.ValueOf(text).Convert(v.Type()), true
		}
	case reflect.Pointer:
		if target, changed := mapTexts(v.Elem(), "", f); changed {
			return copyOf(target).Addr(), true
		}
	case reflect.Interface:
		return mapTexts(v.Elem(), key, f)
	case reflect.Struct:
		return mapTextsInStruct(v, f)
	case reflect.Slice:
		return mapTextsInSlice(v, f)
	case reflect.Map:
		return mapTextsInMap(v, f)
	}
	return v, false
}

// copyOf returns a shallow copy of a value that can be changed.
func copyOf(v reflect.Value) reflect.Value {
	clone := reflect.New(v.Type()).Elem()
	clone.Set(v)
	return clone
}

func mapTextsInStruct(v reflect.Value, f textMapper) (result reflect.Value, changed bool) {
	result = v
	for i := range v.NumField() {
		if isExported := v.Field(i).CanInterface(); !isExported {
			continue
		}
		field, fieldChanged := mapTexts(v.Field(i), "", f)
		if !fieldChanged {
			continue
		}
		if !changed {
			result = copyOf(v)
			changed = true
		}
		result.Field(i).Set(field)
	}
	return result, changed
}

func mapTextsInSlice(v reflect.Value, f textMapper) (result reflect.Value, changed bool) {
	result = v
	for i := range v.Len() {
		item, itemChanged := mapTexts(v.Index(i), "", f)
		if !itemChanged {
			continue
		}
		if !changed {
			result = reflect.MakeSlice(v.Type(), v.Len(), v.Len())
			reflect.Copy(result, v)
			changed = true
		}
		result.Index(i).Set(item)
	}
	return result, changed
}

func mapTextsInMap(v reflect.Value, f textMapper) (result reflect.Value, changed bool) {
	type entry struct{ key, value reflect.Value }
	var entries []entry
	for item := v.MapRange(); item.Next(); {
		name := ""
		if item.Key().Kind() == reflect.String {
			name = item.Key().String()
		}
		key, keyChanged := mapTexts(item.Key(), "", f)
		value, valueChanged := mapTexts(item.Value(), name, f)
		entries = append(entries, entry{key, value})
		changed = changed || keyChanged || valueChanged
	}
	if !changed {
		return v, false
	}
	result = reflect.MakeMapWithSize(v.Type(), len(entries))
	for _, e := range entries {
		result.SetMapIndex(e.key, e.value)
	}
	return result, true
}
