package secret

import (
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"certbook/schema"
	"certbook/schema/lazy"
)

// A password, in this file, is a value that nobody has encrypted, but that is hidden somewhere because of its name or
// its place in a command. It is then hidden in other texts too. That is only a guess, so a password never makes a step
// fail, and it stays in the paths and names that a rollback reads from the log.

var (
	// commonWord matches a password that may also be a part of a name or a path, as admin is of admin.conf.
	commonWord = lazy.Regexp(`^(?:[a-z]{1,11}|\d{1,7})$`)

	placeholder = lazy.Regexp(`^(?:none|unset|disabled|\$\w+|\$[({].*)$`)

	endsInName   = lazy.Regexp(`[\w./-]$`)
	beginsInName = lazy.Regexp(`^(?:[\w/-]|\.\w)`)
	endsInFlag   = lazy.Regexp(`[ ']-[a-zA-Z]$`) // An example is mysql -pPASSWORD.
)

const redacted = "REDACTED"

// password is a hidden value with one of the places where it was found.
type password struct {
	text string

	// source is the variable or the step that has the value before the run begins, such as vars.lb.password or
	// steps.login. It is "" for a value that only the run has found.
	source string

	isWholeValue bool // It is not just a part of its source, as the password of a URL is.
}

// AddVariable adds what [schema.Redact] hides in the value of a variable.
func (s *Set) AddVariable(name string, value any) { s.addPasswordsIn("vars."+name, name, value) }

// AddCommand adds what [schema.Redact] hides in a command line or an address. For source, see [password].
func (s *Set) AddCommand(source, line string) { s.addPasswordsIn(source, "", line) }

func (s *Set) addPasswordsIn(source, key string, value any) {
	switch v := value.(type) {
	case map[string]any:
		for _, inner := range slices.Sorted(maps.Keys(v)) {
			s.addPasswordsIn(source+"."+inner, inner, v[inner])
		}
	case []any:
		for _, item := range v {
			s.addPasswordsIn(source, key, item)
		}
	default:
		text := strings.Join(textsOf(v), "")
		_, hidden := schema.Redact(key, text)
		for _, word := range hidden {
			isWholeValue := word == text
			word = strings.Trim(strings.ReplaceAll(word, `'\''`, "'"), "\"'\n")
			mayBeProse := commonWord().MatchString(word) && strings.Contains(text, ": "+word) // An example is "token: expired".
			if !mayBeProse {
				s.addPassword(password{text: word, source: source, isWholeValue: isWholeValue})
			}
		}
	}
}

func (s *Set) addPassword(p password) {
	s.mu.Lock()
	defer s.mu.Unlock()
	isDistinct := utf8.RuneCountInString(p.text) >= schema.MinSecret && !placeholder().MatchString(p.text)
	if isDistinct && !slices.Contains(s.passwords, p) {
		s.passwords = append(s.passwords, p)
	}
}

func (s *Set) allPasswords() []password {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.passwords
}

// placesOf returns where a text has some passwords.
func placesOf(text string, passwords ...password) []span {
	if len(passwords) == 0 {
		return nil
	}
	var words []string
	for _, p := range passwords {
		words = append(words, p.text)
	}
	return slices.DeleteFunc(find(text, words, depth), func(place span) bool { return isPartOfName(text, place) })
}

// CleanProse is [Set.Clean] for a text that only people read. It also hides the passwords.
func (s *Set) CleanProse(key, text string) (cleaned string, found int) {
	if text == "" { // Most fields of an event are empty.
		return "", 0
	}
	text, secrets := s.Mask(text)
	text, passwords := replace(text, placesOf(text, s.allPasswords()...), redacted)
	text, others := schema.Redact(key, text)
	return text, secrets + passwords + len(others)
}

// CleanFlag is [Set.CleanProse] for a value of --set. A secret becomes REDACTED too, because a later run refuses that
// word, but would take *** for the value.
func (s *Set) CleanFlag(assignment string) (cleaned string, found int) {
	places := append(find(assignment, s.Masks(), depth), placesOf(assignment, s.allPasswords()...)...)
	assignment, known := replace(assignment, places, redacted)
	assignment, others := schema.Redact("", assignment)
	return assignment, known + len(others)
}

// HiddenVariables returns the variables whose values [Set.CleanProse] hides in a text only because of their names.
func (s *Set) HiddenVariables(text string) (names []string) {
	for _, p := range s.allPasswords() {
		if !p.isWholeValue || !strings.Contains(text, p.text) {
			continue
		}
		if rest, _ := s.Clean("", text); len(placesOf(rest, p)) > 0 {
			names = append(names, strings.TrimPrefix(p.source, "vars."))
		}
	}
	return names
}

// isPartOfName reports whether a place has a common word that belongs to a longer name or a path.
func isPartOfName(text string, place span) bool {
	before := text[max(0, place.from-len(" -p")):place.from]
	continuesName := endsInName().MatchString(before) && !endsInFlag().MatchString(before)
	return commonWord().MatchString(text[place.from:place.to]) && (continuesName || beginsInName().MatchString(text[place.to:]))
}
