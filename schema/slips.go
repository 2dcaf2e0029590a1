package schema

import (
	"slices"
	"strings"
	"unicode/utf8"

	"certbook/schema/lazy"

	"gopkg.in/yaml.v3"
)

// A slip is a typing mistake that leaves valid YAML with another meaning. For example, YAML drops the ! of
// "when: ! x", and it ends the text of {text: a, b} at the comma. Parsing only records the slips of a document, and the
// compiler refuses them. That way a run which an earlier release has begun with such a document can be finished.
// What only shows with the actions or the inventory is found later, in engine/internal/doubts.

// Slips returns the typing mistakes that parsing has found. Those that are Minor may be meant, and deserve a warning.
func (s *Source) Slips() []Diagnostic { return s.slips }

// CutAtComment returns the slip of a value whose comment looks more like its lost end than like a remark. Only the
// compiler knows whether a step takes that value for a text.
func (v Value) CutAtComment() (slip Diagnostic, isCut bool) {
	slip, isCut = v.Source.cutTexts[[2]int{v.Node.Line, v.Node.Column}]
	return slip, isCut
}

const (
	maxSlips = 100 // More of them in one document would tell its author nothing new.

	quoteNegation = `for a negation, put the whole value in quotes, as in "!m3"; in a condition, write not`
)

var (
	keyWithoutSpace  = lazy.Regexp(`^([\w.-]+)[:=](\S.*)$`)                     // mode:0644
	lineWithoutSpace = lazy.Regexp(`^(-[^-\s\d]|[a-z_]+:[^\s/]|[a-z_]+:/[^/])`) // -haproxy, or mode:0644, but no URL
	tightComment     = lazy.Regexp(`^( #[^\s#]| +#\d)`)                         // the end of "ticket #42", but no usual comment
	loneNumber       = lazy.Regexp(`^ #\d+\s*$`)                                // the end of "m1 #42"
	remark           = lazy.Regexp(`^ +#\D\S*\s+\S`)                            // several words, as in "haproxy #our proxy"
)

// slipFinder compares the values of a document with its text. Add records an error, and warn a warning.
type slipFinder struct {
	Diagnostics
	lines    [][]rune
	cutTexts map[[2]int]Diagnostic
}

// findSlips records the slips of a document in its source. hasOnlyValues is true for a file of variables or a flag.
func findSlips(top Value, hasOnlyValues bool) {
	f := slipFinder{cutTexts: map[[2]int]Diagnostic{}}
	for line := range strings.SplitSeq(string(top.Source.Data), "\n") {
		f.lines = append(f.lines, []rune(line))
	}
	if hasOnlyValues {
		f.visit(top, variables)
	} else {
		f.visit(top, structure)
	}
	if f.Empty() { // A shipped document is shared, and must not be written to.
		return
	}
	top.Source.cutTexts = f.cutTexts
	top.Source.slips = nil // It may have been parsed before.
	for _, slip := range f.sorted() {
		top.Source.slips = append(top.Source.slips, *slip)
	}
}

// region is a part of a document. It says who chooses the keys there.
type region int

const (
	structure region = iota // The language has the keys, and decoding refuses any other.
	arguments               // The action has the keys, and the compiler refuses any other.
	variables               // The keys are names of variables.
	freeForm                // This is the value of a variable or an argument, or a list of items. Any key is valid.
)

// below returns the region of the value of a key.
func (r region) below(key string) region {
	switch {
	case r != structure, key == "each":
		return freeForm
	case key == "with":
		return arguments
	case key == "vars":
		return variables
	}
	return structure
}

func (f *slipFinder) visit(v Value, in region) {
	if f.Len() >= maxSlips {
		return
	}
	f.checkLoneTag(v)
	switch v.Node.Kind {
	case yaml.MappingNode:
		f.visitMapping(v, in)
	case yaml.SequenceNode:
		for _, item := range v.Items() {
			f.visit(item, in)
			f.checkItem(item, v)
		}
	default:
		if in == freeForm {
			f.checkComment(v)
		}
		f.checkQuotes(v, in)
	}
}

func (f *slipFinder) visitMapping(mapping Value, in region) {
	var previous Value
	for key, value := range mapping.pairs() {
		name := key.Node.Value
		f.checkLoneTag(key)
		switch isEmpty := value.IsNull() && value.Node.Value == ""; {
		case isEmpty && (in == variables || in == freeForm):
			f.checkEmptyEntry(key, value, previous, mapping, in)
		case isEmpty && name == "when" && in == structure:
			f.warn(key.Pos(), "when has no value, so the step has no condition; if you mean that, write when: null")
		case isEmpty && in == structure && strings.HasPrefix(f.textAfter(key), ": #{"): // The settings of a host are commented out.
			f.checkEmptyEntry(key, value, previous, mapping, in)
		case isPlainText(value) && value.Node.Line > key.Node.Line && lineWithoutSpace().MatchString(value.Node.Value):
			f.warn(value.Pos(), "this is one text; for a list or a mapping, put a space after the dash or the colon")
		case name == "when" || name == "until":
			f.checkComment(value)
		}
		f.visit(value, in.below(name))
		previous = value
	}
}

