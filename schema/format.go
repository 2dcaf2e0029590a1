package schema

import (
	"bytes"
	"slices"
	"strings"
	"unicode/utf8"

	"gopkg.in/yaml.v3"
)

// Format returns a document in the usual layout. It changes only white space:
//
//   - Each level is indented by two spaces, also a list below its key.
//   - One space follows a colon, a comma and the dash of a list. Brackets have none inside.
//   - At most one empty line separates others.
//   - Comments move with the lines that they belong to. Those after a value keep their column
//     if there is room, so that they stay aligned.
//
// The encoding and the line ends stay. It returns the errors of [Parse] if the document is not valid.
//
// This is our own code because the formatters that build on an encoder do more than that:
// google/yamlfmt 0.21 changes {m1: } to {m1: ""}, which is another value, moves comments to
// another level, and joins the lines of a long expression.
func Format(src *Source) ([]byte, error) {
	var d Diagnostics
	src = new(*src) // the caller compares the result with the data as it was saved
	before, ok := Parse(src, &d)
	if !ok {
		return nil, d.Err()
	}
	f := formatter{text: string(src.Data)}
	for f.at < len(f.text) && !f.failed {
		f.next()
	}
	if f.failed {
		d.Add(src.pos(f.at), "fmt does not support this way to write a key or value; write it as KEY: VALUE")
		return nil, d.Err()
	}
	f.flush(-1, 0)
	out := &Source{Name: src.Name, Data: []byte(f.out.String()), Secret: src.Secret}
	after, ok := Parse(out, &Diagnostics{})
	if !ok || !same(before.Node, after.Node) || !bytes.Equal(withoutSpace(src.Data), withoutSpace(out.Data)) {
		d.Add(before.Pos(), "fmt would change what this document means, so it did not format it; please report this error")
		return nil, d.Err()
	}
	return src.form.encode(out.Data)
}

// same reports whether two nodes have the same value, written in the same style.
func same(a, b *yaml.Node) bool {
	return a.Kind == b.Kind && a.Style == b.Style && a.Tag == b.Tag && a.Value == b.Value && slices.EqualFunc(a.Content, b.Content, same)
}

func withoutSpace(data []byte) []byte {
	return bytes.Map(func(r rune) rune {
		if strings.ContainsRune(" \t\n", r) {
			return -1
		}
		return r
	}, data)
}

// formatter reads a valid document from start to end, as a YAML parser does, and writes the
// same tokens with other white space.
type formatter struct {
	text   string
	at     int  // where the next token begins in text
	end    int  // where its line ends; 0 if unknown
	failed bool // the token there is not supported

	out   strings.Builder // whole lines
	line  []byte          // the line that is being written
	shift int             // how much further to the right it is than in text
	blank bool            // an empty line comes before it

	levels   []level   // the mappings and lists around the next line, the outermost first
	comments []comment // the lines above it that are only a comment; they are not yet written
	aside    level     // the columns of the comment at the end of the line above
}

// level is a mapping or list that is written without brackets.
type level struct {
	from, to int // its column in text, and its new one
	list     bool
}

type comment struct {
	level // its column, and the new one if it belongs to the lines above
	text  string
	aside bool // it continues the comment at the end of the line above
	blank bool // an empty line comes before it
}

// next formats an empty line, a comment, or a key or item with its value.
func (f *formatter) next() {
	start := f.at
	f.skip(" \t")
	column, rest := f.at-start, f.rest()
	switch {
	case rest == "":
		f.blank = true
		f.at++
	case rest[0] == '#':
		c := comment{level: level{from: column}, text: strings.TrimRight(rest, " \t"), blank: f.blank}
		for _, l := range f.levels {
			if c.to = l.to; l.from >= column {
				break
			}
		}
		if f.aside.from == column && column > 0 && !f.blank {
			c.to, c.aside = f.aside.to, true
		}
		f.comments, f.blank = append(f.comments, c), false
		f.at += len(rest) + 1
	case column == 0 && (rest[0] == '%' || begins(rest, "---") || begins(rest, "...")):
		f.flush(0, 0)
		if rest[0] == '%' {
			f.token(len(rest))
		} else {
			f.token(3)
		}
		f.levels = nil
		f.finish()
	default:
		to := f.top().to + 2
		if begins(rest, "-") || keyLength(rest) > 0 {
			to = f.enter(column, begins(rest, "-"))
		}
		f.flush(column, to)
		f.shift = to - column
		f.write(strings.Repeat(" ", to))
		f.entry(column, to)
		if len(f.line) > 0 { // text in block style has written its lines
			f.finish()
		}
	}
}

// top returns the innermost mapping or list.
func (f *formatter) top() level {
	if n := len(f.levels); n > 0 {
		return f.levels[n-1]
	}
	return level{from: -1, to: -2}
}

