package language

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"certbook/schema"
	"certbook/schema/display"

	"gopkg.in/yaml.v3"
)

// piece is a part of a text with ${...}: literal text or an expression.
type piece struct {
	literal string
	code    string // the expression between the braces
	at      int    // offset of code in the text, in bytes
	isCode  bool
}

// Split splits a text at its ${...}. $${ stands for a literal ${. open is the offset of
// a ${ that is not closed, or -1.
func Split(text string) (pieces []piece, open int) {
	var literal strings.Builder
	flush := func() {
		if literal.Len() > 0 {
			pieces = append(pieces, piece{literal: literal.String()})
			literal.Reset()
		}
	}
	for i := 0; i < len(text); {
		switch {
		case strings.HasPrefix(text[i:], "$${"):
			literal.WriteString("${")
			i += 3
		case strings.HasPrefix(text[i:], "${"):
			n := closing(text[i+2:])
			if n < 0 {
				return nil, i
			}
			flush()
			pieces = append(pieces, piece{code: text[i+2 : i+2+n], at: i + 2, isCode: true})
			i += 2 + n + 1
		default:
			literal.WriteByte(text[i])
			i++
		}
	}
	flush()
	return pieces, -1
}

// Content returns the code of an expression, or else the literal text.
func (p piece) Content() (text string, isCode bool) { return p.literal + p.code, p.isCode }

// closing returns the index of the brace that closes an expression, which may contain
// braces and quoted strings; -1 if there is none.
func closing(s string) int {
	depth := 0
	var quote byte
	for i := 0; i < len(s); i++ {
		c := s[i]
		switch {
		case quote != 0 && c == '\\' && quote != '`':
			i++
		case quote != 0:
			if c == quote {
				quote = 0
			}
		case c == '\'' || c == '"' || c == '`':
			quote = c
		case c == '{':
			depth++
		case c == '}':
			if depth == 0 {
				return i
			}
			depth--
		}
	}
	return -1
}

// hasCode reports whether a node or one below it contains ${...}.
func hasCode(n *yaml.Node) bool {
	if n.Kind == yaml.ScalarNode {
		return strings.Contains(n.Value, "${")
	}
	return slices.ContainsFunc(n.Content, hasCode)
}

// evaluator returns the value of one ${...}. If ok is false, the whole scalar is left
// for later.
type evaluator func(code string, at Places) (value any, ok bool)

// Interpolate returns a copy of v in which every scalar with ${...} is replaced by its
// value. A scalar that consists of one ${...} keeps the type of the value. Scalars that
// eval cannot evaluate yet are passed to later, which returns the node to use instead.
// Errors are added to d.
func Interpolate(v schema.Value, eval evaluator, later func(schema.Value) *yaml.Node, d *schema.Diagnostics) schema.Value {
	if !hasCode(v.Node) {
		return v
	}
	out := *v.Node
	if v.Node.Kind != yaml.ScalarNode {
		out.Content = make([]*yaml.Node, len(v.Node.Content))
		for i, c := range v.Node.Content {
			out.Content[i] = Interpolate(schema.Value{Node: c, Source: v.Source}, eval, later, d).Node
		}
		return schema.Value{Node: &out, Source: v.Source}
	}
	pieces, open := Split(v.Node.Value)
	if open >= 0 {
		d.Add(v.At(open), "${ without a closing }")
		return schema.Value{Node: later(v), Source: v.Source}
	}
	written := func(p piece) Places { return func(n int) schema.Pos { return v.At(p.at + n) } }
	if len(pieces) == 1 && pieces[0].isCode {
		errorsBefore := d.Len()
		value, ok := eval(pieces[0].code, written(pieces[0]))
		hintAtShell(pieces[0].code, d, errorsBefore)
		if !ok {
			return schema.Value{Node: later(v), Source: v.Source}
		}
		if err := checkSize(value); err != nil {
			d.Add(v.At(pieces[0].at), "%q %v", pieces[0].code, err)
			return schema.Value{Node: later(v), Source: v.Source}
		}
		return schema.Value{Node: toNode(value, v.Node), Source: v.Source}
	}
	var b strings.Builder
	known := true
	for _, p := range pieces {
		if !p.isCode {
			b.WriteString(p.literal)
			continue
		}
		errorsBefore := d.Len()
		value, ok := eval(p.code, written(p))
		text, err := scalarText(value)
		if ok && err != nil {
			d.Add(v.At(p.at), "%q %v", p.code, err)
		}
		hintAtShell(p.code, d, errorsBefore)
		if !ok || err != nil {
			known = false // The other expressions are still checked.
			continue
		}
		if b.Len()+len(text) > maxSize {
			d.Add(v.At(p.at), "%q makes the text longer than %d bytes", p.code, maxSize)
			return schema.Value{Node: later(v), Source: v.Source}
		}
		b.WriteString(text)
	}
	if !known {
		return schema.Value{Node: later(v), Source: v.Source}
	}
	out.Value, out.Tag = b.String(), "!!str"
	return schema.Value{Node: &out, Source: v.Source}
}

// scalarText returns the form of a value within a text.
func scalarText(v any) (string, error) {
	switch v := v.(type) {
	case string:
		return v, nil
	case bool, int, int64, uint64:
		return fmt.Sprint(v), nil
	case float64:
		return schema.FloatText(v), nil
	case nil:
		return "", fmt.Errorf("has no value")
	}
	return "", display.Errorf("is a list or mapping, which cannot be part of a text; use join or toJSON")
}

// toNode returns a value as a YAML node with the position of near.
func toNode(v any, near *yaml.Node) *yaml.Node {
	n := &yaml.Node{Line: near.Line, Column: near.Column}
	switch v := v.(type) {
	case map[string]any:
		n.Kind, n.Tag = yaml.MappingNode, "!!map"
		for _, key := range slices.Sorted(maps.Keys(v)) {
			n.Content = append(n.Content, toNode(key, near), toNode(v[key], near))
		}
	default:
		list := reflect.ValueOf(v)
		if list.Kind() == reflect.Map { // fromPairs and groupBy return maps of other types.
			byName := make(map[string]any, list.Len())
			for key, item := range list.Seq2() {
				byName[fmt.Sprint(key)] = item.Interface()
			}
			return toNode(byName, near)
		}
		if list.Kind() != reflect.Slice {
			n.Kind = yaml.ScalarNode
			n.Tag, n.Value = scalarNode(v)
			break
		}
		n.Kind, n.Tag = yaml.SequenceNode, "!!seq"
		for i := range list.Len() { // also a []string, which split returns
			n.Content = append(n.Content, toNode(list.Index(i).Interface(), near))
		}
	}
	return n
}

func scalarNode(v any) (tag, value string) {
	switch v := v.(type) {
	case nil:
		return "!!null", "null"
	case bool:
		return "!!bool", strconv.FormatBool(v)
	case int:
		return "!!int", strconv.Itoa(v)
	case int64:
		return "!!int", strconv.FormatInt(v, 10)
	case float64:
		return "!!float", schema.FloatText(v)
	}
	return "!!str", fmt.Sprint(v)
}
