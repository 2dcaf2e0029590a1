package host

import (
	"bytes"
	"encoding/base64"
	"slices"
	"strings"
	"sync"

	"certbook/schema"

	"certbook/schema/lazy"
)

var (
	keyBegin  = lazy.Regexp(`-----BEGIN [A-Z0-9 ]*PRIVATE KEY[A-Z0-9 ]*-----`)
	keyEnd    = lazy.Regexp(`-----END [A-Z0-9 ]*PRIVATE KEY[A-Z0-9 ]*-----`)
	secretKey = lazy.POSIX(`(` + schema.SecretNames + `)\\?["']?([ \t]*[:=]|[ \t]+)`)
	otherKey  = lazy.Regexp(`^[ \t]*(?:- )?["']?[A-Za-z0-9_./-]+["']?[ \t]*[:=]|^[ \t]*[}\]]|^[ \t]*(?:#|---|\.\.\.)`)
	doubleEnd = lazy.POSIX(`^([^"\\]|\\.)*"`)
	singleEnd = lazy.POSIX(`^([^']|'')*'`)
	quoted    = lazy.POSIX(`"([^"\\]|\\.)*"|'[^']*'`)
	// nullMember matches the rest of a line of JSON whose value is null, before and after its redaction.
	nullMember = lazy.POSIX(`^(null|REDACTED),[ \t\r]*$`)
	// wordEnd matches the end of the value of a flag or variable: before the next one,
	// before a line continuation, and before a closing bracket.
	wordEnd = lazy.POSIX(`,?[ \t]+(-|\\\r?$|[A-Za-z_][A-Za-z0-9_]*=)|[]}, \t\r]*$`)
)

// namedAWK is secretKey and secretWords for redact.awk, so that the names are defined only once.
const namedAWK = `function named(s) { return match(s, /(` + schema.SecretNames + `)\\?["\047]?([ \t]*[:=]|[ \t]+)/) }
function plain(s) { return s !~ /` + secretWords + "|" + lowerPEMStart + `/ }
`

// maxInLine limits the work per line. Everything after that many secrets is treated as
// a secret that may continue on the next lines.
const maxInLine = 500

const pemStart = "LS0tLS1CRUdJTi"                  // base64 of -----BEGIN
const lowerPEMStart = "ls0tls1crudjti"             // pemStart in lower case
const certStart = "LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS" // base64 of -----BEGIN CERTIFICATE

// secretWords are words of which every match of secretKey contains at least one, in lower case.
// Most texts contain none, and searching for words is much faster.
const secretWords = "key|token|pass|secret"

// wordFollows matches what follows such a word in a match of secretKey. The expression excludes the flags of
// kube-apiserver that name files, and random words in certificates.
var wordFollows = lazy.Regexp(`^(?:word|wd|phrase|[-_]?(?:key|data))?[\\"' \t:=]`)

// search finds lines of a text that contain nothing that could belong to a secret. Each word is only
// searched once in the whole text.
type search struct {
	lowered []byte // the text in lower case
	next    []int  // where each of words is found next
}

var (
	nameWords = strings.Split(secretWords, "|")
	words     = append(slices.Clone(nameWords), "private key", lowerPEMStart)
)

// harmlessUntil returns the end of such lines from the offset at, which is the beginning of a line.
func (f *search) harmlessUntil(at int) int {
	if f.next == nil {
		f.next = slices.Repeat([]int{-1}, len(words))
	}
	for i, w := range words {
		if f.next[i] < at {
			f.next[i] = find(f.lowered, w, at, i < len(nameWords))
		}
	}
	first := slices.Min(f.next)
	if first == len(f.lowered) {
		return first
	}
	return max(at, bytes.LastIndexByte(f.lowered[:first], '\n')+1)
}

// find returns where a text contains a word, from an offset on, or the length of the text. If name is
// set, the word must be one that a match of secretKey could contain.
func find(lowered []byte, word string, at int, name bool) int {
	for {
		n := bytes.Index(lowered[at:], []byte(word))
		if n < 0 {
			return len(lowered)
		}
		end := at + n + len(word)
		if !name || wordFollows().Match(lowered[end:min(end+16, len(lowered))]) {
			return at + n
		}
		at = end
	}
}

