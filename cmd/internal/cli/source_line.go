package cli

import (
	"strings"

	"certbook/schema/display"
	"certbook/schema/lazy"
)

// An error in a document ends with the line of the document, and a caret below the mistake:
//
//	  12 |     renew_before: 60x
//	     |                   ^
//
// If these two lines were wrapped, by us or by the terminal, the caret would point at something else.

// caretLine matches the second of these lines. It captures the margin, and the spaces before the caret.
var caretLine = lazy.Regexp(`^( +\| )( *)\^$`)

// fitSourceLine shortens the line of a document to the part around its caret, so that both fit into width
// columns. ok is false if the two lines are something else.
func fitSourceLine(source, caret string, width int) (fitted []string, ok bool) {
	const (
		ellipsis = "..."
		minRoom  = 20 // Less than this would not show the mistake.
	)
	match := caretLine().FindStringSubmatch(caret)
	if match == nil || len(source) < len(match[1]) {
		return nil, false
	}
	margin := len(match[1])
	column := len(match[2])
	text := source[margin:]

	needed := max(display.Width(text), column+1) // The caret may be behind the end of the line.
	room := max(width-margin, minRoom)
	if width <= 0 || needed <= room {
		return []string{source, caret}, true
	}

	// The caret gets the middle of the room, unless it is near an end of the line.
	from := max(0, min(column-room/2, needed-room))
	to := from + room
	var before, after string
	if from > 0 {
		before = ellipsis
	}
	if to < needed {
		after = ellipsis
	}
	shown, start := cutColumns(text, from+len(before), to-len(after))
	return []string{
		source[:margin] + before + shown + after,
		caret[:margin] + strings.Repeat(" ", len(before)+max(0, column-start)) + "^",
	}, true
}

// cutColumns returns the characters of a text that lie wholly between two columns of the terminal, and the column
// at which the first of them starts. That is later than from if a wide character lies across the edge.
func cutColumns(text string, from, to int) (part string, start int) {
	var kept strings.Builder
	column := 0
	for _, r := range text {
		end := column + display.Width(string(r))
		switch {
		case column < from:
			start = end
		case end <= to:
			kept.WriteRune(r)
		}
		column = end
	}
	return kept.String(), start
}
