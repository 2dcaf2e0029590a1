package schema

import (
	"encoding/json"
	"iter"

	"gopkg.in/yaml.v3"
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
	if v.Node == nil {
		return true
	}
	return v.Node.Kind == yaml.ScalarNode && v.Node.Tag == "!!null"
}

// isScalar reports whether the value is a scalar other than null, such as a text or a number.
func (v Value) isScalar() bool { return v.Node.Kind == yaml.ScalarNode && !v.IsNull() }

// isKey reports whether child i of a node is a key. The children of a mapping are its keys and values in turn.
func isKey(n *yaml.Node, i int) bool { return n.Kind == yaml.MappingNode && i%2 == 0 }

// pairs returns the keys of a mapping with their values, in the order of the document. Other values have none.
func (v Value) pairs() iter.Seq2[Value, Value] {
	return func(yield func(key, value Value) bool) {
		if v.Node == nil || v.Node.Kind != yaml.MappingNode {
			return
		}
		children := v.Node.Content
		for i := 0; i+1 < len(children); i += 2 {
			if !yield(Value{Node: children[i], Source: v.Source}, Value{Node: children[i+1], Source: v.Source}) {
				return
			}
		}
	}
}

// entry returns the first entry of a mapping that has the given key.
func (v Value) entry(name string) (_ entry, found bool) {
	for key, value := range v.pairs() {
		if key.Node.Value == name {
			return entry{key, value}, true
		}
	}
	return entry{}, false
}

// has reports whether the value is a mapping with the given key.
func (v Value) has(key string) bool {
	_, found := v.entry(key)
	return found
}

// countKeys returns how many of the given keys a mapping has.
func (v Value) countKeys(keys ...string) int {
	n := 0
	for _, key := range keys {
		if v.has(key) {
			n++
		}
	}
	return n
}

// follow returns the entry at a path of keys. If a key is missing, the result is the last entry that exists.
func (v Value) follow(path []string) (last entry, found bool) {
	last = entry{key: v, value: v}
	for _, name := range path {
		next, found := last.value.entry(name)
		if !found {
			return last, false
		}
		last = next
	}
	return last, true
}

// lookup returns the value at a path of keys.
func (v Value) lookup(path ...string) (_ Value, found bool) {
	last, found := v.follow(path)
	return last.value, found
}

// keyPos returns the position of the last key of a path, or of the last one that exists.
func (v Value) keyPos(path ...string) Pos {
	last, _ := v.follow(path)
	return last.key.Pos()
}

// entriesByKey returns the entries of the mapping at a key, for callers that look up many of them.
func (v Value) entriesByKey(key string) map[string]entry {
	all := map[string]entry{}
	if mapping, found := v.lookup(key); found {
		entries, _ := new(Decoder).entries(mapping)
		for _, e := range entries {
			all[e.key.Node.Value] = e
		}
	}
	return all
}

// itemWith returns the first item that has a key, in the list at another key.
func (v Value) itemWith(list, key string) (_ Value, found bool) {
	items, found := v.lookup(list)
	if !found {
		return Value{}, false
	}
	for _, item := range items.Items() {
		if item.has(key) {
			return item, true
		}
	}
	return Value{}, false
}

func (v Value) hasItemWith(list, key string) bool {
	_, found := v.itemWith(list, key)
	return found
}
