package schema

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"
)

// Decoder fills Go values from YAML nodes, and records every error instead of stopping at the first.
type Decoder struct {
	Diagnostics

	// Deferred reports whether a node stands for a value that is only known at run
	// time, and returns its future type. The node is checked against the type of its
	// target, which remains unset. Deferred may be nil.
	Deferred func(*yaml.Node) (reflect.Type, bool)

	included includedSize // the total of all included files
}

// unmarshaler is a type that decodes itself from a node.
type unmarshaler interface {
	unmarshal(d *Decoder, v Value)
}

// Text is a string with its position.
type Text struct {
	Value string
	Pos   Pos

	written Value        // the node from which the text was decoded
	parts   [2]*textPart // the two conditions that And has joined, if the text is its result
	dir     string       // what Path is relative to, if that is not the directory of the document
}

// FileIn returns a text that names a file relative to a directory, whatever document it stands in.
func FileIn(dir, path string, at Pos) Text {
	return Text{Value: path, Pos: at, dir: filepath.Clean(dir)}
}

// String returns the text.
func (t Text) String() string { return t.Value }

// Path returns the file that the text names, relative to the directory of its document.
func (t Text) Path() string {
	if filepath.IsAbs(t.Value) || t.Pos.Source == nil {
		return t.Value
	}
	return filepath.Join(cmp.Or(t.dir, filepath.Dir(t.Pos.Source.Name)), t.Value)
}

// At returns the position of byte n of the text in its document.
func (t Text) At(n int) Pos {
	if second := t.parts[1]; second != nil && n >= second.offset {
		return second.at(n)
	}
	if first := t.parts[0]; first != nil {
		return first.at(n)
	}
	if t.written.Node == nil {
		return t.Pos
	}
	return t.written.At(n)
}

func (t *Text) unmarshal(d *Decoder, v Value) {
	t.Pos, t.written = v.TextPos(), v
	if !v.isScalar() {
		d.Add(v.Pos(), "want text, not %s", kindName(v.Node))
		return
	}
	t.Value = v.Node.Value
}

func (o *Duration) unmarshal(d *Decoder, v Value) {
	if !v.isScalar() {
		d.Add(v.Pos(), "want a duration, not %s", kindName(v.Node))
		return
	}
	parsed, err := ParseDuration(v.Node.Value)
	if err != nil && v.Secret() {
		err = errors.New("not a duration")
	}
	if err != nil {
		d.Add(v.Pos(), "%v", err)
		return
	}
	*o = parsed
}

func (o *Value) unmarshal(d *Decoder, v Value) {
	*o = v
	d.checkKeys(v)
}

// checkKeys reports duplicate and invalid keys in a value that is decoded later.
func (d *Decoder) checkKeys(v Value) {
	if v.Node.Kind == yaml.MappingNode {
		entries, _ := d.entries(v)
		for _, e := range entries {
			d.checkKeys(e.value)
		}
		return
	}
	for _, c := range v.Node.Content {
		d.checkKeys(Value{Node: c, Source: v.Source})
	}
}

var unmarshalerType = reflect.TypeFor[unmarshaler]()

// Decode decodes v into target, a pointer. Errors are added to the Diagnostics. A target of the type any gets
// the value as JSON would have it.
func (d *Decoder) Decode(v Value, target any) {
	d.decodeValue(v, reflect.ValueOf(target).Elem())
}

// Arguments decodes args into the struct that target points to. The arguments may come
// from different documents. Missing arguments are reported at the position at. Every
// message begins with the argument's name.
func (d *Decoder) Arguments(args map[string]Value, at Pos, target any) {
	object := reflect.ValueOf(target).Elem()
	fields := Fields(object.Type())
	for _, f := range fields {
		if v, given := args[f.Name]; given {
			d.decodeArgument(v, f, object.FieldByIndex(f.index))
		} else if f.Required {
			d.Add(at, "missing argument %q: %s", f.Name, f.Doc)
		}
	}
	names := fieldNames(fields)
	for _, name := range slices.Sorted(maps.Keys(args)) {
		if !slices.Contains(names, name) {
			d.Add(args[name].Pos(), "unknown argument %q%s", name, cmp.Or(likelySlip(name, args[name], names), suggestOrList(name, names)))
		}
	}
}

// decodeArgument decodes one argument, and puts its name in front of each of its errors.
func (d *Decoder) decodeArgument(v Value, f Field, target reflect.Value) {
	argument := Decoder{Deferred: d.Deferred}
	argument.decodeField(v, f, target)
	for _, diagnostic := range argument.list {
		if !strings.HasPrefix(diagnostic.Message, f.Name+":") {
			diagnostic.Message = f.Name + ": " + diagnostic.Message
		}
	}
	d.Append(&argument.Diagnostics)
}

