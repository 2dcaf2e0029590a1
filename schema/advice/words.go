package advice

import "strings"

// Words is a list of words, quoted and separated as for a shell. Unlike a slice, it can be compared with ==.
type Words string

// special has the characters that a shell does not take literally.
const special = " \t\n'\"\\$`*?[]{}()<>|&;~#!"

// Join returns a list with these words.
func Join(words ...string) Words {
	quoted := make([]string, len(words))
	for i, word := range words {
		if word == "" || strings.ContainsAny(word, special) {
			word = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
		quoted[i] = word
	}
	return Words(strings.Join(quoted, " "))
}

// List returns the words without their quotes.
func (w Words) List() []string {
	var list []string
	var word []byte
	var started, quoted, escaped bool
	for _, c := range []byte(w) {
		switch {
		case escaped:
			word = append(word, c)
			escaped = false
		case c == '\'':
			quoted = !quoted
		case c == '\\' && !quoted:
			escaped = true
		case c == ' ' && !quoted:
			if started {
				list = append(list, string(word))
			}
			word, started = nil, false
			continue
		default:
			word = append(word, c)
		}
		started = true
	}
	if started {
		list = append(list, string(word))
	}
	return list
}
