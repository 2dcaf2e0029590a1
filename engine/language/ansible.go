package language

import (
	"fmt"
	"regexp"
	"strings"

	"certbook/schema/lazy"

	"github.com/expr-lang/expr/parser"
	"github.com/expr-lang/expr/types"
)

// This file translates the conditions of Ansible, so that an error can say what to write. The result is never run.

const (
	quotedText = `"[^"]*"|'[^']*'`

	// operand matches a name with its fields, a call, or something in parentheses.
	operand = `(\w*\((?:[^()]|\([^()]*\))*\)|[A-Za-z_](?:[\w.?]|\[[^\]]*\])*)`
)

var (
	ansibleTest   = lazy.Regexp(operand + `\s+is\s+(not\s+)?(\w+)(?:\((` + quotedText + `)\))?`)
	ansibleFilter = lazy.Regexp(operand + `\s*\|\s*(bool|int|float|string|length|count|trim|lower|upper|first|last|from_json|default|d)\b(?:\(([^()]*)\))?`)
	textInOutput  = lazy.Regexp(`(` + quotedText + `)\s+(not\s+)?in\s+([\w.]+\.(?:stdout|stderr|body))\b`)
	firstName     = lazy.Regexp(quotedText + `|[.#]?\b[A-Za-z_]\w*\(?`)
	ownWord       = lazy.Regexp(`^(and|or|not|in|contains|matches|startsWith|endsWith|nil|(?i:true|false)|item|change|vars|steps|hosts?|groups|run)$`)
)

// fromAnsible returns our spelling of an expression with tests, filters or braces of Ansible, or "" if it has none.
func fromAnsible(text string, in Scope) string {
	const maxFilters = 5 // Each pass translates one filter of a chain.
	ours := text
	if outsideQuotes := firstName().ReplaceAllString(text, ""); strings.Contains(outsideQuotes, "{{") {
		ours = braces().ReplaceAllString(ours, "$1")
	}
	for range maxFilters {
		ours = replaceMatches(ansibleFilter(), ours, func(m []string) string { return fromFilter(m, in) })
	}
	ours = replaceMatches(ansibleTest(), ours, func(m []string) string { return fromTest(m, in) })
	ours = textInOutput().ReplaceAllString(ours, "$3 ${2}contains $1")
	if _, err := parser.Parse(ours); err != nil || ours == text {
		return ""
	}
	ours = strings.TrimSpace(qualified(ours, in))
	if strings.ContainsAny(ours[:1], `"'![{`) { // YAML would take the first character for its own.
		return "(" + ours + ")"
	}
	return ours
}

func replaceMatches(pattern *regexp.Regexp, text string, replace func(match []string) string) string {
	return pattern.ReplaceAllStringFunc(text, func(found string) string { return replace(pattern.FindStringSubmatch(found)) })
}

// qualified puts "steps." or "vars." in front of the names that Ansible writes alone.
func qualified(code string, in Scope) string {
	return firstName().ReplaceAllStringFunc(code, func(name string) string {
		vars, _ := in.Types["vars"].(types.Map)
		switch {
		case strings.ContainsAny(name, `"'.#(`), ownWord().MatchString(name):
			return name
		case hostSpellings[name] != "":
			return hostSpellings[name]
		case in.AllSteps[name] && vars[name] == nil:
			return "steps." + name
		}
		return "vars." + name
	})
}

// fromFilter translates a match of ansibleFilter.
func fromFilter(match []string, in Scope) string {
	value, filter, argument := qualified(match[1], in), match[2], match[3]
	vars, _ := in.Types["vars"].(types.Map)
	name, isVariable := strings.CutPrefix(value, "vars.")
	isOwnPipe := strings.HasSuffix(match[0], ")") // expr has pipes too, as in x | trim().
	switch {
	case filter == "default", filter == "d":
		if isVariable && vars[name] == nil && !strings.ContainsAny(name, ".[") {
			value = fmt.Sprintf("get(vars, %q)", name)
		}
		return "(" + value + " ?? " + argument + ")"
	case isOwnPipe:
		return match[0]
	case filter == "bool":
		isOtherType := isVariable && vars[name] != nil && !vars[name].Equal(types.Bool)
		if isOtherType || strings.Contains(value, ".stdout") {
			return "(lower(trim(string(" + value + `))) in ["true", "yes", "on", "1"])`
		}
		return value
	case filter == "length", filter == "count":
		filter = "len"
	case filter == "from_json":
		filter = "fromJSON"
	case (filter == "int" || filter == "float") && strings.HasSuffix(value, ".stdout"):
		value = "trim(" + value + ")"
	}
	return filter + "(" + value + ")"
}

// fromTest translates a match of ansibleTest.
func fromTest(match []string, in Scope) string {
	value, isNegated, test, argument := qualified(match[1], in), match[2] != "", match[3], match[4]
	if test == "undefined" {
		test, isNegated = "defined", !isNegated
	}
	either := func(plain, negated string) string {
		if isNegated {
			return negated
		}
		return plain
	}
	root, name, _ := strings.Cut(value, ".")
	isWhole := !strings.ContainsAny(name, ".[")
	switch {
	case test == "changed", test == "failed", test == "skipped":
		return either("", "not ") + value + "." + test
	case test == "succeeded", test == "success", test == "successful":
		return either("not ", "") + value + ".failed"
	case test == "defined" && root == "vars" && isWhole:
		return fmt.Sprintf("%q %s vars", name, either("in", "not in"))
	case test == "defined" && root == "steps" && isWhole:
		return value + ".status" + either(" != ", " == ") + `"not-run"`
	case test == "defined":
		return value + either(" != nil", " == nil")
	case test == "none":
		return value + either(" == nil", " != nil")
	case test == "true", test == "false":
		return value + either(" == ", " != ") + test
	case test == "search" && argument != "":
		return value + either(" matches ", " not matches ") + argument
	case test == "match" && argument != "":
		return value + either(" matches ", " not matches ") + argument[:1] + "^" + strings.TrimPrefix(argument[1:], "^")
	}
	return match[0]
}

var (
	negatedComparison = lazy.Regexp(`^not +([\w.?]+ +(?:==|!=|in|contains|matches) +(?:` + quotedText + `|[\w.]+))$`)
	loneVariable      = lazy.Regexp(`^(?:not +)?vars\.(\w+)$`)
)

// conditionHint returns the end of the error about a condition that is spelled as in Ansible, but has another meaning there.
func conditionHint(text string, in Scope) string {
	if match := negatedComparison().FindStringSubmatch(text); match != nil {
		return "; a negation needs parentheses here, so write not (" + match[1] + ")"
	}
	vars, _ := in.Types["vars"].(types.Map)
	if match := loneVariable().FindStringSubmatch(text); match != nil && vars[match[1]] != nil && vars[match[1]].Equal(types.String) {
		return "; set " + match[1] + " to true or false, without quotes, or compare it with a value; yes and no are texts"
	}
	return ""
}