// enter leaves the mappings and lists that do not contain a key or item at this column, enters
// the one that it begins, and returns its new column.
func (f *formatter) enter(column int, list bool) int {
	for f.top().from > column || f.top().from == column && f.top().list && !list {
		f.levels = f.levels[:len(f.levels)-1]
	}
	if top := f.top(); top.from < column || list && !top.list { // a list may be at the column of its key
		f.levels = append(f.levels, level{from: column, to: top.to + 2, list: list})
	}
	return f.top().to
}

// entry writes a key or item with its value, or a value on a line of its own.
func (f *formatter) entry(column, to int) {
	for begins(f.rest(), "-") {
		start := f.at
		f.token(1)
		f.skip(" \t")
		if f.lineEnds() {
			return
		}
		f.write(" ")
		column, to = column+f.at-start, to+2
		if rest := f.rest(); begins(rest, "-") || keyLength(rest) > 0 {
			f.enter(column, begins(rest, "-"))
		}
	}
	if n := keyLength(f.rest()); n > 0 {
		f.token(n)
		f.skip(" \t")
		f.token(1) // the colon
		f.skip(" \t")
		if f.lineEnds() {
			return
		}
		f.write(" ")
	}
	f.value(to)
}

// value writes a value. to is the new column of its key or, without one, its own.
func (f *formatter) value(to int) {
	if n := tagLength(f.rest()); n > 0 {
		f.token(n)
		f.skip(" \t")
		if f.lineEnds() {
			return
		}
		f.write(" ")
	}
	indent, rest := f.top().to+2, f.rest()
	switch first := rest[0]; {
	case begins(rest, "?") || begins(rest, ":"):
		f.failed = true
	case first == '{' || first == '[':
		f.flow(to)
	case first == '|' || first == '>':
		f.block(indent)
	case first == '"' || first == '\'':
		f.quoted(indent)
	default:
		f.plain(indent, false)
	}
}

// plain writes text without quotes. Its further lines begin at the column indent.
func (f *formatter) plain(indent int, flow bool) {
	for {
		f.token(plainLength(f.rest(), flow))
		start := f.at
		f.skip(" \t\n")
		rest, breaks := f.rest(), strings.Count(f.text[start:f.at], "\n")
		if breaks == 0 || plainLength(rest, flow) == 0 || !flow && f.column() <= f.top().from || f.column() == 0 && (begins(rest, "---") || begins(rest, "...")) {
			f.at, f.end = start, 0
			return
		}
		f.breakLine(breaks, indent)
	}
}

