package schema

import "strings"

// The functions in this file tell the formatter what the rest of a line begins with.

// hasIndicator reports whether a line begins with an indicator such as "-", which needs a space after it.
func hasIndicator(line, indicator string) bool {
	after, found := strings.CutPrefix(line, indicator)
	if !found {
		return false
	}
	return after == "" || isSpace(after[0])
}

// hasDocumentMarker reports whether a line begins with the marker for the start or the end of a document.
func hasDocumentMarker(line string) bool {
	return hasIndicator(line, "---") || hasIndicator(line, "...")
}

func beginsKeyOrItem(line string) bool { return hasIndicator(line, "-") || keyLength(line) > 0 }

func isQuote(c byte) bool { return c == '"' || c == '\'' }

// keyLength returns the length of the key with which a line begins, or 0.
func keyLength(line string) int {
	var n int
	switch {
	case line == "", strings.ContainsRune("{[|>", rune(line[0])), hasIndicator(line, "?"):
		return 0
	case isQuote(line[0]):
		n = quotedLength(line)
	default:
		n = plainLength(line, false)
	}
	isOnlyTag := n == tagLength(line)
	colonFollows := hasIndicator(strings.TrimLeft(line[n:], " \t"), ":")
	if isOnlyTag || !colonFollows {
		return 0
	}
	return n
}

// plainLength returns the length of the text without quotes with which a line begins. flow says that the text
// is in brackets.
func plainLength(line string, flow bool) int {
	n := 0
	for n < len(line) && !endsPlain(line, n, flow) {
		n++
	}
	return len(strings.TrimRight(line[:n], " \t"))
}

// endsPlain reports whether byte n of a line ends a text without quotes.
func endsPlain(line string, n int, flow bool) bool {
	switch line[n] {
	case ':':
		return hasIndicator(line[n:], ":")
	case '#': // A comment needs a space before it.
		return n == 0 || isSpace(line[n-1])
	case ',', '?', '[', ']', '{', '}':
		return flow
	}
	return false
}

// quotedLength returns the length of the text in quotes with which text begins.
func quotedLength(text string) int {
	quote := text[0]
	escape := `\`
	if quote == '\'' {
		escape = "''"
	}
	for n := 1; n < len(text); n++ {
		switch {
		case strings.HasPrefix(text[n:], escape): // Both kinds of escape take two characters.
			n++
		case text[n] == quote:
			return n + 1
		}
	}
	return len(text)
}

// tagLength returns the length of the tag with which a line begins, or 0. Documents may only have
// !!str.
func tagLength(line string) int {
	if !strings.HasPrefix(line, "!") {
		return 0
	}
	return len(line) - len(strings.TrimLeft(line, "!abcdefghijklmnopqrstuvwxyz"))
}
