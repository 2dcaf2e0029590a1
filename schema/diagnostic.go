package schema

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"certbook/schema/display"
	"certbook/schema/lazy"

	"github.com/hashicorp/go-multierror"
)

// Diagnostic is one error in a document.
type Diagnostic struct {
	Pos     Pos
	Message string // lower case, names the subject and quotes the input
	Hint    string // what to do next; "" if the message says it

	Minor bool // the rest of the document can still be used
}

// Line returns file:line:column: message.
func (d *Diagnostic) Line() string {
	if s := d.Pos.Source; s != nil && s.Hidden != "" {
		return d.Pos.String() + ": there is an error here, which is not shown because " + s.Hidden + "; use the path of that file, or replace the link with a copy"
	}
	text := d.Message
	if d.Hint != "" {
		text += "; " + d.Hint
	}
	if d.Pos.Source == nil {
		return text
	}
	if at := d.Pos.Source.Included; at.Source != nil {
		text += " (included at " + at.String() + ")"
	}
	return d.Pos.String() + ": " + text
}

// Error returns Line, followed by the line of the document and a caret, unless they mark the
// beginning of a flag's value. The result has nothing that looks like a secret, and no line of a
// secret document.
func (d *Diagnostic) Error() string {
	if !d.Pos.hasExcerpt() {
		return d.Line()
	}
	line, col := d.Pos.redactedLine()
	line, col = d.withMistake(line, col)
	if strings.TrimSpace(string(line)) == "" {
		return d.Line()
	}
	line, col = excerpt(line, col)
	number := strconv.Itoa(d.Pos.Line)
	beforeCaret := display.Width(display.Line(string(line[:col]))) // Hangul takes two columns for each character.
	return d.Line() + fmt.Sprintf("\n  %s | %s\n  %s | %s^", number, display.Line(string(line)),
		strings.Repeat(" ", len(number)), strings.Repeat(" ", beforeCaret))
}

// hasExcerpt reports whether an error at the position shows the line of its document.
func (p Pos) hasExcerpt() bool {
	if p.Source == nil {
		return false
	}
	mustNotBeShown := p.Source.Secret || p.Source.Hidden != ""
	marksWholeFlag := p.Source.Flag && p.Column <= 1
	return !mustNotBeShown && !marksWholeFlag
}

// redactedLine returns the line of a position without anything that looks like a
// secret, and the column in that line.
func (p Pos) redactedLine() (line []rune, col int) {
	const maxLength = 4 << 10 // Showing an error for each word of a longer line would take minutes.
	text := p.Source.Line(p.Line)
	if len(text) > maxLength {
		return nil, 0
	}
	original := []rune(text)
	col = min(max(p.Column-1, 0), len(original))
	if p.Source.continuesSecret(p.Line) {
		return []rune(text[:indentation(text)] + redacted), indentation(text)
	}
	clean, _ := Redact("", text)
	line = []rune(clean)
	firstSecret := commonPrefixLength(line, original)
	if col > firstSecret { // The column keeps its distance from the end of the line, but stays behind the start of the secret.
		col = max(firstSecret, len(line)-(len(original)-col))
	}
	return line, col
}

// mistakeForm matches an expression, or a word with its quotes.
var mistakeForm = lazy.Regexp(`\$\{[^}]*\}|["']?[\w.-]+["']?`)

// withMistake returns the redacted line of the error, and the column in it. If redacting has hidden the mistake
// itself, as in "secret: yes", the line ends with that mistake instead. That is only done for an expression, and for
// a word that the message quotes anyway.
func (d *Diagnostic) withMistake(line []rune, col int) ([]rune, int) {
	text := d.Pos.Source.Line(d.Pos.Line)
	if len(line) == 0 || string(line) == text {
		return line, col
	}
	original := []rune(text)
	at := len(string(original[:min(max(d.Pos.Column-1, 0), len(original))]))
	for _, span := range mistakeForm().FindAllStringIndex(text, -1) {
		mistake := text[span[0]:span[1]]
		isPublic := strings.HasPrefix(mistake, "${") || strings.Contains(d.Message, strconv.Quote(strings.Trim(mistake, `"'`)))
		if at < span[0] || at >= span[1] || !isPublic || strings.Contains(string(line), mistake) {
			continue
		}
		before, _ := Redact("", text[:span[0]])
		if d.Pos.Source.continuesSecret(d.Pos.Line) {
			before = text[:indentation(text)]
		}
		after := text[span[1]:]
		if mistakeForm().MatchString(after) { // It may be the rest of a secret.
			after = " ..."
		}
		return []rune(before + mistake + after), len([]rune(before + text[span[0]:at]))
	}
	return line, col
}

