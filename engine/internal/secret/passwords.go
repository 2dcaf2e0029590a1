package secret

import (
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

// AddPasswords adds what [schema.Redact] hides in a value. name is that of its variable or its key, or "".
func (s *Set) AddPasswords(name string, value any) {
	switch v := value.(type) {
	case map[string]any:
		for key, item := range v {
			s.AddPasswords(key, item)
		}
	case []any:
		for _, item := range v {
			s.AddPasswords(name, item)
		}
	default:
		text := strings.Join(textsOf(v), "")
		_, hidden := schema.Redact(name, text)
		for _, password := range hidden {
			password = strings.Trim(strings.ReplaceAll(password, `'\''`, "'"), "\"'\n")
			mayBeProse := commonWord().MatchString(password) && strings.Contains(text, ": "+password) // An example is "token: expired".
			if !mayBeProse {
				s.addPassword(password)
			}
		}
	}
}

func (s *Set) addPassword(password string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	isDistinct := utf8.RuneCountInString(password) >= schema.MinSecret && !placeholder().MatchString(password)
	if isDistinct && !slices.Contains(s.passwords, password) {
		s.passwords = append(s.passwords, password)
	}
}

// CleanProse is [Set.Clean] for a text that only people read. It also hides the passwords.
func (s *Set) CleanProse(key, text string) (cleaned string, found int) {
	s.mu.RLock()
	passwords := s.passwords
	s.mu.RUnlock()
	if len(passwords) == 0 || text == "" {
		return s.Clean(key, text)
	}
	text, secrets := s.Mask(text)
	places := slices.DeleteFunc(find(text, passwords, depth), func(place span) bool { return isPartOfName(text, place) })
	text, hidden := replace(text, places, "REDACTED")
	text, others := schema.Redact(key, text)
	return text, secrets + hidden + len(others)
}

// CleanFlag is [Set.CleanProse] for a value of --set. A secret becomes REDACTED too, because a later run refuses that
// word, but would take *** for the value.
func (s *Set) CleanFlag(assignment string) (cleaned string, found int) {
	assignment, secrets := replace(assignment, find(assignment, s.Masks(), depth), "REDACTED")
	assignment, others := s.CleanProse("", assignment)
	return assignment, secrets + others
}

// isPartOfName reports whether a place has a common word that belongs to a longer name or a path.
func isPartOfName(text string, place span) bool {
	before := text[max(0, place.from-len(" -p")):place.from]
	continuesName := endsInName().MatchString(before) && !endsInFlag().MatchString(before)
	return commonWord().MatchString(text[place.from:place.to]) && (continuesName || beginsInName().MatchString(text[place.to:]))
}
