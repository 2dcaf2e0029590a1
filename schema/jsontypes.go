package schema

import (
	"cmp"
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// generator generates JSON Schemas from the Go types of the documents.
type generator struct {
	actions     []ActionDoc
	definitions members
	args        bool                 // inside an action's arguments, where ${...} is allowed
	names       map[structUse]string // of the structs that are among the definitions
}

// structUse identifies the definition of a struct. One type can have two, because arguments accept
// ${...} in places where the rest of a document does not.
type structUse struct {
	t      reflect.Type
	inArgs bool
}

const (
	durationPattern = `^(0|([0-9]+([.][0-9]+)?(ms|s|m|h|d|w|y))+)$`
	codePattern     = `\$\{`
	namePattern     = `^[^\s,!/'"]+$`
)

// scalars returns the JSON types that YAML may produce where text is expected: a
// version such as 1.30 needs no quotes.
func scalars() []string { return []string{"string", "number", "boolean"} }

// schemaOf returns the schema of a type.
func (g *generator) schemaOf(t reflect.Type) *jsonSchema {
	s := g.plain(t)
	if g.args && !acceptsText(s) {
		return &jsonSchema{AnyOf: []*jsonSchema{s, {Type: "string", Pattern: codePattern}}}
	}
	return s
}

// acceptsText reports whether a schema accepts any text, and so also ${...}.
func acceptsText(s *jsonSchema) bool {
	types, ok := s.Type.([]string)
	if ok {
		return slices.Contains(types, "string") && s.Pattern == ""
	}
	hasSubschemas := s.Ref != "" || s.AllOf != nil || s.AnyOf != nil
	return s.Type == nil && s.Enum == nil && !hasSubschemas
}

func (g *generator) plain(t reflect.Type) *jsonSchema {
	switch t {
	case reflect.TypeFor[Value]():
		return &jsonSchema{}
	case reflect.TypeFor[Text]():
		return &jsonSchema{Type: scalars()}
	case reflect.TypeFor[Variable]():
		return &jsonSchema{AnyOf: []*jsonSchema{g.reference(t), {Type: append(scalars(), "null", "array", "object")}}}
	case reflect.TypeFor[Duration](), reflect.TypeFor[Lifetime]():
		return &jsonSchema{AnyOf: []*jsonSchema{
			{Type: "string", Pattern: durationPattern, ErrorMessage: "not a duration; write 90s, 5m, 12h, 30d or 2w"},
			{Const: 0},
		}}
	case reflect.TypeFor[Items]():
		return &jsonSchema{Type: []string{"array", "string", "number", "object"}}
	case reflect.TypeFor[Serial]():
		size := &jsonSchema{Type: []string{"integer", "string"}, Minimum: "1", Pattern: `^(all|0*[1-9][0-9]*|0*([1-9][0-9]?|100)%)$`, ErrorMessage: "want a number from 1, a percentage or all"}
		return &jsonSchema{AnyOf: []*jsonSchema{size, {Type: "array", MinItems: 1, Items: size}}}
	case reflect.TypeFor[MaxFailures]():
		return &jsonSchema{Type: []string{"integer", "string"}, Minimum: "0", Pattern: `^([0-9]+|0*([0-9]{1,2}|100)%)$`, ErrorMessage: "want a number or a percentage"}
	case reflect.TypeFor[Steps]():
		return listOf(&jsonSchema{If: &jsonSchema{Required: []string{"include"}}, Then: g.reference(reflect.TypeFor[Inclusion]()), Else: g.stepOrPlace()})
	case reflect.TypeFor[[]Step]():
		return listOf(g.stepOrPlace())
	case reflect.TypeFor[Hosts]():
		return &jsonSchema{AnyOf: []*jsonSchema{{Type: scalars()}, {Type: "array", MinItems: 1, Items: &jsonSchema{Type: scalars()}}}}
	}
	if change, ok := reflect.TypeAssert[interface{ kind() reflect.Type }](reflect.Zero(t)); ok {
		return &jsonSchema{AnyOf: []*jsonSchema{g.plain(change.kind()), {Type: "null"}}}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return g.plain(t.Elem())
	case reflect.Bool:
		return &jsonSchema{Type: "boolean"}
	case reflect.String:
		return &jsonSchema{Type: scalars()}
	case reflect.Float32, reflect.Float64:
		return &jsonSchema{Type: "number"}
	case reflect.Slice:
		return listOf(g.schemaOf(t.Elem()))
	case reflect.Map:
		s := &jsonSchema{Type: "object"}
		if t.Elem() != reflect.TypeFor[Value]() {
			s.Additional = g.schemaOf(t.Elem())
		}
		return s
	case reflect.Struct:
		return g.reference(t)
	case reflect.Interface:
		return &jsonSchema{}
	}
	return &jsonSchema{Type: "integer"}
}

// listOf returns the schema of a list, for which a single item may stand.
func listOf(item *jsonSchema) *jsonSchema {
	return &jsonSchema{Items: item, If: &jsonSchema{Type: "array"}, Else: item}
}

// stepOrPlace returns the schema of an item in a list of steps that includes no file.
func (g *generator) stepOrPlace() *jsonSchema {
	isPlace := &jsonSchema{Required: []string{"place"}}
	return &jsonSchema{If: isPlace, Then: g.reference(reflect.TypeFor[Place]()), Else: g.reference(reflect.TypeFor[Step]())}
}

// reference returns a reference to a struct's schema, and adds that to the definitions when it is
// first used. Without it, every action that takes the struct would repeat the schema, and every list
// would double it.
func (g *generator) reference(t reflect.Type) *jsonSchema {
	use := structUse{t, g.args}
	if _, defined := g.names[use]; !defined {
		name := g.unusedName(t)
		g.names[use] = name // before its fields, which may refer to it
		at := len(g.definitions)
		g.definitions = append(g.definitions, member{name: name})
		object := g.object(t)
		g.definitions[at].schema = object
	}
	return &jsonSchema{Ref: "#/definitions/" + g.names[use]}
}

// unusedName returns a name for the definition of a struct. The structs in arguments come from many
// packages, and those of plug-ins have no name, so a number tells them apart where that is needed.
func (g *generator) unusedName(t reflect.Type) string {
	base := strings.ToLower(t.Name())
	if g.args {
		base = "argument-" + cmp.Or(base, "mapping")
	}
	name := base
	for n := 2; slices.ContainsFunc(g.definitions, func(m member) bool { return m.name == name }); n++ {
		name = base + "-" + strconv.Itoa(n)
	}
	return name
}

// arguments returns the schema of an action's arguments.
func (g *generator) arguments(a ActionDoc) *jsonSchema {
	g.args = true
	defer func() { g.args = false }()
	return g.object(a.Args)
}

// object returns the schema of a struct.
func (g *generator) object(t reflect.Type) *jsonSchema {
	s := &jsonSchema{Type: "object", Additional: false}
	fields := Fields(t)
	for _, f := range fields {
		s.Properties = append(s.Properties, member{f.Name, g.field(t, f)})
		if f.Required && (f.Default == "" || !g.args) {
			s.Required = append(s.Required, f.Name)
		}
	}
	if !anyRequired(fields) {
		s.Type = []string{"object", "null"} // "m1:" with nothing after it
	}
	switch t {
	case reflect.TypeFor[Step]():
		g.perAction(s)
	case reflect.TypeFor[Insertion]():
		s.OneOf = []*jsonSchema{{Required: []string{"at"}}, {Required: []string{"before"}}, {Required: []string{"after"}}, {Required: []string{"finally"}}}
		s.AllOf = []*jsonSchema{{OneOf: []*jsonSchema{{Required: []string{"steps"}}, {Required: []string{"plays"}}}}}
		s.Not = &jsonSchema{Required: []string{"finally", "plays"}}
	}
	return s
}

func (g *generator) field(owner reflect.Type, f Field) *jsonSchema {
	s := g.plain(f.Type)
	if len(f.Enum) > 0 {
		target := s
		if s.Items != nil {
			target = s.Items
			target.AnyOf = nil
		}
		target.Type, target.Enum = nil, f.Enum
		if g.args && target != s {
			*target = jsonSchema{AnyOf: []*jsonSchema{{Enum: f.Enum}, {Type: "string", Pattern: codePattern}}}
		}
	}
	if f.Command {
		s.Else = &jsonSchema{Type: scalars(), Pattern: `^\S+$|` + codePattern, ErrorMessage: "want a list, not a command line"}
	}
	if f.Min != "" || f.Max != "" {
		s.Minimum, s.Maximum = json.Number(f.Min), json.Number(f.Max)
	}
	if !g.args {
		narrow(owner, f, s)
	}
	if s.Ref != "" { // draft-07 ignores keywords next to $ref
		s = &jsonSchema{AllOf: []*jsonSchema{s}}
	}
	if g.args {
		s = g.argument(f, s)
	}
	s.Description, s.Default, s.Examples = f.Doc, f.defaultValue(), f.examples()
	return s
}

// argument also allows an expression, null for the default, or a file with the text, instead of
// a value.
func (g *generator) argument(f Field, s *jsonSchema) *jsonSchema {
	any := []*jsonSchema{s}
	if !acceptsText(s) {
		any = append(any, &jsonSchema{Type: "string", Pattern: codePattern})
	}
	if !f.Required || f.Default != "" {
		any = append(any, &jsonSchema{Type: "null"})
	}
	if f.Type.Kind() == reflect.String && len(f.Enum) == 0 {
		any = append(any, &jsonSchema{Ref: "#/definitions/textfile"})
	}
	if len(any) == 1 {
		return s
	}
	return &jsonSchema{AnyOf: any}
}

// narrow adds the rules that the parser checks for the keys of a document, beyond types, enums and limits.
// They do not hold for an action's argument of the same name.
func narrow(owner reflect.Type, f Field, s *jsonSchema) {
	switch {
	case f.Name == "version":
		s.Type, s.Const = nil, 1
	case f.Name == "vars":
		s.Names = &jsonSchema{Pattern: varName.String()}
	case owner == reflect.TypeFor[Step]() && f.Name == "id":
		s.Type, s.Pattern, s.ErrorMessage = "string", stepID.String(), "want lower case letters, digits and _"
	case owner == reflect.TypeFor[Inclusion]() && f.Name == "as":
		s.Type, s.Pattern, s.ErrorMessage = "string", stepID.String(), "want lower case letters, digits and _"
	case owner == reflect.TypeFor[Insertion]() && f.Name == "at":
		s.Type, s.Enum = nil, PlaceNames()
	case owner == reflect.TypeFor[StepFile]() && f.Name == "steps":
		s.MinItems = 1
	case owner == reflect.TypeFor[Playbook]() && f.Name == "plays":
		s.MinItems = 1
	case owner == reflect.TypeFor[StepPatch]() && f.Name == "off":
		s.AnyOf[0].Type, s.AnyOf[0].Pattern = []string{"string", "number"}, `\S`
	case owner == reflect.TypeFor[Inventory]() && f.Name == "hosts":
		s.MinProperties, s.Names = 1, &jsonSchema{Pattern: namePattern, Not: &jsonSchema{Const: "all"}}
	case owner == reflect.TypeFor[Inventory]() && f.Name == "groups":
		s.Names = &jsonSchema{Pattern: namePattern, Not: &jsonSchema{Const: "all"}}
	}
}

// perAction adds the list of actions, and a schema for the arguments of each.
func (g *generator) perAction(step *jsonSchema) {
	if len(g.actions) == 0 {
		return
	}
	g.reference(reflect.TypeFor[TextFile]())
	var names, summaries []string
	for _, a := range g.actions {
		names, summaries = append(names, a.Name), append(summaries, a.Summary)
		with := g.arguments(a)
		then := &jsonSchema{Properties: members{
			{"action", &jsonSchema{Description: a.Summary}},
			{"with", &jsonSchema{AllOf: []*jsonSchema{{Ref: "#/definitions/with-" + a.Name}}}},
		}}
		if len(with.Required) > 0 {
			then.Required = []string{"with"}
		}
		with.Type, with.Description = "object", a.Summary
		g.definitions = append(g.definitions, member{"with-" + a.Name, with})
		step.AllOf = append(step.AllOf, &jsonSchema{
			If:   &jsonSchema{Properties: members{{"action", &jsonSchema{Const: a.Name}}}, Required: []string{"action"}},
			Then: then,
		})
	}
	for _, p := range step.Properties {
		if p.name == "action" {
			p.schema.Type, p.schema.Enum, p.schema.EnumDocs = nil, names, summaries
		}
	}
}
