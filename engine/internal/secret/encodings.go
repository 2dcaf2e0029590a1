package secret

import (
	"encoding/base64"
	"encoding/hex"
	"html"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// encoding is a way to write text.
type encoding struct {
	mark string                                  // begins everything that is encoded
	next func(text string) (plain string, n int) // decodes the first n bytes; 0 if they are not encoded
}

var encodings = []encoding{
	{`\`, backslash},
	{"%", percent},
	{"", query},
	{"&", entity},
	{"", word},
	escape(`'\''`, "'"), escape(`'"'"'`, "'"), // shells
	escape("''", "'"), escape(`""`, `"`), // YAML, SQL and CSV
}

func escape(mark, plain string) encoding {
	return encoding{mark, func(string) (string, int) { return plain, len(mark) }}
}

// backslash decodes the escapes of JSON, Go, Python and shells.
func backslash(text string) (string, int) {
	if len(text) >= 12 && text[1] == 'u' && text[6:8] == `\u` {
		if b, err := hex.DecodeString(text[2:6] + text[8:12]); err == nil {
			if r := utf16.DecodeRune(rune(b[0])<<8|rune(b[1]), rune(b[2])<<8|rune(b[3])); r != utf8.RuneError {
				return string(r), 12
			}
		}
	}
	if _, _, rest, err := strconv.UnquoteChar(text, '"'); err == nil {
		n := len(text) - len(rest)
		plain, _ := strconv.Unquote(`"` + text[:n] + `"`)
		return plain, n
	}
	if len(text) < 2 {
		return "", 0
	}
	return text[1:2], 2
}

// percent decodes the path of a URL.
func percent(text string) (string, int) {
	if text[0] == '%' && len(text) >= 3 {
		if b, err := hex.DecodeString(text[1:3]); err == nil {
			return string(b), 3
		}
	}
	return "", 0
}

// query decodes the query of a URL, or a form.
func query(text string) (string, int) {
	if text[0] == '+' {
		return " ", 1
	}
	return percent(text)
}

// entity decodes HTML and XML.
func entity(text string) (string, int) {
	n := strings.IndexByte(text[:min(len(text), len("&#x10ffff;"))], ';') + 1
	return html.UnescapeString(text[:n]), n
}

// word decodes a word as base64 and as hexadecimal digits. The encoded part may begin anywhere in
// it, so the result has what each alignment gives. The word may be wrapped over several lines.
func word(text string) (string, int) {
	const shortest, wrapped = 6, 60 // base64 of the shortest secret; the lines of xxd -p
	n := digits(text)
	if n < shortest {
		return "", 0
	}
	all := []byte(text[:n])
	for line := n; line >= wrapped; {
		next := strings.TrimLeft(text[n:], "\r\n\t ")
		if line = digits(next); line > 0 && strings.ContainsAny(text[n:n+1], "\r\n") {
			all, n = append(all, next[:line]...), len(text)-len(next)+line
		} else {
			break
		}
	}
	for i, c := range all { // the alphabet for URLs
		if at := strings.IndexByte("-_", c); at >= 0 {
			all[i] = "+/"[at]
		}
	}
	var plain []byte
	for start := range 4 {
		plain, _ = base64.RawStdEncoding.AppendDecode(plain, all[start:]) // all but a single last digit
		plain = append(plain, 0)
	}
	for start := range 2 {
		for i := start; i+2 <= len(all); i += 2 {
			plain, _ = hex.AppendDecode(plain, all[i:i+2])
		}
		plain = append(plain, 0)
	}
	return string(plain), len(text) - len(strings.TrimLeft(text[n:], "="))
}

// digits returns the number of base64 digits with which a text begins.
func digits(text string) int {
	for i := range len(text) {
		switch c := text[i]; {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', c == '+', c == '/', c == '-', c == '_':
		default:
			return i
		}
	}
	return len(text)
}
