package schema

import (
	"strings"

	"certbook/schema/lazy"
)

// looseOperator matches the operators that bind less tightly than &&, and ??, which cannot be mixed with it.
var looseOperator = lazy.Regexp(`\|\||\bor\b|\?[^.]|[;|]`)

// And returns a condition that holds if both t and other do. other may be nil. Each part keeps its position, so
// that errors point into the right document.
func (t Text) And(other *Text) *Text {
	if other == nil {
		return &t
	}
	both := &Text{Pos: t.Pos}
	for i, part := range []Text{t, *other} {
		if i > 0 {
			both.Value += " && "
		}
		opening, closing := "", ""
		if looseOperator().MatchString(part.Value) {
			opening, closing = "(", ")"
		}
		both.parts[i] = &textPart{text: part, offset: len(both.Value) + len(opening)}
		both.Value += opening + strings.TrimRight(part.Value, "\n") + closing
	}
	return both
}

// Parts returns the conditions that [Text.And] has joined, as they were written. Any other text is its only part.
func (t Text) Parts() []Text {
	if t.parts[0] == nil {
		return []Text{t}
	}
	return append(t.parts[0].text.Parts(), t.parts[1].text.Parts()...)
}

// textPart is a text within a longer one.
type textPart struct {
	text   Text
	offset int
}

// at returns the position of byte n of the longer text.
func (p *textPart) at(n int) Pos { return p.text.At(min(max(n-p.offset, 0), len(p.text.Value))) }