// Redact returns text without its secrets, and whether it contained any:
//
//   - PEM private keys are removed, wherever they begin in a line;
//   - base64 of a PEM block other than a certificate is replaced;
//   - the value of a name that matches [schema.SecretNames] is replaced by
//     REDACTED. In YAML this is the rest of the line and the following lines that
//     are indented more, or the quoted string. In JSON and flow style it is the
//     string, or the text before a comma or brace. For a flag or variable
//     (--token=x, TOKEN=x) it is the text before the next one.
//
// If in doubt, text counts as a secret. Redact(Redact(x)) equals Redact(x).
func Redact(text []byte) ([]byte, bool) {
	buffer := buffers.Get().(*[]byte)
	defer buffers.Put(buffer)
	*buffer = lower((*buffer)[:0], text)
	f := search{lowered: *buffer}
	if f.harmlessUntil(0) == len(text) {
		return slices.Clip(text), false
	}
	r := &redactor{out: make([]byte, 0, len(text)), dropIndent: -1}
	for at := 0; at < len(text); {
		if r.betweenSecrets() {
			end := f.harmlessUntil(at)
			r.out = append(r.out, text[at:end]...)
			at = end
			if at == len(text) {
				break
			}
		}
		line, _, hasNewline := bytes.Cut(text[at:], []byte("\n"))
		before := len(r.out)
		r.addLine(string(line))
		if !hasNewline && len(r.out) > before { // addLine has added a newline that the text does not have.
			r.out = r.out[:len(r.out)-1]
		}
		at += len(line) + 1
	}
	return r.out, r.found
}

// redactor holds the state between two lines of a text.
type redactor struct {
	out        []byte
	found      bool
	inKey      bool // within a PEM private key
	dropIndent int  // lines that are indented more belong to a secret; -1 for none
	pending    bool // the value of a secret begins on a later line
	quote      byte // quote of an open string that is secret; 0 for none
}

// betweenSecrets reports whether the next line belongs to no secret that has begun before.
func (r *redactor) betweenSecrets() bool {
	inBlock := r.inKey || r.dropIndent >= 0
	inValue := r.pending || r.quote != 0
	return !inBlock && !inValue
}

// addLine adds a line to the output, without its secrets. A line that only continues a secret is dropped.
func (r *redactor) addLine(s string) {
	s, keep := r.removeKeys(s)
	if !keep {
		return
	}
	s = r.replaceEncoded(s)
	if r.quote != 0 {
		n := stringEnd(s, r.quote)
		if n < 0 {
			return
		}
		s, r.quote = s[n:], 0
		if blank(s) {
			return
		}
	}
	if r.dropIndent >= 0 {
		indent := len(s) - len(strings.TrimLeft(s, " \t"))
		isEmpty := indent == len(s)
		if indent > r.dropIndent || isEmpty {
			r.found = true
			return
		}
		r.dropIndent = -1
	}
	if r.pending && !blank(s) {
		r.pending = false
		if !otherKey().MatchString(s) {
			r.found = true
			s = "REDACTED"
		}
	}
	r.out = append(append(r.out, r.replaceValues(s)...), '\n')
}

// removeKeys removes PEM private keys from a line. keep is false if nothing else is left.
func (r *redactor) removeKeys(s string) (string, bool) {
	out, hadKey := "", r.inKey
	for n := 0; ; n++ {
		if r.inKey {
			at := keyEnd().FindStringIndex(s)
			if at == nil {
				break
			}
			s, r.inKey = s[at[1]:], false
		}
		at := keyBegin().FindStringIndex(s)
		if at == nil {
			out += s
			break
		}
		if n == maxInLine {
			out += "REDACTED"
			r.inKey, hadKey = true, true
			break
		}
		out += s[:at[0]]
		s = s[at[1]:]
		r.inKey, hadKey = true, true
	}
	r.found = r.found || hadKey
	return out, !hadKey || !blank(out)
}

