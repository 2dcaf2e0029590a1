package schema

import (
	"bytes"
	"strconv"
	"unicode/utf8"

	"gopkg.in/yaml.v3"
)

const anyQuotes = yaml.SingleQuotedStyle | yaml.DoubleQuotedStyle

// TextPos returns the position of a scalar's text, after an opening quote.
func (v Value) TextPos() Pos {
	p := v.Pos()
	if v.Node != nil && v.Node.Style&anyQuotes != 0 {
		p.Column++
	}
	return p
}

// At returns the position of byte n of a scalar's text in its document, taking
// quotes, escapes, indentation and folded lines into account. If the document does not
// contain the text, as for the default of an action, the result is the position of the
// value.
func (v Value) At(n int) Pos {
	if v.Node == nil || v.Source == nil || v.Node.Kind != yaml.ScalarNode {
		return v.Pos()
	}
	for n > 0 && n < len(v.Node.Value) && !utf8.RuneStart(v.Node.Value[n]) {
		n-- // All bytes of a character have the same position.
	}
	if v.Source.Text {
		return v.Source.pos(n)
	}
	raw := v.Source.from(v.Node.Line, v.Node.Column)
	s := scan{raw: raw, text: v.Node.Value, style: v.Node.Style}
	s.begin()
	if !s.advance(min(n, len(s.text))) {
		return v.Pos()
	}
	p := v.Pos()
	passed := raw[:s.rawAt]
	if end := bytes.LastIndexByte(passed, '\n'); end >= 0 {
		p.Line += bytes.Count(passed, []byte("\n"))
		p.Column = 1
		passed = passed[end+1:]
	}
	return p.Move(utf8.RuneCount(passed))
}

// scan steps through a scalar's text and its source in parallel.
type scan struct {
	raw    []byte // the document, from the beginning of the scalar on
	rawAt  int    // the current offset in raw
	text   string // the value of the scalar
	textAt int    // the current offset in text

	style yaml.Style
}

// begin skips a tag, an opening quote or the first line of a block scalar.
func (s *scan) begin() {
	if bytes.HasPrefix(s.raw, []byte("!!str")) {
		s.rawAt = len("!!str")
		s.skipSpace()
	}
	switch {
	case s.style&anyQuotes != 0:
		s.rawAt++
	case s.style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0:
		s.rawAt = max(bytes.IndexByte(s.raw, '\n'), 0)
	}
}

// advance moves to byte n of the text, and reports whether raw is its source.
func (s *scan) advance(n int) bool {
	for s.textAt < n {
		if s.rawAt >= len(s.raw) {
			return false
		}
		c := s.raw[s.rawAt]
		switch {
		case c == '\n':
			s.skipSpace()
			for s.textAt < len(s.text) && isSpace(s.text[s.textAt]) {
				s.textAt++
			}
		case c == '\\' && s.style&yaml.DoubleQuotedStyle != 0:
			s.skipEscape()
		case c == '\'' && s.style&yaml.SingleQuotedStyle != 0:
			s.rawAt += 2 // The quote is doubled in the document.
			s.textAt++
		case c == s.text[s.textAt]:
			s.rawAt++
			s.textAt++
		case isSpace(c):
			s.rawAt++ // The text does not have the spaces at the end of a folded line.
		default:
			return false
		}
	}
	if s.textAt < len(s.text) && !isSpace(s.text[s.textAt]) {
		s.skipSpace()
	}
	return s.rawAt <= len(s.raw)
}

func (s *scan) skipSpace() {
	for s.rawAt < len(s.raw) && isSpace(s.raw[s.rawAt]) {
		s.rawAt++
	}
}

// skipEscape skips one escape of a double-quoted scalar.
func (s *scan) skipEscape() {
	if s.rawAt+1 >= len(s.raw) {
		s.rawAt = len(s.raw)
		return
	}
	c := s.raw[s.rawAt+1]
	s.rawAt += 2
	digits := map[byte]int{'x': 2, 'u': 4, 'U': 8}[c]
	switch {
	case digits > 0 && s.rawAt+digits <= len(s.raw):
		code, _ := strconv.ParseUint(string(s.raw[s.rawAt:s.rawAt+digits]), 16, 32) // yaml.v3 has already accepted the digits.
		s.rawAt += digits
		s.textAt += max(utf8.RuneLen(rune(code)), 1)
	case c == '\n': // The backslash joins two lines.
		s.skipSpace()
	case c == 'N', c == '_': // U+0085 and U+00A0 have two bytes in UTF-8.
		s.textAt += 2
	case c == 'L', c == 'P': // U+2028 and U+2029 have three.
		s.textAt += 3
	default:
		s.textAt++
	}
}

func isSpace(c byte) bool { return c == ' ' || c == '\t' || c == '\n' }
