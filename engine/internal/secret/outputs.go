package secret

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A resume and a rollback read the outputs of earlier steps from the log, which must not have passwords. But they also
// read the same documents again. So the log has such an output in parts, with a reference in the place of each password:
//
//	"stdout in parts": ["secret/", "vars.tls_secret#1", " created"]
//
// Every second part is a reference. Its number counts the values of that source, which may differ between hosts.

const inParts = " in parts"

// SplitOutputs returns the outputs of a step as they may be logged. One with a password that the documents do not have
// in the same form is left out.
func (s *Set) SplitOutputs(outputs map[string]any) map[string]any {
	logged := maps.Clone(outputs)
	for name, value := range outputs {
		text, _ := value.(string)
		shown, found := s.CleanProse("", text)
		if found == 0 {
			continue
		}
		delete(logged, name)
		if parts, visible := s.split(text); visible == shown {
			logged[name+inParts] = parts
		}
	}
	return logged
}

// split returns the parts of a text, and what these reveal: the text with REDACTED for each reference.
func (s *Set) split(text string) (parts []any, visible string) {
	references, passwords := s.references()
	places := placesOf(text, s.allPasswords()...)
	slices.SortFunc(places, func(a, b span) int { return cmp.Or(a.from-b.from, b.to-a.to) }) // One may begin with another.
	done := 0
	for _, place := range places {
		if i := slices.Index(passwords, text[place.from:place.to]); i >= 0 && place.from >= done {
			parts = append(parts, text[done:place.from], references[i])
			visible += text[done:place.from] + redacted
			done = place.to
		}
	}
	return append(parts, text[done:]), visible + text[done:]
}

// JoinOutputs reverses [Set.SplitOutputs]. An output stays missing if one of its references is unknown.
func (s *Set) JoinOutputs(logged map[string]any) map[string]any {
	outputs := maps.Clone(logged)
	for key, value := range logged {
		name, isSplit := strings.CutSuffix(key, inParts)
		if !isSplit {
			continue
		}
		delete(outputs, key)
		if text, isWhole := s.join(textsOf(value)); isWhole {
			outputs[name] = text
		}
	}
	return outputs
}

func (s *Set) join(parts []string) (text string, isWhole bool) {
	references, passwords := s.references()
	for at := 1; at < len(parts); at += 2 {
		i := slices.Index(references, parts[at])
		if i < 0 {
			return "", false
		}
		parts[at] = passwords[i]
	}
	return strings.Join(parts, ""), true
}

// references returns the passwords that the documents have, and at the same index the reference for each. One that
// 0.13.0 did not know is counted apart, as in steps.login.more#1.
func (s *Set) references() (references, passwords []string) {
	count := map[string]int{}
	add := func(source, text string) {
		count[source]++
		references = append(references, fmt.Sprintf("%s#%d", source, count[source]))
		passwords = append(passwords, text)
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, p := range s.numbered {
		add(p.source, p.text)
	}
	for _, p := range s.passwords {
		if p.source != "" && !slices.Contains(s.numbered, p) {
			add(p.source+".more", p.text)
		}
	}
	return references, passwords
}
