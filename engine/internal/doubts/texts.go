package doubts

import (
	"path"
	"slices"
	"strings"

	"certbook/engine/language"
	"certbook/schema"
	"certbook/schema/display"
	"certbook/schema/lazy"
)

// This file finds the texts that stay as they are although they should be replaced, and those that lose a part.

var (
	// brokenBraces matches ${a.b} with a character lost or wrong. It captures { or $, a.b, and the end.
	brokenBraces = lazy.Regexp(`(?:(?:^|[^${%])(\{)|(\$\(?))([a-z]+(?:\.\w+)+|item\b)([})]?)`)

	templateAction = lazy.Regexp(`\{\{[^{}]*\}\}`)

	// scriptVariable matches where a shell or jq declares a variable, and captures its name.
	scriptVariable = lazy.Regexp(`\b(?:for|read(?: -\w+)*|as|arg|argjson) \$?(\w+)`)

	// beforeAssignment matches a word that may come before an assignment in a command of a shell.
	beforeAssignment = lazy.Regexp(`^(?:\w+=.*|-\w+|export|local|readonly|declare|env|if|then|else|while|do|\{)$`)

	onlyDigits = lazy.Regexp(`^\d+$`)
)

// keepAsText says how to keep a part of a scalar that looks like an expression. A real one within it must stay outside.
func keepAsText(scalar schema.Value, part string) string {
	part, _, _ = strings.Cut(part, "\x00")
	return "to keep it as it is, write " + markIn(scalar, part)
}

// braces reports Ansible's braces. In a file they are a slip. Elsewhere, or beside a Go template, they may be meant for
// another program, unless they use a name that Ansible or this playbook has.
func (c Checker) braces(text string, scalar schema.Value) {
	if !strings.Contains(text, "{{") && !strings.Contains(text, "{%") {
		return
	}
	found, hasGoTemplate := language.FindBraces(text)
	for _, braces := range found {
		isMeantForUs := braces.IsKnown || strings.HasPrefix(braces.Ours, "vars.") && c.isExpression(braces.Ours)
		isLostExpression := isMeantForUs && !c.use.isMessage && !c.runsAnsible()
		staysInFile := c.use.isFile && !hasGoTemplate
		isSlip := isLostExpression || staysInFile
		doubt := display.Message("%s is not replaced, and stays in the text; write ${%s}", braces.Written, braces.Ours)
		if braces.Ours == "" {
			doubt = display.Message("lookup is not replaced, and stays in the text; %s", language.EnvironmentHint)
		}
		c.reportAs(isSlip, scalar.Pos(), doubt, keepAsText(scalar, braces.Written))
	}
	if !c.use.isFile {
		return
	}
	for _, code := range language.FindJinja(text) {
		doubt := display.Message("%s is not replaced, and stays in the text; write an expression, such as ${vars.tls ? 443 : 80}", code)
		c.reportAs(true, scalar.Pos(), doubt, keepAsText(scalar, code))
	}
}

// runsAnsible reports whether the command of the step is one of Ansible's, which replaces the braces itself.
func (c Checker) runsAnsible() bool {
	return slices.ContainsFunc(c.step.With["argv"].Items(), func(word schema.Value) bool {
		return strings.HasPrefix(path.Base(word.Node.Value), "ansible")
	})
}

// lostBrace reports an expression that lacks a part of its ${ }. If it lacks all, it may also be the name of a field
// for another program.
func (c Checker) lostBrace(text string, scalar schema.Value) {
	if c.isExpression(text) {
		c.reportText(c.use.isFile, text, text, text, scalar)
		return
	}
	text = templateAction().ReplaceAllString(text, "\x00") // $host.name is a variable of the template there.
	for _, match := range brokenBraces().FindAllStringSubmatch(text, -1) {
		code, end := match[3], match[4]
		if code == language.Item && end != "}" || !c.isExpression(code) {
			continue
		}
		root, _, _ := strings.Cut(code, ".")
		c.reportText(!c.use.isMessage && !c.isOfScript(root, text), match[1]+match[2]+code+end, code, code, scalar)
	}
}

// isOfScript reports whether a script, or the environment of its step, has a variable of its own with a name.
func (c Checker) isOfScript(name, script string) bool {
	for _, declaration := range scriptVariable().FindAllStringSubmatch(script, -1) {
		if declaration[1] == name {
			return true
		}
	}
	commands := endOfCommand().Split(script, -1)
	for _, variable := range c.step.With["env"].Items() {
		commands = append(commands, variable.Node.Value)
	}
	for _, command := range commands {
		for word := range strings.FieldsSeq(command) {
			if strings.HasPrefix(word, name+"=") && !strings.Contains(command, name+".") { // host=$host.name is a slip.
				return true
			}
			if !beforeAssignment().MatchString(word) {
				break
			}
		}
	}
	return false
}

// reportText reports that a name is not replaced. written is the name with what is left of its braces, and code the
// expression that was probably meant.
func (c Checker) reportText(isSlip bool, written, name, code string, scalar schema.Value) {
	c.reportAs(isSlip, scalar.Pos(), display.Message("%s is taken as text; for its value, write ${%s}", name, code), keepAsText(scalar, written))
}

// scriptArgument reports ${1} within a longer text.
func (c Checker) scriptArgument(code string, text schema.Value) {
	if onlyDigits().MatchString(code) && text.Node.Value != "${"+code+"}" {
		doubt := display.Message("${%s} is replaced by that number; for the argument of a script, write $${%[1]s}", code)
		c.reportAs(!c.use.isMessage, text.Pos(), doubt, "for the number, write "+code)
	}
}

// cutText makes a slip of a free text that has lost its end to a comment. Parsing has found it, and gives the warning.
func (c Checker) cutText(text schema.Value) {
	if slip, isCut := text.CutAtComment(); isCut && c.use.isText {
		c.reportAs(true, slip.Pos, slip.Message, "")
	}
}

// brokenName makes a slip of what parsing has found in a text that a gate compares, such as an item that has swallowed
// the next one. A text with a comment is left out, because that is usually a real one there.
func (c Checker) brokenName(text schema.Value) {
	if c.use.closes == never || text.Node.LineComment != "" {
		return
	}
	for _, slip := range text.Source.Slips() {
		if slip.Minor && slip.Pos == text.Pos() {
			c.reportAs(true, slip.Pos, slip.Message, "")
		}
	}
}

// hours reports a maintenance window that has lost its hours, or those of an item. A written null is meant.
func (c Checker) hours(open schema.Value) {
	for _, value := range append(open.Items(), open) {
		if value.IsNull() && value.Node.Value == "" {
			doubt := display.Message("open is empty, so the window is always open, except in freezes; add hours, or remove open")
			c.reportAs(true, value.Pos(), doubt, "if you mean it, write null")
		}
	}
}
