package schema

import (
	"bytes"
	"strings"
	"unicode"

	"certbook/schema/lazy"

	"gopkg.in/yaml.v3"
)

// isFalseSpace reports whether a character looks like a space, or like nothing, but is a letter
// for YAML. Text that was copied from a web page or a chat has such false spaces.
func isFalseSpace(r rune) bool {
	if r <= unicode.MaxASCII {
		return false
	}
	isInvisible := r == '\u200b' || r == '\ufeff'
	return isInvisible || unicode.Is(unicode.Zs, r)
}

// falseSpace is isFalseSpace as a regular expression.
const falseSpace = `[\x{a0}\x{1680}\x{2000}-\x{200b}\x{202f}\x{205f}\x{3000}\x{feff}]`

// falseLayout matches a false space where YAML needs a real one: in the indentation, or after the
// dash of a list or the colon of a key.
var falseLayout = lazy.Regexp(`(?m)^ *(?:- +)*(?:-|[\w.-]+:)?` + falseSpace)

// mendSpaces removes false spaces around values without quotes. If a false space has changed the structure of
// the document, mendSpaces reports it and returns false. key is the key of v, or nil.
func mendSpaces(v Value, key *yaml.Node, d *Diagnostics) bool {
	n := v.Node
	if n.Kind == yaml.ScalarNode && n.Style == 0 {
		followsKey := key != nil && key.Line == n.Line
		if !followsKey && falseLayout().MatchString(n.Value) {
			offset := len(v.Source.Data) - len(v.Source.from(n.Line, n.Column))
			addFalseSpace(v.Source, offset, d)
			return false
		}
		trimmed := strings.TrimFunc(n.Value, func(r rune) bool { return r == ' ' || isFalseSpace(r) })
		if trimmed != n.Value && !v.Secret() {
			n.Value, n.Tag = trimmed, ""
			n.Tag = n.ShortTag() // Without the spaces, the text may be a number or a boolean.
		}
	}
	for i, child := range n.Content {
		var childKey *yaml.Node
		if n.Kind == yaml.MappingNode && !isKey(n, i) {
			childKey = n.Content[i-1]
		}
		if !mendSpaces(Value{Node: child, Source: v.Source}, childKey, d) {
			return false
		}
	}
	return true
}

// blameSpaces reports a false space if the document would be valid YAML with real ones.
func blameSpaces(src *Source, d *Diagnostics) bool {
	mended := bytes.Map(func(r rune) rune {
		if isFalseSpace(r) {
			return ' '
		}
		return r
	}, src.Data)
	if len(mended) == len(src.Data) || readAll(mended) != nil {
		return false
	}
	from := 0
	if at := falseLayout().FindIndex(src.Data); at != nil {
		from = at[0]
	}
	addFalseSpace(src, from, d)
	return true
}

// addFalseSpace reports the first false space from a byte of the text on.
func addFalseSpace(src *Source, from int, d *Diagnostics) {
	at := from + max(bytes.IndexFunc(src.Data[from:], isFalseSpace), 0)
	d.Add(src.pos(at), "this is a no-break space or another character that only looks like a space, as in text from a web page; replace all of them with spaces")
}

// backslashes explains what has happened to a path of Windows.
const backslashes = `backslashes need single quotes, as in 'C:\Users'`