// decodeValue decodes v into a Go value of any type.
func (d *Decoder) decodeValue(v Value, target reflect.Value) {
	if d.Deferred != nil {
		if actual, ok := d.Deferred(v.Node); ok {
			d.checkDeferred(v, actual, target.Type())
			return
		}
	}
	if target.CanAddr() && target.Addr().Type().Implements(unmarshalerType) {
		target.Addr().Interface().(unmarshaler).unmarshal(d, v)
		return
	}
	switch target.Kind() {
	case reflect.Pointer:
		p := reflect.New(target.Type().Elem())
		d.decodeValue(v, p.Elem())
		target.Set(p)
	case reflect.Struct:
		d.decodeStruct(v, target)
	case reflect.Map:
		d.decodeMap(v, target)
	case reflect.Slice:
		d.decodeList(v, target)
	case reflect.Interface:
		if value := v.convert(jsonScalar); value != nil {
			target.Set(reflect.ValueOf(value))
		}
	default:
		d.decodeScalar(v, target)
	}
}

// decodeScalar decodes a text, a boolean or a number. After an error, the target keeps its value.
func (d *Decoder) decodeScalar(v Value, target reflect.Value) {
	n := v.Node
	want := typeName(target.Type())
	if !v.isScalar() {
		d.Add(v.Pos(), "want %s, not %s", want, kindName(n))
		return
	}
	if target.Kind() == reflect.String {
		target.SetString(n.Value)
		return
	}
	if target.Kind() == reflect.Bool && slices.Contains([]string{"True", "TRUE", "False", "FALSE"}, n.Value) {
		target.SetBool(strings.EqualFold(n.Value, "true")) // A variable has these spellings as texts; see Value.Plain.
		return
	}
	before := target.Interface()
	if err := n.Decode(target.Addr().Interface()); err == nil && !isMisread(n, target) {
		return
	}
	target.Set(reflect.ValueOf(before))
	if expression.MatchString(n.Value) {
		d.Add(v.Pos(), "want %s, not %q; write an expression as ${...}", want, v.Source.shown(n.Value))
		return
	}
	d.Add(v.Pos(), "want %s, not %q", want, v.Source.shown(n.Value))
}

// isMisread reports whether yaml.v3 accepts a scalar for a target, but would give it a meaning that its author
// may not have intended.
func isMisread(n *yaml.Node, target reflect.Value) bool {
	switch {
	case octal.MatchString(n.Value):
		return true
	case target.Kind() == reflect.Bool: // yaml.v3 also takes words such as yes and off.
		return n.Tag != "!!bool"
	case target.CanInt(), target.CanUint(): // yaml.v3 silently drops a fraction.
		return !isWholeNumber(n)
	}
	return false
}

// expression matches what is most likely an expression, which some keys, such as when, take without ${...}.
var expression = regexp.MustCompile(`[=<>(]|\b(steps|vars|hosts?)\.`)

// octal matches numbers that YAML reads as octal, although people mean decimal.
var octal = regexp.MustCompile(`^[-+]?0[0-9_]`)

// decodeList decodes a list, or a single item, into a slice.
func (d *Decoder) decodeList(v Value, target reflect.Value) {
	itemType := target.Type().Elem()
	items, ok := d.listItems(v, itemType)
	if !ok {
		return
	}
	list := reflect.MakeSlice(target.Type(), len(items), len(items))
	for i, item := range items {
		before := d.Len()
		d.decodeValue(item, list.Index(i))
		failed := d.Len() > before
		if failed && item.Node.Kind == yaml.ScalarNode && isMapping(itemType) {
			d.list[before].Hint = keysHint(itemType)
		}
	}
	target.Set(list)
}

// keysHint names the keys of a struct for somebody who has written a text in its place. Other types have no hint.
func keysHint(t reflect.Type) string {
	if t.Kind() != reflect.Struct {
		return ""
	}
	return "the keys of an item are " + strings.Join(fieldNames(Fields(t)), ", ")
}

// decodeMap decodes a mapping with arbitrary keys into a map.
func (d *Decoder) decodeMap(v Value, target reflect.Value) {
	entries, ok := d.entries(v)
	if !ok {
		return
	}
	out := reflect.MakeMapWithSize(target.Type(), len(entries))
	for _, e := range entries {
		item := reflect.New(target.Type().Elem()).Elem()
		d.decodeValue(e.value, item)
		out.SetMapIndex(reflect.ValueOf(e.key.Node.Value).Convert(target.Type().Key()), item)
	}
	target.Set(out)
}

