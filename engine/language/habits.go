package language

import (
	"slices"
	"strings"

	"certbook/schema"
	"certbook/schema/lazy"

	"github.com/expr-lang/expr/types"
)

// Authors write what a shell or Ansible would understand. This file says what to write instead.

const escapeHint = "to keep ${ as it is, write $${"

// EnvironmentHint says what to write instead of a lookup in the environment.
const EnvironmentHint = `a playbook cannot read the controller's environment; declare a variable, and pass the value as in --set NAME="$NAME"`

// shellExpansion matches what a shell accepts between ${ and }, such as f, f%.crt, 1, #list[@] or NAME:-default.
var shellExpansion = lazy.Regexp(`^[#!]?(\w+|[@*?])(\[[@*\d]+\])?([:%#/^,=+-].*)?$`)

// environmentNames are those by which other tools read the environment.
var environmentNames = []string{"env", "ENV", "getenv", "environ", "lookup", "ansible_env"}

// hintAtShell adds a hint to the errors that d has got after its first ones, if their expression may be a shell's.
func hintAtShell(code string, d *schema.Diagnostics, first int) {
	if d.Len() == first || !shellExpansion().MatchString(code) {
		return
	}
	hint := "if this is meant for a shell, write $${" + code + "}"
	if code == strings.ToUpper(code) {
		hint += "; " + EnvironmentHint
	}
	d.Each(func(problem *schema.Diagnostic) {
		if first--; first < 0 {
			problem.Hint = hint
		}
	})
}

// insteadOfName returns the end of the error about an unknown name in an expression.
func insteadOfName(name string, in Scope) string {
	vars, _ := in.Types["vars"].(types.Map)
	switch {
	case vars[name] != nil:
		return "; the playbook's variable is vars." + name
	case in.AllSteps[name]:
		return "; the result of that step is steps." + name
	case hostSpellings[name] != "":
		return "; write " + hostSpellings[name]
	case slices.Contains(environmentNames, name):
		return "; " + EnvironmentHint
	}
	return suggest(name, in.Types)
}
