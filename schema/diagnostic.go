package schema

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"certbook/schema/display"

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
// beginning of a flag's value. It shows nothing that looks like a secret, and no line of a secret
// document.
func (d *Diagnostic) Error() string {
	var b strings.Builder
	b.WriteString(d.Line())
	if d.Pos.Source == nil || d.Pos.Source.Secret || d.Pos.Source.Hidden != "" || d.Pos.Source.Flag && d.Pos.Column <= 1 {
		return b.String()
	}
	if line, col := d.Pos.redactedLine(); strings.TrimSpace(string(line)) != "" {
		line, col := excerpt(line, col)
		number := strconv.Itoa(d.Pos.Line)
		beforeCaret := display.Width(display.Line(string(line[:col]))) // Hangul takes two columns for each character.
		fmt.Fprintf(&b, "\n  %s | %s\n  %s | %s^", number, display.Line(string(line)),
			strings.Repeat(" ", len(number)), strings.Repeat(" ", beforeCaret))
	}
	return b.String()
}

// redactedLine returns the line of a position without anything that looks like a
// secret, and the column in that line.
func (p Pos) redactedLine() (line []rune, col int) {
	const maxLength = 4 << 10 // showing an error for each word of a longer line would take minutes
	text := p.Source.Line(p.Line)
	if len(text) > maxLength {
		return nil, 0
	}
	original := []rune(text)
	col = min(max(p.Column-1, 0), len(original))
	if p.Source.continuesSecret(p.Line) {
		return []rune(text[:indentation(text)] + redacted), indentation(text)
	}
	clean, _ := Scrub("", text)
	line = []rune(clean)
	common := 0 // characters before the first secret
	for common < min(len(line), len(original)) && line[common] == original[common] {
		common++
	}
	if col > common { // after it, or in it
		col = max(common, len(line)-(len(original)-col))
	}
	return line, col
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
	m := &Diagnostic{Pos: p, Message: clip(fmt.Sprintf(format, args...))}
	d.list = append(d.list, m)
	return m
}

// Empty reports whether nothing was recorded.
func (d *Diagnostics) Empty() bool { return len(d.list) == 0 }

// Append adds the errors of o.
func (d *Diagnostics) Append(o *Diagnostics) { d.list = append(d.list, o.list...) }

// OnlyMinor reports whether the document can be used despite the recorded errors.
func (d *Diagnostics) OnlyMinor() bool {
	return !slices.ContainsFunc(d.list, func(m *Diagnostic) bool { return !m.Minor })
}

// Each calls f for every error; f may modify it.
func (d *Diagnostics) Each(f func(*Diagnostic)) {
	for _, m := range d.list {
		f(m)
	}
}

// Len returns the number of recorded errors.
func (d *Diagnostics) Len() int { return len(d.list) }

// maxReported is the number of errors that Err returns individually.
const maxReported = 500

// Err returns all errors as a *multierror.Error, without duplicates, in the order of
// their positions; nil if there are none. After 500 errors it only adds the number of
// the others.
func (d *Diagnostics) Err() error {
	list := d.sorted()
	if len(list) == 0 {
		return nil
	}
	err := &multierror.Error{ErrorFormat: display.Errors}
	for i, m := range list {
		if i == maxReported {
			return multierror.Append(err, fmt.Errorf("and %d more errors", len(list)-i))
		}
		err = multierror.Append(err, m)
	}
	return err
}

// Lines returns the first line of each error, in the order of Err.
func (d *Diagnostics) Lines() []string {
	var list []string
	for _, m := range d.sorted() {
		list = append(list, m.Line())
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
	for _, m := range d.list {
		if _, ok := rank[m.Pos.Source]; !ok {
			rank[m.Pos.Source] = len(rank)
		}
		if k := (key{m.Pos, m.Message}); !seen[k] {
			seen[k] = true
			list = append(list, m)
		}
	}
	slices.SortStableFunc(list, func(a, b *Diagnostic) int {
		return cmp.Or(cmp.Compare(rank[a.Pos.Source], rank[b.Pos.Source]),
			cmp.Compare(a.Pos.Line, b.Pos.Line), cmp.Compare(a.Pos.Column, b.Pos.Column))
	})
	return list
}

// Suggest returns `; did you mean "x"?` for the candidate most similar to name, and for those that
// begin with name. It returns "" if there are none.
func Suggest(name string, candidates []string) string {
	const shortestBeginning, mostShown = 4, 5
	var quoted []string
	similar := mostSimilar(name, candidates)
	if similar != "" {
		quoted = append(quoted, strconv.Quote(similar))
	}
	for _, c := range candidates {
		begins := len(name) >= shortestBeginning && strings.HasPrefix(c, name)
		if begins && !slices.Contains(quoted, strconv.Quote(c)) {
			quoted = append(quoted, strconv.Quote(c))
		}
		if len(quoted) > mostShown {
			quoted[mostShown] = "another one that begins so"
			break
		}
	}
	switch last := len(quoted) - 1; last {
	case -1:
		return ""
	case 0:
		return "; did you mean " + quoted[0] + "?"
	default:
		return "; did you mean " + strings.Join(quoted[:last], ", ") + " or " + quoted[last] + "?"
	}
}

// mostSimilar returns the candidate that differs least from name, or "" if none is similar.
func mostSimilar(name string, candidates []string) string {
	best, bestDistance := "", max(1, len(name)/3)+1
	if len(name) > 100 {
		return ""
	}
	for _, c := range candidates {
		if len(c) > 2*len(name)+2 {
			continue
		}
		if d := distance(strings.ToLower(name), strings.ToLower(c)); d < bestDistance {
			best, bestDistance = c, d
		}
	}
	return best
}

// Misspelt returns the candidate of which name is almost certainly a misspelling, or
// "".
func Misspelt(name string, candidates []string) string {
	for _, c := range candidates {
		if len(name) <= 100 && distance(strings.ToLower(name), strings.ToLower(c)) <= min(2, len(name)/4) {
			return c
		}
	}
	return ""
}

// distance returns the number of insertions, deletions, replacements and swaps of
// adjacent characters that turn a into b.
func distance(a, b string) int {
	rows := make([][]int, len(a)+1)
	for i := range rows {
		rows[i] = make([]int, len(b)+1)
		rows[i][0] = i
	}
	for j := range rows[0] {
		rows[0][j] = j
	}
	for i := 1; i <= len(a); i++ {
		for j := 1; j <= len(b); j++ {
			cost := 1
			if a[i-1] == b[j-1] {
				cost = 0
			}
			d := min(rows[i-1][j]+1, rows[i][j-1]+1, rows[i-1][j-1]+cost)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				d = min(d, rows[i-2][j-2]+1)
			}
			rows[i][j] = d
		}
	}
	return rows[len(a)][len(b)]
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
