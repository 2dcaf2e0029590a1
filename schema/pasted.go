package schema

import (
	"bytes"
	"strings"
	"unicode"

	"certbook/schema/lazy"

	"gopkg.in/yaml.v3"
)

// isFalseSpace reports whether a character looks like a space, or like nothing, but is a letter
// for YAML. Text that was copied from a web page or a chat has them.
func isFalseSpace(r rune) bool {
	return r > unicode.MaxASCII && (unicode.Is(unicode.Zs, r) || r == '\u200b' || r == '\ufeff')
}

const falseSpace = `[\x{a0}\x{1680}\x{2000}-\x{200b}\x{202f}\x{205f}\x{3000}\x{feff}]`

// falseLayout matches a false space where YAML needs a real one: in the indentation, or after the
// dash of a list or the colon of a key.
var falseLayout = lazy.Regexp(`(?m)^ *(?:- +)*(?:-|[\w.-]+:)?` + falseSpace)

// mendSpaces removes false spaces around values without quotes. It reports the first one that
// has changed the structure of the document, and returns false then. key is that of v, or nil.
func mendSpaces(v Value, key *yaml.Node, d *Diagnostics) bool {
	n := v.Node
	if n.Kind == yaml.ScalarNode && n.Style == 0 {
		if (key == nil || key.Line != n.Line) && falseLayout().MatchString(n.Value) {
			addFalseSpace(v.Source, len(v.Source.Data)-len(v.Source.from(n.Line, n.Column)), d)
			return false
		}
		if text := strings.TrimFunc(n.Value, func(r rune) bool { return r == ' ' || isFalseSpace(r) }); text != n.Value && !v.Secret() {
			n.Value, n.Tag = text, ""
			n.Tag = n.ShortTag()
		}
	}
	for i, c := range n.Content {
		if key = nil; n.Kind == yaml.MappingNode && i%2 == 1 {
			key = n.Content[i-1]
		}
		if !mendSpaces(Value{Node: c, Source: v.Source}, key, d) {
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
