package schema

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"gopkg.in/yaml.v3"
)

// ParseSet parses the values of --set flags, each NAME=VALUE. A value in quotes, [] or
// {} is parsed as YAML. Any other value is taken literally, so that no character ends
// it. All errors are returned together.
func ParseSet(flags []string) (map[string]Value, error) {
	var d Decoder
	set := map[string]Value{}
	for _, f := range flags {
		name, text, ok := strings.Cut(f, "=")
		if !ok || name == "" {
			return nil, fmt.Errorf("--set %s: want NAME=VALUE", f)
		}
		set[name] = flagValue(&Source{Name: "--set " + name, Data: []byte(text), Flag: true})
		d.checkKeys(set[name])
	}
	return set, d.Err()
}

// flagValue returns the value of one --set flag: what YAML reads if that loses nothing, and otherwise the text itself.
func flagValue(src *Source) Value {
	if v, ok := flagAsYAML(src); ok {
		findSlips(v, true)
		return v
	}
	return Value{Node: &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: string(src.Data), Line: 1, Column: 1}, Source: src}
}

// flagAsYAML parses the value of a flag. ok is false if YAML would drop or reinterpret a part of it.
func flagAsYAML(src *Source) (v Value, ok bool) {
	var doc, secondDoc yaml.Node
	decoder := yaml.NewDecoder(bytes.NewReader(src.Data))
	if decoder.Decode(&doc) != nil || len(doc.Content) != 1 {
		return Value{}, false
	}
	if !errors.Is(decoder.Decode(&secondDoc), io.EOF) {
		return Value{}, false
	}
	v = Value{Node: doc.Content[0], Source: src}
	if v.Node.Value == string(src.Data) { // The whole text is one scalar, such as 5 or true.
		return v, true
	}
	inQuotesOrBrackets := v.Node.Style&(anyQuotes|yaml.FlowStyle) != 0
	comments := v.Node.HeadComment + v.Node.LineComment + v.Node.FootComment + doc.HeadComment + doc.FootComment
	return v, inQuotesOrBrackets && comments == "" && checkPlain(v, 0, &Diagnostics{})
}

// ParseVars parses a file of --vars: a mapping of names to values, and nothing else. All errors are
// returned together.
func ParseVars(src *Source) (map[string]Value, error) {
	var d Decoder
	top, ok := parseMapping(src, &d.Diagnostics, "NAME: VALUE on each line")
	if !ok {
		return nil, d.Err()
	}
	if top.has("vars") {
		d.Add(top.keyPos("vars"), "want only NAME: VALUE on each line; if this is an overlay, use it with -f")
		return nil, d.Err()
	}
	findSlips(top, true)
	var vars map[string]Value
	d.Decode(top, &vars)
	d.checkVars(top)
	return vars, d.Err()
}
