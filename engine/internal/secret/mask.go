// Package secret finds known secrets in texts, however a program has escaped or encoded them.
//
// Encoders differ in which characters they escape, and base64 depends on what surrounds a secret.
// So the forms of a secret cannot be listed. Instead the text is decoded, and searched again.
package secret

import (
	"cmp"
	"slices"
	"strings"
)

// depth is how many encodings may be nested, as in base64 of JSON.
const depth = 2

// span is a part of a text, in bytes.
type span struct{ from, to int }

// Mask returns a text with *** in the place of each secret, and the number of these places.
func Mask(text string, secrets []string) (masked string, found int) {
	if len(secrets) == 0 {
		return text, 0
	}
	return replace(text, find(text, secrets, depth), "***")
}

// replace returns a text with a mark at some places, and the number of marks.
func replace(text string, places []span, mark string) (replaced string, found int) {
	slices.SortFunc(places, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	var out strings.Builder
	done := 0
	for _, p := range places {
		if p.from >= done { // otherwise it overlaps the one before
			out.WriteString(text[done:p.from] + mark)
			found++
		}
		done = max(done, p.to)
	}
	return out.String() + text[done:], found
}

// find returns the places of secrets in a text.
func find(text string, secrets []string, depth int) (places []span) {
	for _, s := range secrets {
		for at := 0; s != ""; {
			i := strings.Index(text[at:], s)
			if i < 0 {
				break
			}
			at += i + len(s)
			places = append(places, span{at - len(s), at})
		}
	}
	if depth == 0 {
		return places
	}
	for _, e := range encodings {
		plain := e.decode(text, nil)
		if plain == text {
			continue
		}
		var origins []span
		for _, p := range find(plain, secrets, depth-1) {
			if origins == nil {
				e.decode(text, &origins)
			}
			places = append(places, span{origins[p.from].from, origins[p.to-1].to})
		}
	}
	return places
}

// decode returns a text with everything decoded that looks encoded. Unless origins is nil, it gets
// the place in text of each byte of the result.
func (e encoding) decode(text string, origins *[]span) string {
	if !strings.Contains(text, e.mark) {
		return text
	}
	out := make([]byte, 0, len(text))
	for at := 0; at < len(text); {
		plain, n := "", 0
		if strings.HasPrefix(text[at:], e.mark) {
			plain, n = e.next(text[at:])
		}
		if n == 0 {
			plain, n = text[at:at+1], 1
		}
		out = append(out, plain...)
		for origins != nil && len(*origins) < len(out) {
			*origins = append(*origins, span{at, at + n})
		}
		at += n
	}
	return string(out)
}
