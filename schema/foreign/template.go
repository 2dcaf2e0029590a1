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

var (
	errTemplate  = errors.New("is a template that Certbook does not support")
	errExpensive = errors.New("is too expensive to evaluate")
	errNotSet    = errors.New("is not set")
)

// The part of Jinja that is understood: a term, followed by any number of defaults.
const jinjaTerm = `(lookup\(\s*['"](?:ansible\.builtin\.)?env['"]\s*,\s*['"](?:HOME|USER)['"]\s*\)|\w+|'[^'\\]*'|"[^"\\]*")`

var (
	placeholder  = lazy.Regexp(`\{\{.*?\}\}`)
	firstTerm    = lazy.Regexp(`^\s*` + jinjaTerm + `\s*`)
	defaultValue = lazy.Regexp(`^\|\s*(?:default|d)\(\s*` + jinjaTerm + `?\s*(,\s*[Tt]rue\s*)?\)\s*`)
)

// value returns the text of a variable, with its templates evaluated.
func (s *settings) value(v schema.Value, depth int) (string, error) {
	n := v.Node
	if !s.spend(1 + len(n.Value)/100 + len(n.Content)/4) {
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
	case depth > 20:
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
	m := firstTerm().FindStringSubmatch(rest)
	if m == nil {
		return "", errTemplate
	}
	value, err := s.term(m[1], in, depth)
	for rest = rest[len(m[0]):]; rest != ""; rest = rest[len(m[0]):] {
		if m = defaultValue().FindStringSubmatch(rest); m == nil {
			return "", errTemplate
		}
		if errors.Is(err, errNotSet) || err == nil && m[2] != "" && slices.Contains([]string{"", "0", "False"}, value) {
			value, err = s.term(m[1], in, depth)
		}
	}
	return value, err
}

// term evaluates a literal or a variable. Of the environment it reads only HOME and USER: the rest
// may be secret from whoever writes the inventory.
func (s *settings) term(name string, in *schema.Source, depth int) (string, error) {
	other, defined := s.vars[name]
	if !defined {
		other, defined = s.inherited[name]
	}
	switch known := s.magic(name); {
	case !s.spend(10):
		return "", errExpensive
	case name == "" || name == "omit":
		return "", nil
	case name[0] == '\'' || name[0] == '"':
		return name[1 : len(name)-1], nil
	case name[0] <= '9' || strings.EqualFold(name, "true") || strings.EqualFold(name, "false"):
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
	if !s.spend(len(value) / 100) {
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
