package secret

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

	"certbook/schema"
)

// Set holds the values of secret variables, and of expressions that use one. Events
// and the report must not contain them. The zero value has none. Its methods may be
// called concurrently.
type Set struct {
	mu     sync.RWMutex
	values []string // the secrets themselves
	forms  []string // the texts that give them away; see formsOf
	files  sync.Map // has the paths of the files whose hashes are withheld as keys

	passwords []password // in the order in which they were found
	numbered  []password // These give the references in logs their numbers; see numbering.go.
}

// Clone returns an independent copy; for nil, one without secrets.
func (s *Set) Clone() *Set {
	if s == nil {
		return &Set{}
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	return &Set{
		values: slices.Clone(s.values), forms: slices.Clone(s.forms),
		passwords: slices.Clone(s.passwords), numbered: slices.Clone(s.numbered),
	}
}

// Add adds the texts in the value of an expression. It ignores texts that are too short
// to be distinguished from other text; the secrets of documents are longer.
func (s *Set) Add(value any) {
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

// formsOf returns what gives a text away: the text, its hash, and each of its lines. [Mask]
// finds these in any encoding.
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

// Contains reports whether the value of an expression contains a secret.
func (s *Set) Contains(value any) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return len(s.values) > 0 && slices.ContainsFunc(textsOf(value), func(text string) bool {
		return slices.ContainsFunc(s.values, func(value string) bool { return strings.Contains(text, value) })
	})
}

// Masks returns what a host must remove from the output of a command before it shortens
// it.
func (s *Set) Masks() []string {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.forms
}

// Mask returns a text without secrets, and how many it removed.
func (s *Set) Mask(text string) (masked string, found int) {
	return Mask(text, s.Masks())
}

// Clean returns a text without secrets and without anything that looks like one, and
// how many it removed. key is the text's key in a mapping, otherwise "".
func (s *Set) Clean(key, text string) (cleaned string, found int) {
	if text == "" { // Most fields of an event are empty.
		return "", 0
	}
	text, found = s.Mask(text)
	text, more := schema.Redact(key, text)
	return text, found + len(more)
}

// IsRevealedBy reports whether the value of an expression contains a secret in any form.
func (s *Set) IsRevealedBy(value any) bool {
	return slices.ContainsFunc(textsOf(value), func(text string) bool {
		_, found := s.Mask(text)
		return found > 0
	})
}

// CleanError returns err, or another error if its text contains a secret.
func (s *Set) CleanError(err error) error {
	if err == nil {
		return nil
	}
	if text, found := s.CleanProse("", err.Error()); found > 0 {
		return errors.New(text)
	}
	return err
}

// Hash returns what an event says about a version of a file.
func (s *Set) Hash(file, hash string) string {
	if len(hash) <= len(Withheld) { // This is no hash, but "", "-" for a missing file, or "link".
		return hash
	}
	_, withheld := s.files.Load(path.Clean(file))
	if withheld || s.IsRevealedBy(hash) {
		return Withheld
	}
	return hash
}

// Withheld stands for the hash of a file with a secret, by which the secret could be guessed.
const Withheld = "secret"

// Withhold makes [Set.Hash] hide the hashes of a file.
func (s *Set) Withhold(file string) { s.files.Store(path.Clean(file), true) }

// AddAll adds the secrets of another set.
func (s *Set) AddAll(other *Set) {
	other = other.Clone()
	for _, value := range other.values {
		s.Add(value)
	}
	for _, password := range other.passwords {
		s.addPassword(&s.passwords, password)
	}
	for _, password := range other.numbered {
		s.addPassword(&s.numbered, password)
	}
}
