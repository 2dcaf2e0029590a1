package display

import (
	"strings"

	"certbook/schema/lazy"
)

// Cell returns text for a cell of a CSV file, which a spreadsheet does not take for a formula. Where the decimal
// separator is a comma, spreadsheets begin a new cell after each semicolon, and in East Asia the wide forms of
// the characters begin a formula, too.
func Cell(text string) string {
	return formula().ReplaceAllString(Line(text), "$1'$2")
}

var formula = lazy.Regexp(`(^|;)([\s"]*[=+\-@＝＋－＠])`)

// Markdown returns text for one line of Markdown, as code if anything in it is special. A host cannot
// add a link or an image to a ticket.
func Markdown(text string) string {
	text = strings.Join(strings.Fields(Text(text)), " ")
	if !special().MatchString(text) {
		return text
	}
	fence := "`"
	for strings.Contains(text, fence) {
		fence += "`"
	}
	return fence + " " + text + " " + fence
}

// special matches what Markdown, or a site that shows it, would turn into something else: markup,
// links, references to people and issues.
var special = lazy.Regexp("[`*_\\[\\]<>|~&@#!\\\\]|://|www\\.")
