package doubts

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"certbook/engine/language"
	"certbook/schema"
	"certbook/schema/lazy"

	"gopkg.in/yaml.v3"
)

// A part of a text is marked as meant if it is written as an expression, as in ${"*"}. This file finds such marks, and
// says how to write them.

var onlyText = lazy.Regexp(`^ *(?:"(?:\\.|[^"\\])*"|'[^']*') *$`)

// markIn returns the mark for a part of a scalar, with the escapes that the quotes of that scalar need.
func markIn(scalar schema.Value, part string) string {
	mark := fmt.Sprintf("${%q}", part)
	switch style := scalar.Node.Style; {
	case scalar.Source.Text:
	case style&yaml.DoubleQuotedStyle != 0:
		quoted := strconv.Quote(mark)
		return quoted[1 : len(quoted)-1]
	case style&yaml.SingleQuotedStyle != 0:
		return strings.ReplaceAll(mark, "'", "''")
	case style == 0 && !strings.Contains(scalar.Node.Value, "{"): // It may be within [ ] or { }, where a brace ends it.
		return mark + ", with single quotes around the whole text"
	}
	return mark
}

// howToMark says how to mark a part of a word of a command. It returns "" if that is done already.
// The word has the values of one host, so it is never quoted.
func (c Checker) howToMark(command schema.Value, word, part string) string {
	hint := "if you mean it, put the expression that gives the " + part + " into string()"
	isPlain, isInString := false, false
	for _, scalar := range c.originsOf(command, word) {
		pieces, _ := language.Split(scalar.Node.Value)
		for _, piece := range pieces {
			text, isCode := piece.Content()
			switch hasPart := strings.Contains(text, part); {
			case isCode && hasPart && onlyText().MatchString(text):
				return ""
			case isCode:
				isInString = isInString || strings.Contains(text, "string(")
			case hasPart && !isPlain:
				isPlain = true
				hint = fmt.Sprintf("if you mean it, replace the %s at %s by %s", part, scalar.Pos(), markIn(scalar, part))
			}
		}
	}
	if isInString && !isPlain {
		return ""
	}
	return hint
}

// originsOf returns the scalars that a word of a command may be made of. They are in the command, or in what it reads.
func (c Checker) originsOf(command schema.Value, word string) (origins []schema.Value) {
	for _, value := range append([]schema.Value{command}, c.readBy(command.String())...) {
		origins = slices.AppendSeq(origins, scalars(value))
	}
	return slices.DeleteFunc(origins, func(scalar schema.Value) bool {
		pieces, _ := language.Split(scalar.Node.Value)
		for _, piece := range pieces {
			if text, isCode := piece.Content(); !isCode && !strings.Contains(word, text) {
				return scalar.Node.Value != word // A word that needs the run is still as it is written.
			}
		}
		return false
	})
}