// quoted writes text in quotes. Its further lines begin at the column indent.
func (f *formatter) quoted(indent int) {
	text := f.text[f.at:]
	text = text[:quotedLength(text)]
	f.at += len(text)
	for i, line := range strings.Split(text, "\n") {
		if i > 0 {
			f.endLine()
			if line = strings.TrimLeft(line, " \t"); line != "" {
				f.write(strings.Repeat(" ", indent))
			}
			f.shift = indent + utf8.RuneCountInString(line) - f.column()
		}
		if trimmed := strings.TrimRight(line, " \t"); !strings.HasSuffix(trimmed, `\`) { // which may escape a space
			line = trimmed
		}
		f.write(line)
	}
}

// block writes text in block style, which begins with | or >, at the column indent.
func (f *formatter) block(indent int) {
	n := strings.IndexAny(f.rest()+" ", " \t")
	header := f.rest()[:n]
	f.token(n)
	f.finish()
	from := 0 // the column of the text; that of its first line if the header does not say it
	if n := strings.IndexAny(header, "123456789"); n > 0 {
		from, indent = f.top().from+int(header[n]-'0'), f.top().to+int(header[n]-'0')
	}
	empty := 0
	for ; f.at < len(f.text); f.at++ {
		line := f.rest()
		column := len(line) - len(strings.TrimLeft(line, " "))
		if column == len(line) && (from == 0 || column <= from) {
			f.at += len(line)
			if f.at < len(f.text) {
				empty++
			}
			continue
		}
		if from == 0 {
			from = max(column, f.top().from+1)
		}
		if column < from {
			break
		}
		f.out.WriteString(strings.Repeat("\n", empty) + strings.Repeat(" ", indent) + line[from:])
		empty = 0
		if f.at += len(line); f.at < len(f.text) || strings.Contains(header, "-") { // otherwise a newline would be part of the text
			f.out.WriteByte('\n')
		}
	}
	if strings.Contains(header, "+") {
		f.out.WriteString(strings.Repeat("\n", empty))
	} else {
		f.blank = empty > 0
	}
}

// flow writes a mapping or list in brackets. Further lines are indented by two spaces for each
// open bracket.
func (f *formatter) flow(to int) {
	last := byte(' ')
	for depth := 0; ; {
		start := f.at
		f.skip(" \t\n")
		rest := f.rest()
		if breaks := strings.Count(f.text[start:f.at], "\n"); breaks > 0 {
			closed := len(rest) - len(strings.TrimLeft(rest, "]}"))
			f.breakLine(min(breaks, 2), to+2*(depth-closed))
			last = ' '
		}
		token := rest[0]
		if !strings.ContainsRune("{}[],:?#", rune(token)) {
			token = 'x' // a key or value
		}
		if last == ':' || (last == ',' || last == 'x') && strings.ContainsRune("x{[", rune(token)) {
			f.write(" ")
		}
		last = token
		switch token {
		case '#':
			f.comment()
			continue
		case '?':
			f.failed = true
			return
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		}
		indent := to + 2*depth
		switch {
		case token != 'x':
			f.token(1)
		case rest[0] == '"' || rest[0] == '\'':
			f.quoted(indent)
		case rest[0] == '!':
			f.token(tagLength(rest))
		default:
			f.plain(indent, true)
		}
		if depth == 0 {
			return
		}
	}
}

// finish ends a line, with its comment if it has one.
func (f *formatter) finish() {
	if f.skip(" \t"); !f.lineEnds() {
		f.failed = true
	}
	if f.failed {
		return
	}
	f.aside = level{from: -1}
	if f.rest() != "" {
		f.comment()
	}
	f.endLine()
	f.at++
}

// comment writes the comment at the end of a line.
func (f *formatter) comment() {
	width, rest := utf8.RuneCount(f.line), f.rest()
	f.aside = level{from: f.column(), to: f.column() + f.shift}
	if len(bytes.TrimSpace(f.line)) > 0 {
		f.aside.to = max(f.aside.to, width+1)
	}
	f.write(strings.Repeat(" ", f.aside.to-width) + strings.TrimRight(rest, " \t"))
	f.at += len(rest)
}

// flush writes the comments above a line, whose column and new column are given.
func (f *formatter) flush(from, to int) {
	blank := f.blank
	for _, c := range f.comments {
		switch {
		case c.aside:
		case c.from <= from:
			c.to = to
		default:
			c.to = max(c.to, to)
		}
		f.blank = c.blank
		f.write(strings.Repeat(" ", c.to) + c.text)
		f.endLine()
	}
	f.comments, f.blank = nil, blank
}

// token writes the next n bytes of text unchanged.
func (f *formatter) token(n int) {
	f.write(f.text[f.at : f.at+n])
	f.at += n
}

func (f *formatter) write(text string) {
	if f.blank && f.out.Len() > 0 {
		f.out.WriteByte('\n')
	}
	f.blank = false
	f.line = append(f.line, text...)
}

func (f *formatter) endLine() {
	f.out.Write(append(f.line, '\n'))
	f.line = f.line[:0]
}

// breakLine ends a line within a value, with n line breaks, and begins the next one at the column
// indent.
func (f *formatter) breakLine(n, indent int) {
	f.endLine()
	f.out.WriteString(strings.Repeat("\n", n-1))
	f.shift = indent - f.column()
	f.write(strings.Repeat(" ", indent))
}

// skip goes to the next character that is not one of these.
func (f *formatter) skip(space string) {
	f.at = len(f.text) - len(strings.TrimLeft(f.text[f.at:], space))
}

// rest returns the rest of the line.
func (f *formatter) rest() string {
	if f.end < f.at || f.end == 0 {
		line, _, _ := strings.Cut(f.text[f.at:], "\n")
		f.end = f.at + len(line)
	}
	return f.text[f.at:f.end]
}

// lineEnds reports whether nothing or only a comment follows on the line.
func (f *formatter) lineEnds() bool {
	rest := f.rest()
	return rest == "" || rest[0] == '#'
}

// column returns the column in text, from 0.
func (f *formatter) column() int {
	before := f.text[:f.at]
	return utf8.RuneCountInString(before[strings.LastIndexByte(before, '\n')+1:])
}

// begins reports whether a line begins with an indicator such as "-", which needs a space after it.
func begins(line, indicator string) bool {
	after, ok := strings.CutPrefix(line, indicator)
	return ok && (after == "" || after[0] == ' ' || after[0] == '\t')
}

// keyLength returns the length of the key with which a line begins, or 0.
func keyLength(line string) int {
	var n int
	switch {
	case line == "" || strings.ContainsRune("{[|>", rune(line[0])) || begins(line, "?"):
		return 0
	case line[0] == '"' || line[0] == '\'':
		n = quotedLength(line)
	default:
		n = plainLength(line, false)
	}
	if n == tagLength(line) || !begins(strings.TrimLeft(line[n:], " \t"), ":") {
		return 0
	}
	return n
}

// plainLength returns the length of the text without quotes with which a line begins. In
// brackets, these end it too.
func plainLength(line string, flow bool) int {
	n := 0
	for ; n < len(line); n++ {
		if begins(line[n:], ":") || line[n] == '#' && (n == 0 || strings.ContainsRune(" \t", rune(line[n-1]))) || flow && strings.ContainsRune(",?[]{}", rune(line[n])) {
			break
		}
	}
	return len(strings.TrimRight(line[:n], " \t"))
}

// quotedLength returns the length of the text in quotes with which text begins.
func quotedLength(text string) int {
	for n := 1; n < len(text); n++ {
		switch {
		case text[n] == '\\' && text[0] == '"', text[n] == '\'' && strings.HasPrefix(text[n:], "''") && text[0] == '\'':
			n++
		case text[n] == text[0]:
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
