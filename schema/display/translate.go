package display

import (
	"fmt"
	"strconv"
	"strings"
)

// Text translates what [Message] and [Errorf] have returned, and constant texts that have a
// translation. Messages may be joined by "; ", and follow what they are about: "m1: ". Any other
// text stays as it is.
func (l Language) Text(english string) string {
	if l == English {
		return english
	}
	if text := constant(english); text != "" {
		return text
	}
	t := translator{used: func(Phrase) {}}
	return t.text(english)
}

// constant returns the translation of a text without arguments, or "".
func constant(english string) string {
	if strings.Contains(english, "%") {
		return ""
	}
	return koreanMessages()[english]
}

// translator translates into Korean, and reports the phrases that it needs for that.
type translator struct{ used func(Phrase) }

// text translates the messages in a text, the longest first. It leaves a text with very many parts,
// which a host could send to keep us busy.
func (t translator) text(english string) string {
	const mostParts = 40
	parts := strings.Split(english, "; ")
	if len(parts) > mostParts {
		return english
	}
	var out strings.Builder
	for len(parts) > 0 {
		n, said := 1, parts[0]
		for i := len(parts); i > 0; i-- {
			if text, found := t.ending(strings.Join(parts[:i], "; ")); found {
				n, said = i, text
				break
			}
		}
		out.WriteString(said)
		switch {
		case n == len(parts):
		case said == strings.Join(parts[:n], "; "):
			out.WriteString("; ")
		default:
			out.WriteString(". ")
		}
		parts = parts[n:]
	}
	return out.String()
}

// ending translates a message after what it is about. A single word is a name, not a message.
func (t translator) ending(english string) (text string, found bool) {
	const most = 8 // names before the message, such as those of a host and a file
	rest := strings.TrimLeft(english, " ")
	if rest != english {
		if text, found = t.message(english); found {
			return text, true
		}
	}
	for i := 0; i < most && strings.Contains(rest, " "); i++ {
		if text, found = t.message(rest); found {
			return strings.TrimSuffix(english, rest) + text, true
		}
		_, rest, _ = strings.Cut(rest, ": ")
	}
	return "", false
}

// message translates exactly one message.
func (t translator) message(english string) (text string, found bool) {
	if text := constant(english); text != "" && strings.Contains(english, "; ") {
		return text, true // with its advice, as errors.New and the shipped playbooks have it
	}
	p, known := made.find(english)
	if !known || p[0] != verbatim && koreanMessages()[p[0]] == "" {
		return "", false
	}
	t.used(p)
	if p[0] == verbatim {
		return english, true
	}
	var args []any
	number := 0
	for i, v := range verb().FindAllStringSubmatch(p[0], -1) {
		if number++; v[1] != "" {
			number, _ = strconv.Atoi(v[1])
		}
		for len(args) < number {
			args = append(args, nil)
		}
		args[number-1] = t.text(p[i+1]) // of several places the last, which is often in a command
	}
	return fmt.Sprintf(koreanMessages()[p[0]], args...), true
}