// replaceEncoded replaces all encoded PEM in a line, except certificates.
func (r *redactor) replaceEncoded(s string) string {
	out := ""
	for {
		at := strings.Index(s, pemStart)
		if at < 0 {
			return out + s
		}
		rest := strings.TrimLeft(s[at+len(pemStart):], base64Chars)
		if end := len(s) - len(rest); end > at+len(pemStart) {
			rest = strings.TrimLeft(rest, "=")
			out += s[:at] + r.unlessCertificate(s[at:len(s)-len(rest)])
		} else {
			out += s[:end]
		}
		s = rest
	}
}

// unlessCertificate replaces encoded PEM, unless it only contains certificates.
func (r *redactor) unlessCertificate(s string) string {
	if strings.HasPrefix(s, certStart) {
		plain, _ := base64.RawStdEncoding.DecodeString(strings.TrimRight(s, "="))
		if !bytes.Contains(plain, []byte("PRIVATE KEY")) {
			return s
		}
	}
	r.found = true
	return "REDACTED"
}

// partialLine is a line whose secrets are being replaced from left to right.
type partialLine struct {
	done      string // the beginning of the line, without its secrets
	rest      string // the remainder of the original line
	openQuote byte   // the quote of the string that is open at the end of done; 0 for none
}

// replaceValues replaces the values of secrets in a line.
func (r *redactor) replaceValues(s string) string {
	inLowerCase := lower(nil, []byte(s))
	hasName := func(word string) bool { return find(inLowerCase, word, 0, true) < len(inLowerCase) }
	if !slices.ContainsFunc(nameWords, hasName) {
		return s
	}
	lowered := string(inLowerCase)
	line := &partialLine{rest: s}
	for n := 0; ; n++ {
		lowered = lowered[len(lowered)-len(line.rest):] // Lines can be very long, so the rest is not converted again.
		match := secretKey().FindStringIndex(lowered)
		if match == nil {
			return line.done + line.rest
		}
		if n == maxInLine {
			r.found, r.dropIndent = true, 0
			return line.done + "REDACTED"
		}
		name, column := line.takeName(lowered, match[0], match[1])
		switch {
		case !hasValue(name, line.rest), closes(line.rest, line.openQuote):
		case isBareWord(name, line.rest):
			r.replaceWord(line, name, column)
		default:
			r.replaceValue(line, name, column)
		}
	}
}

// takeName moves past the name of a secret and its separator, whose end secretKey has found between the offsets
// from and to of the rest. The results are the whole name with the separator, and the column where it begins.
func (l *partialLine) takeName(loweredRest string, from, to int) (name string, column int) {
	before := strings.TrimRight(loweredRest[:from], wordChars)
	column = len(l.done) + len(before)
	if before != "" && isQuote(before[len(before)-1]) {
		column--
	}
	l.openQuote = quoteAfter(l.openQuote, l.rest[:to])
	l.keep(to)
	return loweredRest[len(before):to], column
}

// keep copies the next n bytes of the line.
func (l *partialLine) keep(n int) {
	l.done += l.rest[:n]
	l.rest = l.rest[n:]
}

// replace puts a text in the place of the next n bytes of the line.
func (l *partialLine) replace(n int, text string) {
	l.done += text
	l.rest = l.rest[n:]
}

// isBareWord reports whether the text after a name is the value of a flag or variable, without quotes.
func isBareWord(name, rest string) bool {
	if strings.HasSuffix(name, ":") || rest == "" {
		return false
	}
	return !blank(rest[:1]) && !isQuote(rest[0])
}

// replaceWord replaces the value of a flag or variable. That of a variable may continue on lines that are
// indented more.
func (r *redactor) replaceWord(line *partialLine, name string, column int) {
	r.found = true
	line.replace(wordLength(line.rest, line.openQuote), "REDACTED")
	if blank(line.rest) && !strings.HasPrefix(name, "--") {
		r.dropIndent = column
	}
}