// checkLoneTag reports a ! in front of a value. yaml.v3 leaves no trace of it, except that the value begins there.
func (f *slipFinder) checkLoneTag(v Value) {
	if text := f.textAt(v.Pos()); text == "!" || strings.HasPrefix(text, "! ") || strings.HasPrefix(text, "!\t") {
		f.Add(v.Pos(), "YAML takes this ! for a tag, and drops it").Hint = quoteNegation
	}
}

// checkEmptyEntry reports a key without a value. previous is the value in front of it.
func (f *slipFinder) checkEmptyEntry(key, value, previous, mapping Value, in region) {
	name := key.Node.Value
	after, hasColon := strings.CutPrefix(strings.TrimLeft(f.textAfter(key), " \t"), ":")
	isInBraces := mapping.Node.Style&yaml.FlowStyle != 0
	followsValue := previous.Node != nil && !previous.IsNull() // Otherwise it may be a set, such as {m1, m2}.
	switch {
	case isInBraces && !hasColon && (followsValue || keyWithoutSpace().MatchString(name)):
		f.Add(key.Pos(), "YAML takes this for a key without a value%s", slipInKey(name))
	case tightComment().MatchString(after):
		slip := f.warn(key.Pos(), "%s has no value, because # begins a comment; put a value in quotes, and begin a real comment with # and a space", name)
		f.recordCut(value, after, slip)
	case hasColon && in == freeForm:
		f.warn(key.Pos(), "%s has no value; indent what belongs to it, or write null", name)
	}
}

// slipInKey returns the end of the error about a key without a value. It names the slip that makes such a key.
func slipInKey(key string) string {
	if parts := keyWithoutSpace().FindStringSubmatch(key); parts != nil {
		return `; write a colon and a space after the name, as in "` + parts[1] + `: ..."`
	}
	return "; between { and }, a comma ends a value, so put a text with a comma in quotes, and a list in [ ]"
}

// checkItem warns of an item that has swallowed the next one.
func (f *slipFinder) checkItem(item, list Value) {
	if !isPlainText(item) {
		return
	}
	first, _, hasDash := strings.Cut(item.Node.Value, " - ")
	endsItsLine := strings.TrimSpace(f.textAt(item.Pos().Move(utf8.RuneCountInString(first)))) == ""
	if hasDash && endsItsLine && list.Node.Style&yaml.FlowStyle == 0 {
		f.warn(item.Pos(), "the next line is a part of this item, because it is indented further; put the dashes below each other")
	}
}

// checkQuotes warns of a text that has lost its opening quote.
func (f *slipFinder) checkQuotes(v Value, in region) {
	isProseOrCondition := in == structure && strings.Contains(v.Node.Value, " ")
	if !isPlainText(v) || isProseOrCondition {
		return
	}
	isUnopened := func(quote string) bool {
		return strings.HasSuffix(v.Node.Value, quote) && strings.Count(v.Node.Value, quote)%2 == 1
	}
	if slices.ContainsFunc([]string{`"`, "'"}, isUnopened) {
		f.warn(v.Pos(), "this text ends with a quote that was not opened, so the quote is a part of it; put the whole text in quotes")
	}
}

// checkComment warns of a text that has lost its end to a comment.
func (f *slipFinder) checkComment(v Value) {
	if after := f.textAfter(v); isPlainText(v) && tightComment().MatchString(after) {
		slip := f.warn(v.Pos(), "this text ends at the #, which begins a comment; put a text with # in quotes, and begin a real comment with # and a space")
		f.recordCut(v, after, slip)
	}
}

// recordCut records that a value has lost its end. One word has not if it has a remark after it, or if it is a path or
// a duration, as in "60d #default". A number alone is no remark.
func (f *slipFinder) recordCut(v Value, after string, slip Diagnostic) {
	isProse := strings.Contains(v.Node.Value, " ")
	hasLostNumber := loneNumber().MatchString(after) && !strings.Contains(v.Node.Value, "/")
	if isProse || hasLostNumber || !remark().MatchString(after) && !strings.ContainsAny(v.Node.Value, "/0123456789") {
		f.cutTexts[[2]int{v.Node.Line, v.Node.Column}] = slip
	}
}

// isPlainText reports whether a value is a text without quotes.
func isPlainText(v Value) bool {
	return v.Node.Kind == yaml.ScalarNode && v.Node.Style == 0 && v.Node.Tag == "!!str" && v.Node.Value != ""
}

func (f *slipFinder) warn(at Pos, format string, args ...any) Diagnostic {
	slip := f.Add(at, format, args...)
	slip.Minor = true
	return *slip
}

// textAt returns the first few characters at a position. A whole document may be one line.
func (f *slipFinder) textAt(p Pos) string {
	const length = 32
	if p.Line < 1 || p.Line > len(f.lines) {
		return ""
	}
	line := f.lines[p.Line-1]
	start := min(max(p.Column-1, 0), len(line))
	return string(line[start:min(start+length, len(line))])
}

// textAfter returns the first few characters after a scalar that fits into its line.
func (f *slipFinder) textAfter(v Value) string {
	length := utf8.RuneCountInString(v.Node.Value)
	if v.Node.Style&anyQuotes != 0 {
		length += 2
	}
	return f.textAt(v.Pos().Move(length))
}
