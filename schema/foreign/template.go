package foreign

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"certbook/schema"
	"certbook/schema/lazy"

	"gopkg.in/yaml.v3"
)

// Templates multiply: if each of ten variables names the next one ten times, the first has a billion copies of the
// last. So evaluating them is charged to the budget of the whole inventory, which is maxCost; see [reader.spend].
// The unit is about the work of reading one line. The prices are estimates, which only have to grow with the work.
const (
	valueCost = 1  // Each value that is looked at costs this, besides its size.
	termCost  = 10 // Each term costs this, because regular expressions have to find it.

	bytesPerCost    = 100 // So many bytes cost one unit: in the source of a value, and in what a variable expands to.
	childrenPerCost = 4   // So many keys and values of a mapping, or items of a list, cost one unit.
)

// maxReferenceDepth limits a chain of variables of which each names the next. A longer chain is taken for a cycle.
const maxReferenceDepth = 20

var (
	errTemplate  = errors.New("is a template that Certbook does not support")
	errExpensive = errors.New("is too expensive to evaluate")
	errNotSet    = errors.New("is not set")
)

// Certbook understands one part of Jinja: a term, followed by any number of defaults, as in
// {{ ssh_user | default('root', true) }}. jinjaTerm captures a term: a lookup of HOME or USER in the environment,
// a word such as a variable or a number, or a quoted text without backslashes.
const jinjaTerm = `(lookup\(\s*['"](?:ansible\.builtin\.)?env['"]\s*,\s*['"](?:HOME|USER)['"]\s*\)|\w+|'[^'\\]*'|"[^"\\]*")`

var (
	placeholder = lazy.Regexp(`\{\{.*?\}\}`)
	firstTerm   = lazy.Regexp(`^\s*` + jinjaTerm + `\s*`)

	// defaultValue captures the arguments of a default filter: the term, and the "true" that may follow it.
	defaultValue = lazy.Regexp(`^\|\s*(?:default|d)\(\s*` + jinjaTerm + `?\s*(,\s*[Tt]rue\s*)?\)\s*`)
)

// value returns the text of a variable, with its templates evaluated. depth is the number of variables
// that have led to this one.
func (s *settings) value(v schema.Value, depth int) (string, error) {
	n := v.Node
	cost := valueCost + len(n.Value)/bytesPerCost + len(n.Content)/childrenPerCost
	if !s.spend(cost) {
		return "", errExpensive
	}
	sealed := n.Tag == "!vault" || get(v, "__ansible_vault").Node != nil
	if plain := get(v, "__ansible_unsafe"); plain.Node != nil {
		return text(plain), nil
	}
	switch {
	case sealed:
		return "", errors.New("is encrypted with ansible-vault, which Certbook does not support")
	case n.Kind != yaml.ScalarNode:
		return "", errors.New("is not text")
	case n.Tag == "!unsafe":
		return n.Value, nil
	case depth > maxReferenceDepth:
		return "", errors.New("refers to itself")
	}
	var failed error
	out := placeholder().ReplaceAllStringFunc(text(v), func(use string) (value string) {
		if failed == nil {
			value, failed = s.expression(use[2:len(use)-2], v.Source, depth)
		}
		return value
	})
	if failed == nil && (strings.Contains(out, "{{") || strings.Contains(out, "{%")) {
		failed = errTemplate
	}
	return out, failed
}

// expression evaluates what stands between {{ and }} in a document.
func (s *settings) expression(rest string, in *schema.Source, depth int) (string, error) {
	first := firstTerm().FindStringSubmatch(rest)
	if first == nil {
		return "", errTemplate
	}
	value, err := s.term(first[1], in, depth)
	rest = rest[len(first[0]):]
	for rest != "" {
		filter := defaultValue().FindStringSubmatch(rest)
		if filter == nil {
			return "", errTemplate
		}
		rest = rest[len(filter[0]):]

		fallback := filter[1]
		replacesFalse := filter[2] != "" // default(x, true) also replaces a value that is set, but false.
		isFalse := err == nil && slices.Contains([]string{"", "0", "False"}, value)
		if errors.Is(err, errNotSet) || replacesFalse && isFalse {
			value, err = s.term(fallback, in, depth)
		}
	}
	return value, err
}

// term evaluates a literal or a variable. Of the environment it reads only HOME and USER: the rest
// may be secret from whoever writes the inventory.
func (s *settings) term(name string, in *schema.Source, depth int) (string, error) {
	if !s.spend(termCost) {
		return "", errExpensive
	}
	other, defined := s.vars[name]
	if !defined {
		other, defined = s.inherited[name]
	}
	known := s.magic(name)
	switch {
	case name == "" || name == "omit":
		return "", nil
	case name[0] == '\'' || name[0] == '"':
		return name[1 : len(name)-1], nil
	case name[0] <= '9' || strings.EqualFold(name, "true") || strings.EqualFold(name, "false"): // It is a number or a boolean.
		return name, nil
	case strings.HasPrefix(name, "lookup(") && strings.Contains(name, "HOME"):
		return os.Getenv("HOME"), nil
	case strings.HasPrefix(name, "lookup("):
		return os.Getenv("USER"), nil
	case known != "":
		return known, nil
	case !defined && len(s.vaulted) > 0: // a default would be a guess
		return "", fmt.Errorf("uses %s, which is not set, or only in %s, which is encrypted", name, filepath.Base(s.vaulted[0]))
	case !defined && s.dropped[name] && strings.HasPrefix(in.Name, s.reader.name+", group "):
		return "", fmt.Errorf("uses %s of a host, which in a list of this size needs ansible-inventory without --export", name)
	case !defined:
		return "", fmt.Errorf("uses %s, which %w", name, errNotSet)
	case other.Source != in && other.Source != nil && other.Source.Hidden != "":
		return "", fmt.Errorf("uses %s, which is not shown: %s", name, other.Source.Hidden)
	}
	value, err := s.value(other, depth+1)
	if err != nil {
		return "", fmt.Errorf("uses %s, which %w", name, err)
	}
	if !s.spend(len(value) / bytesPerCost) { // Each use of a variable copies its text.
		return "", errExpensive
	}
	return value, nil
}

// magic returns the value of a variable that Ansible defines, or "".
func (s *settings) magic(name string) string {
	switch {
	case name == "inventory_hostname":
		return s.name
	case name == "inventory_hostname_short":
		short, _, _ := strings.Cut(s.name, ".")
		return short
	case name == "inventory_dir" && s.base != "":
		return filepath.Dir(absolute(s.at.Source.Name))
	case name == "playbook_dir":
		return s.project.dir
	}
	return ""
}