// decodeStruct decodes a mapping into the fields of a struct. Fields without a key get their defaults.
func (d *Decoder) decodeStruct(v Value, target reflect.Value) {
	fields := Fields(target.Type())
	if v.IsNull() && !anyRequired(fields) { // "m1:" with nothing after it is an empty mapping.
		v.Node = &yaml.Node{Kind: yaml.MappingNode, Line: v.Node.Line, Column: v.Node.Column}
	}
	entries, ok := d.entries(v)
	if !ok {
		return
	}
	names := fieldNames(fields)
	given := map[string]bool{}
	for _, e := range entries {
		name := e.key.Node.Value
		given[name] = true
		i := slices.Index(names, name)
		if i < 0 {
			hint := unknownKeyHint(name, fields)
			if v.Node.Style&yaml.FlowStyle != 0 {
				hint = cmp.Or(likelySlip(name, e.value, names), hint)
			}
			d.Add(e.key.Pos(), "unknown key %q%s", v.Source.shown(name), hint).Minor = true
			continue
		}
		d.decodeField(e.value, fields[i], target.FieldByIndex(fields[i].index))
		if name == "vars" { // The key vars has variables in every kind of document.
			d.checkVars(e.value)
		}
	}
	for _, f := range fields {
		if given[f.Name] {
			continue
		}
		if f.Required {
			isOutline := target.Type() == reflect.TypeFor[Playbook]() || target.Type() == reflect.TypeFor[Play]()
			d.Add(v.Pos(), "missing key %q", f.Name).Minor = isOutline && slices.Contains([]string{"version", "name"}, f.Name)
		}
		if f.Default != "" {
			d.decodeValue(Value{Node: f.DefaultNode(v.Node), Source: v.Source}, target.FieldByIndex(f.index))
		}
	}
}

// unknownKeyHint returns the end of the error for an unknown key. The key may belong one level below, as port
// belongs below ssh, or it may be misspelled.
func unknownKeyHint(name string, fields []Field) string {
	for _, f := range fields {
		inner := f.Type
		if inner.Kind() == reflect.Pointer {
			inner = inner.Elem()
		}
		if inner.Kind() == reflect.Struct && slices.Contains(fieldNames(Fields(inner)), name) {
			return fmt.Sprintf("; did you mean %s: {%s: ...}?", f.Name, name)
		}
	}
	if isStep := slices.Contains(fieldNames(fields), "with"); isStep && (name == "undo" || name == "rollback") {
		return "; files are rolled back by themselves; for a command, write undo: [PROGRAM, ARGUMENT] below with"
	}
	return cmp.Or(insteadOfKey(name, fieldNames(fields)), suggestOrList(name, fieldNames(fields)))
}

// likelySlip returns the end of the error for an unknown key that was probably not meant as a key, or "".
func likelySlip(key string, value Value, known []string) string {
	isMisspelled := mostSimilar(key, known) != "" && !keyWithoutSpace().MatchString(key)
	if !value.IsNull() || value.Node.Value != "" || value.Secret() || isMisspelled {
		return ""
	}
	return slipInKey(key)
}

// entry is one key of a mapping, with its value.
type entry struct{ key, value Value }

// entries returns the entries of a mapping, and reports duplicate and invalid keys.
func (d *Decoder) entries(v Value) ([]entry, bool) {
	if v.Node.Kind != yaml.MappingNode {
		d.Add(v.Pos(), "want a mapping, not %s", kindName(v.Node))
		return nil, false
	}
	firstLine := map[string]int{}
	var list []entry
	for key, value := range v.pairs() {
		if key.Node.Kind != yaml.ScalarNode {
			d.Add(key.Pos(), "want text as a key, not %s", kindName(key.Node))
			continue
		}
		if line, isDuplicate := firstLine[key.Node.Value]; isDuplicate {
			d.Add(key.Pos(), "duplicate key %q (first on line %d)", v.Source.shown(key.Node.Value), line).Minor = true
			continue
		}
		firstLine[key.Node.Value] = key.Node.Line
		list = append(list, entry{key, value})
	}
	return list, true
}

// checkDeferred checks the type of an expression against its target.
func (d *Decoder) checkDeferred(v Value, actual, target reflect.Type) {
	if !assignable(actual, target) {
		d.Add(v.Pos(), "want %s, but the expression is %s", typeName(target), typeName(actual))
	}
}

// suggestOrList returns the end of the error for an unknown name: similar names, or else all that are allowed.
func suggestOrList(name string, names []string) string {
	if s := Suggest(name, names); s != "" {
		return s
	}
	if len(names) == 0 {
		return "; no keys are allowed here"
	}
	return " (known: " + strings.Join(names, ", ") + ")"
}