// replaceValue replaces a value in YAML, JSON or TOML, whose name begins at the given column.
func (r *redactor) replaceValue(line *partialLine, name string, column int) {
	beforeName := strings.TrimRight(line.done[:column], " \t")
	inBraces := strings.HasSuffix(beforeName, "{") || strings.HasSuffix(beforeName, ",")
	isJSON := strings.ContainsAny(name, `"'`)
	value := strings.TrimLeft(line.rest, " \t")
	line.keep(len(line.rest) - len(value))
	switch {
	case value == "", value == "\r", value[0] == '#': // The value begins on a later line.
		r.pending, r.dropIndent = true, column
		line.rest = ""
	case value[0] == '{' && (inBraces || isJSON): // The names within the mapping are checked one by one.
	case isQuote(value[0]):
		r.replaceQuoted(line)
	case inBraces, isJSON && nullMember().MatchString(value): // Without its comma, the text could no longer be parsed.
		r.found = true
		end := strings.IndexAny(value, ",}")
		if end < 0 {
			end = len(value)
		}
		line.replace(end, "REDACTED")
	default:
		r.found, r.dropIndent = true, column
		line.replace(len(value), "REDACTED")
	}
}

// replaceQuoted replaces the string in quotes with which the rest of a line begins. The string may end on a later line.
func (r *redactor) replaceQuoted(line *partialLine) {
	r.found = true
	quote := line.rest[0]
	length := len(line.rest)
	if n := stringEnd(line.rest[1:], quote); n >= 0 {
		length = 1 + n
	} else {
		r.quote = quote
	}
	line.replace(length, string(quote)+"REDACTED"+string(quote))
}

const base64Chars = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"

const wordChars = "abcdefghijklmnopqrstuvwxyz0123456789_.-"

// hasValue reports whether rest, the text after a name and its separator, is a value.
// After a space, only a flag has a value.
func hasValue(name, rest string) bool {
	isFlag := strings.HasPrefix(name, "--")
	switch name[len(name)-1] {
	case ':':
		return true
	case '=':
		wordFollows := rest != "" && !blank(rest[:1])
		return !isFlag || wordFollows
	}
	takesValue := isFlag && !strings.HasPrefix(name, "--ask-")
	valueFollows := rest != "" && rest[0] != '-' && rest[0] != '\\' // A dash begins the next flag, and a backslash continues the line.
	return takesValue && valueFollows
}

// quoteAfter returns the quote of the string that is open at the end of s, 0 for none.
// open is the quote at its beginning.
func quoteAfter(open byte, s string) byte {
	if open != 0 {
		n := stringEnd(s, open)
		if n < 0 {
			return open
		}
		s = s[n:]
	}
	s = quoted().ReplaceAllString(s, "")
	if i := strings.IndexAny(s, `"'`); i >= 0 {
		return s[i]
	}
	return 0
}

// closes reports whether s begins with the end of the open string.
func closes(s string, open byte) bool {
	if open == 0 || !strings.HasPrefix(s, string(open)) {
		return false
	}
	return len(s) == 1 || strings.IndexByte(" \t\r,]}", s[1]) >= 0 // Otherwise the quote may begin the value.
}

// wordLength returns the length of the value of a flag or variable at the beginning of
// s.
func wordLength(s string, open byte) int {
	end := wordEnd().FindStringIndex(s)[0]
	if open != 0 {
		if n := stringEnd(s[:end], open); n > 0 {
			return n - 1
		}
	}
	return end
}

func isQuote(c byte) bool { return c == '"' || c == '\'' }

func blank(s string) bool { return strings.Trim(s, " \t\r") == "" }

// stringEnd returns the length of s up to and including the closing quote, or -1.
func stringEnd(s string, quote byte) int {
	end := doubleEnd
	if quote == '\'' {
		end = singleEnd
	}
	if at := end().FindStringIndex(s); at != nil {
		return at[1]
	}
	return -1
}

// lower appends s to an empty buffer, with ASCII letters in lower case. The others stay as they
// are, so that the offsets do not change.
func lower(buffer, s []byte) []byte {
	lowered := slices.Grow(buffer, len(s))[:len(s)]
	for i, c := range s {
		lowered[i] = lowerCase[c]
	}
	return lowered
}

// buffers are for lower.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

// lowerCase has the lower case of each ASCII letter, and every other byte as it is.
var lowerCase = func() (table [256]byte) {
	for i := range table {
		table[i] = byte(i)
	}
	for c := byte('A'); c <= 'Z'; c++ {
		table[c] = c + 'a' - 'A'
	}
	return table
}()
