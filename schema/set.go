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
// it. It returns all errors together.
func ParseSet(flags []string) (map[string]Value, error) {
	var d Decoder
	set := map[string]Value{}
	for _, f := range flags {
		name, text, ok := strings.Cut(f, "=")
		if !ok || name == "" {
			return nil, fmt.Errorf("--set %s: want NAME=VALUE", f)
		}
		set[name] = flagValue(&Source{Name: "--set " + name, Data: []byte(text), Flag: true})
		d.keys(set[name])
	}
	return set, d.Err()
}

func flagValue(src *Source) Value {
	var doc, more yaml.Node
	read := yaml.NewDecoder(bytes.NewReader(src.Data))
	if read.Decode(&doc) == nil && len(doc.Content) == 1 && errors.Is(read.Decode(&more), io.EOF) {
		v := Value{Node: doc.Content[0], Source: src}
		quoted := v.Node.Style&(yaml.FlowStyle|yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle) != 0
		comment := v.Node.HeadComment + v.Node.LineComment + v.Node.FootComment + doc.HeadComment + doc.FootComment
		if v.Node.Value == string(src.Data) || quoted && comment == "" && checkPlain(v, 0, &Diagnostics{}) {
			return v
		}
	}
	return Value{Node: &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: string(src.Data), Line: 1, Column: 1}, Source: src}
}

// ParseVars parses a file of --vars: a mapping of names to values, and nothing else. It returns all
// errors together.
func ParseVars(src *Source) (map[string]Value, error) {
	var d Decoder
	top, ok := Parse(src, &d.Diagnostics)
	if !ok {
		d.Each(func(m *Diagnostic) {
			m.Message = strings.Replace(m.Message, wantMapping, "want NAME: VALUE on each line", 1)
		})
		return nil, d.Err()
	}
	if _, isDocument := top.lookup("vars"); isDocument {
		d.Add(top.keyPos("vars"), "want only NAME: VALUE on each line; if this is an overlay, use it with -f")
		return nil, d.Err()
	}
	var vars map[string]Value
	d.Decode(top, &vars)
	d.checkVars(top)
	return vars, d.Err()
}
