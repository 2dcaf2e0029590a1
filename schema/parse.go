package schema

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"regexp"
	"sort"
	"strings"
	"unicode/utf8"

	"gopkg.in/yaml.v3"
)

const (
	maxDepth  = 64      // maximum nesting of values in a document
	MaxValues = 250_000 // maximum number of values in a document; parsing more takes many seconds

	maxStepValues = 10_000 // maximum in a document with steps, which are checked with each other for every host
)

// Value is a YAML node with its source: an argument, the value of a variable, or any
// part of a document that is decoded later.
type Value struct {
	Node   *yaml.Node
	Source *Source
}

// Pos returns the position of the value.
func (v Value) Pos() Pos {
	if v.Node == nil {
		return Pos{Source: v.Source, Line: 1, Column: 1}
	}
	return Pos{Source: v.Source, Line: v.Node.Line, Column: v.Node.Column}
}

// String returns the value as YAML in one line.
func (v Value) String() string {
	text, err := json.Marshal(v.Plain())
	if v.Node.Kind == yaml.ScalarNode || err != nil {
		return v.Node.Value
	}
	return string(text)
}

// Secret reports whether the value is from a secret document.
func (v Value) Secret() bool { return v.Source != nil && v.Source.Secret }

// IsNull reports whether the value is missing or null.
func (v Value) IsNull() bool {
	return v.Node == nil || v.Node.Kind == yaml.ScalarNode && v.Node.Tag == "!!null"
}

// lookup returns the value at a path of keys.
func (v Value) lookup(path ...string) (Value, bool) {
	_, found, ok := v.walk(path)
	return found, ok
}

// keyPos returns the position of the last key of a path, or of the last one that
// exists.
func (v Value) keyPos(path ...string) Pos {
	key, _, _ := v.walk(path)
	return key.Pos()
}

// index returns the entries of the mapping at a key, for those who look up many of them.
func (v Value) index(key string) map[string]entry {
	all := map[string]entry{}
	if v, ok := v.lookup(key); ok {
		entries, _ := new(Decoder).entries(v)
		for _, e := range entries {
			all[e.key.Node.Value] = e
		}
	}
	return all
}

func (v Value) walk(path []string) (key, value Value, ok bool) {
	key, value = v, v
	for _, name := range path {
		n := value.Node
		at := -1
		if n != nil && n.Kind == yaml.MappingNode { // nil if the document was not parsed
			for i := 0; i+1 < len(n.Content) && at < 0; i += 2 {
				if n.Content[i].Value == name {
					at = i
				}
			}
		}
		if at < 0 {
			return key, value, false
		}
		key = Value{Node: n.Content[at], Source: v.Source}
		value = Value{Node: n.Content[at+1], Source: v.Source}
	}
	return key, value, true
}

// Parse parses src as exactly one YAML document that is a mapping. It rejects anchors,
// aliases and merge keys: variables serve the same purpose, and a document cannot
// expand to more than it contains. Errors are added to d; ok is then false.
func Parse(src *Source, d *Diagnostics) (Value, bool) {
	start := Pos{Source: src, Line: 1, Column: 1}
	docs, ok := Documents(src, 2, d)
	if !ok {
		return Value{}, false
	}
	if len(docs) > 1 {
		d.Add(docs[1].Pos(), "a second document begins here; write only one document per file")
		return Value{}, false
	}
	if len(docs) == 0 || len(docs[0].Node.Content) == 0 {
		d.Add(start, "the document is empty")
		return Value{}, false
	}
	top := Value{Node: docs[0].Node.Content[0], Source: src}
	if !checkPlain(top, 0, d) {
		return Value{}, false
	}
	if top.Node.Kind != yaml.MappingNode {
		if top.IsNull() {
			d.Add(start, "the document is empty")
		} else {
			d.Add(top.Pos(), "the document is %s; %s", kindName(top.Node), wantMapping)
		}
		return Value{}, false
	}
	return top, true
}

const wantMapping = `want a mapping that begins with "version: 1"`

// parseSteps is Parse for documents with steps.
func parseSteps(src *Source, d *Diagnostics) (Value, bool) {
	if src.decode(); len(src.Data) <= MaxDocument && countValues(src.Data) > maxStepValues {
		d.Add(Pos{Source: src, Line: 1, Column: 1}, "the document has more than %d values, the limit for playbooks and overlays", maxStepValues)
		return Value{}, false
	}
	return Parse(src, d)
}

// Documents parses the first YAML documents in src, at most the given number, and keeps
// anchors, aliases and tags. Each Value is a yaml.DocumentNode. Errors are added to d;
// ok is then false.
func Documents(src *Source, limit int, d *Diagnostics) ([]Value, bool) {
	if !checkEncoding(src, d) {
		return nil, false
	}
	dec := yaml.NewDecoder(bytes.NewReader(src.Data))
	var list []Value
	pasted := bytes.ContainsFunc(src.Data, isFalseSpace)
	for len(list) < limit {
		var doc yaml.Node
		if err := dec.Decode(&doc); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			syntaxError(src, err, d)
			return nil, false
		}
		if pasted && !mendSpaces(Value{Node: &doc, Source: src}, nil, d) {
			return nil, false
		}
		list = append(list, Value{Node: &doc, Source: src})
	}
	return list, true
}

