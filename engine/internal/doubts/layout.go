package doubts

import (
	"reflect"
	"slices"
	"strings"

	"certbook/schema"
	"certbook/schema/display"
	"certbook/schema/lazy"

	"gopkg.in/yaml.v3"
)

// This file finds the lost commas, lost quotes and wrong indentations that only show with the arguments of an action.

var (
	twoWords    = lazy.Regexp(`^[\w./=@:-]+ +([\w./=@:-]+|".*"|'.*')$`)
	lastWordKey = lazy.Regexp(` ([a-z_]+):\S+$`)
	lastLineKey = lazy.Regexp(`\n *([a-z_]+): .*\n?$`)
)

// takesSentences are the words of a command after which an argument may well have a space.
var takesSentences = []string{"-c", "-ec", "-lc", "-e", "-m", "ssh", "echo", "printf", "logger", "wall", "grep"}

// command warns of two words of a command that have lost the comma between them.
func (c Checker) command(argv schema.Value) {
	mayBeSentence := false
	for _, word := range argv.Items() {
		text := word.Node.Value
		if isTwoWords(word) && (!mayBeSentence || strings.HasPrefix(text, "-")) {
			c.reportLostComma(word)
		}
		mayBeSentence = mayBeSentence || slices.Contains(takesSentences, text)
	}
}

// list warns of two words in a list between [ and ] whose other items have no spaces.
func (c Checker) list(v schema.Value) {
	withSpaces := slices.DeleteFunc(v.Items(), func(item schema.Value) bool { return !strings.Contains(item.Node.Value, " ") })
	if v.Node.Style&yaml.FlowStyle != 0 && len(withSpaces) == 1 && isTwoWords(withSpaces[0]) {
		c.reportLostComma(withSpaces[0])
	}
}

func isTwoWords(v schema.Value) bool {
	return v.Node.Style == 0 && twoWords().MatchString(v.Node.Value)
}

// reportLostComma reports an item with two words. It is a slip if a gate looks for a host or group among the items.
func (c Checker) reportLostComma(item schema.Value) {
	isName := func(word string) bool {
		_, exists := c.Inventory.Members(word)
		return exists
	}
	isSlip := c.use.closes != never && slices.ContainsFunc(strings.Fields(item.Node.Value), isName)
	c.reportAs(isSlip, item.Pos(), display.Message("these two words are one item of the list; put a comma between them, or quotes around them"), "")
}

// lostQuotes warns of a text that is meant to end with a newline.
func (c Checker) lostQuotes(v schema.Value) {
	if v.Node.Style == 0 && !v.Source.Text && strings.HasSuffix(v.Node.Value, `\n`) {
		c.report(v.Pos(), display.Message(`\n is only a newline between double quotes; put the text in double quotes, or in single quotes to keep \n`))
	}
}

// swallowedArgument warns if the last line of an argument is another argument that is indented too far.
func (c Checker) swallowedArgument(name string, v schema.Value, arguments []schema.Field) {
	last := ""
	isAmbiguous := false // The value has keys of its own, which may be common words such as status or mode.
	switch n := v.Node; {
	case n.Kind == yaml.MappingNode && n.Style == 0 && len(n.Content) > 0:
		if key := n.Content[len(n.Content)-2]; key.Style == 0 {
			last, isAmbiguous = key.Value, true
		}
	case n.Style&yaml.LiteralStyle != 0:
		if match := lastLineKey().FindStringSubmatch(n.Value); match != nil {
			last, isAmbiguous = match[1], strings.Count(n.Value, ": ") > 1
		}
	case n.Style == 0 && !v.Source.Text && lastWordKey().MatchString(n.Value):
		last = lastWordKey().FindStringSubmatch(n.Value)[1]
	}
	isKeyOfStep := !isAmbiguous && slices.Contains([]string{"when", "each", "once", "on_error", "retry"}, last)
	isLast := func(f schema.Field) bool { return f.Name == last && (!isAmbiguous || f.Type.Kind() == reflect.Bool) }
	if isKeyOfStep || slices.ContainsFunc(arguments, isLast) && c.step.With[last].Node == nil {
		c.report(v.Pos(), display.Message("%s is indented so far that it is a part of %s; indent it less, or put it in quotes", last, name))
	}
}