// commonPrefixLength returns the number of elements with which both a and b begin.
func commonPrefixLength[T comparable](a, b []T) int {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}

// excerpt returns the part of a long line around column col.
func excerpt(line []rune, col int) ([]rune, int) {
	const width = 120
	if len(line) <= width {
		return line, col
	}
	from := max(0, min(col-width/2, len(line)-width))
	return line[from : from+width], min(col-from, width)
}

// Diagnostics collects errors. The zero value is ready to use.
type Diagnostics struct {
	list []*Diagnostic
}

// Add records an error at p and returns it, so that the caller can add a hint.
func (d *Diagnostics) Add(p Pos, format string, args ...any) *Diagnostic {
	diagnostic := &Diagnostic{Pos: p, Message: clip(fmt.Sprintf(format, args...))}
	d.list = append(d.list, diagnostic)
	return diagnostic
}

// Empty reports whether nothing was recorded.
func (d *Diagnostics) Empty() bool { return len(d.list) == 0 }

// Append adds the errors of o.
func (d *Diagnostics) Append(o *Diagnostics) { d.list = append(d.list, o.list...) }

// OnlyMinor reports whether the document can be used despite the recorded errors.
func (d *Diagnostics) OnlyMinor() bool {
	return !slices.ContainsFunc(d.list, func(diagnostic *Diagnostic) bool { return !diagnostic.Minor })
}

// Each calls f for every error; f may modify it.
func (d *Diagnostics) Each(f func(*Diagnostic)) {
	for _, diagnostic := range d.list {
		f(diagnostic)
	}
}

// Len returns the number of recorded errors.
func (d *Diagnostics) Len() int { return len(d.list) }

// maxReported is the number of errors that Err returns individually.
const maxReported = 500

// Err returns all errors as a *multierror.Error, without duplicates, in the order of
// their positions, or nil if there are none. Of the errors after the first 500, only the
// number is given.
func (d *Diagnostics) Err() error {
	list := d.sorted()
	if len(list) == 0 {
		return nil
	}
	err := &multierror.Error{ErrorFormat: display.Errors}
	for i, diagnostic := range list {
		if i == maxReported {
			return multierror.Append(err, fmt.Errorf("and %d more errors", len(list)-i))
		}
		err = multierror.Append(err, diagnostic)
	}
	return err
}

// Lines returns the first line of each error, in the order of Err.
func (d *Diagnostics) Lines() []string {
	var list []string
	for _, diagnostic := range d.sorted() {
		list = append(list, diagnostic.Line())
	}
	return list
}

// sorted returns the errors without duplicates, in the order of their positions.
func (d *Diagnostics) sorted() []*Diagnostic {
	rank := map[*Source]int{} // documents in the order of their first error
	type key struct {
		Pos
		message string
	}
	seen := map[key]bool{}
	var list []*Diagnostic
	for _, diagnostic := range d.list {
		if _, ok := rank[diagnostic.Pos.Source]; !ok {
			rank[diagnostic.Pos.Source] = len(rank)
		}
		if k := (key{diagnostic.Pos, diagnostic.Message}); !seen[k] {
			seen[k] = true
			list = append(list, diagnostic)
		}
	}
	slices.SortStableFunc(list, func(a, b *Diagnostic) int {
		return cmp.Or(
			cmp.Compare(rank[a.Pos.Source], rank[b.Pos.Source]),
			cmp.Compare(a.Pos.Line, b.Pos.Line),
			cmp.Compare(a.Pos.Column, b.Pos.Column),
		)
	})
	return list
}

// clip shortens a message that quotes a very long input, and replaces characters that a
// terminal would interpret.
func clip(s string) string {
	const maxLength = 2000
	if len(s) > maxLength {
		s = strings.ToValidUTF8(s[:maxLength], "") + "..."
	}
	return display.Text(s)
}