// checkEncoding decodes the data of src, and rejects it if it is not text.
func checkEncoding(src *Source, d *Diagnostics) bool {
	src.decode()
	data := src.Data
	start := Pos{Source: src, Line: 1, Column: 1}
	switch {
	case len(data) == 0:
		d.Add(start, "the file is empty")
	case len(data) > MaxDocument:
		d.Add(start, "the document has %d bytes; the limit is %d", len(data), MaxDocument)
	case countValues(data) > MaxValues:
		d.Add(start, "the document has more than %d values", MaxValues)
	case utf16Of(data) != nil:
		d.Add(start, "the file begins as UTF-16, but is cut off or continues in another encoding; save it as UTF-8")
	case bytes.IndexByte(data, '\r') >= 0:
		d.Add(src.pos(bytes.IndexByte(data, '\r')), "there is a carriage return inside this line; delete it")
	case !utf8.Valid(data):
		for i := 0; i < len(data); {
			r, n := utf8.DecodeRune(data[i:])
			if r == utf8.RuneError && n == 1 {
				d.Add(src.pos(i), "the file is not UTF-8 from here on")
				break
			}
			i += n
		}
	case bytes.IndexByte(data, 0) >= 0:
		d.Add(src.pos(bytes.IndexByte(data, 0)), "the file contains a NUL byte; it is not text")
	default:
		for _, c := range []string{"\u0085", "\u2028", "\u2029"} { // a line break in YAML 1.1, but not in editors
			if i := bytes.Index(data, []byte(c)); i >= 0 {
				d.Add(src.pos(i), "the line separator %U is not supported; delete it or use a newline", []rune(c)[0])
				return false
			}
		}
		return true
	}
	return false
}

// countValues returns a lower bound for the number of values in a document, before it
// is parsed.
func countValues(data []byte) int {
	count := func(mark string) int { return bytes.Count(data, []byte(mark)) }
	return max(count("\n"), count(",")) + count("[") + count("{")
}

var yamlLine = regexp.MustCompile(`^yaml: (?:line \d+: )*`)

// syntaxError reports an error of yaml.v3 at the position where it occurs. The line in
// its message is often the one before. The position is therefore the end of the
// shortest prefix of the document that produces the same message.
func syntaxError(src *Source, err error, d *Diagnostics) {
	if blameSpaces(src, d) {
		return
	}
	message := err.Error()
	n := sort.Search(len(src.Data), func(n int) bool {
		failed := readAll(src.Data[:n])
		return failed != nil && failed.Error() == message
	})
	read := bytes.TrimRight(src.Data[:n], "\n")
	p := Pos{Source: src, Line: 1 + bytes.Count(read, []byte("\n"))}
	line := read[bytes.LastIndexByte(read, '\n')+1:]
	p.Column = max(utf8.RuneCount(line), 1)
	text := src.Line(p.Line)
	indent := text[:len(text)-len(strings.TrimLeft(text, " \t"))]
	if tab := strings.IndexByte(indent, '\t'); tab >= 0 {
		p.Column = tab + 1
		d.Add(p, "this line is indented with a tab; use spaces")
		return
	}
	if strings.HasPrefix(text, "```") {
		d.Add(p, "this line is from Markdown; delete it")
		return
	}
	if src.Secret {
		d.Add(p, "not valid YAML from here on; put text with special characters in single quotes, and double any single quote in it")
		return
	}
	if strings.Contains(message, "escape") || strings.Contains(message, "hexdecimal") {
		d.Add(p, "in double quotes, a backslash begins an escape such as \\n; %s", backslashes)
		return
	}
	d.Add(p, "not valid YAML: %s", strings.TrimPrefix(message, yamlLine.FindString(message)))
}

// readAll returns the first syntax error of all documents in data.
func readAll(data []byte) error {
	dec := yaml.NewDecoder(bytes.NewReader(data))
	for {
		var doc yaml.Node
		if err := dec.Decode(&doc); err != nil {
			if errors.Is(err, io.EOF) {
				return nil
			}
			return err
		}
	}
}

// checkPlain reports anchors, aliases, merge keys, custom tags and excessive nesting.
func checkPlain(v Value, depth int, d *Diagnostics) bool {
	n := v.Node
	if depth > maxDepth {
		d.Add(v.Pos(), "values are nested more than %d deep", maxDepth)
		return false
	}
	before := d.Len()
	switch {
	case n.Kind == yaml.AliasNode:
		d.Add(v.Pos(), "aliases (*%s) are not supported; use a variable", v.Source.shown(n.Value))
	case n.Anchor != "":
		d.Add(v.Pos(), "anchors (&%s) are not supported; use a variable", v.Source.shown(n.Anchor))
	case n.Style&yaml.TaggedStyle != 0 && (n.Tag != "!!str" || n.Kind != yaml.ScalarNode):
		d.Add(v.Pos(), "the tag %s is not supported", v.Source.shown(n.Tag))
	}
	for i, c := range n.Content {
		child := Value{Node: c, Source: v.Source}
		if n.Kind == yaml.MappingNode && i%2 == 0 && c.Tag == "!!merge" {
			d.Add(child.Pos(), "merge keys (<<) are not supported; use a variable or an overlay")
			continue
		}
		checkPlain(child, depth+1, d)
	}
	return d.Len() == before
}

// kindName returns the kind of a node for messages.
func kindName(n *yaml.Node) string {
	switch n.Kind {
	case yaml.MappingNode:
		return "a mapping"
	case yaml.SequenceNode:
		return "a list"
	case yaml.ScalarNode:
		switch n.Tag {
		case "!!null":
			return "empty"
		case "!!bool":
			return "a boolean"
		case "!!int", "!!float":
			return "a number"
		case "!!timestamp":
			return "a date"
		}
		return "text"
	}
	return "not a value"
}
