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
	inArguments bool                 // inside an action's arguments, where ${...} is allowed
	names       map[structUse]string // the names of the structs among the definitions
}

// structUse identifies the definition of a struct. One type can have two, because arguments accept
// ${...} in places where the rest of a document does not.
type structUse struct {
	t      reflect.Type
	inArgs bool
}

const (
	durationPattern   = `^(0|([0-9]+([.][0-9]+)?(ms|s|m|h|d|w|y))+)$`
	expressionPattern = `\$\{`
	namePattern       = `^[^\s,!/'"]+$`
)

// scalars returns the JSON types that YAML may produce where text is expected: a
// version such as 1.30 needs no quotes.
func scalars() []string { return []string{"string", "number", "boolean"} }

// schemaOf returns the schema of a type. Inside arguments, an expression may stand for the value.
func (g *generator) schemaOf(t reflect.Type) *jsonSchema {
	s := g.literalSchema(t)
	if g.inArguments && !acceptsText(s) {
		return &jsonSchema{AnyOf: []*jsonSchema{s, {Type: "string", Pattern: expressionPattern}}}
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

// literalSchema returns the schema of a type whose value is written out, and is not an expression.
func (g *generator) literalSchema(t reflect.Type) *jsonSchema {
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
		size := &jsonSchema{
			Type:         []string{"integer", "string"},
			Minimum:      "1",
			Pattern:      `^(all|0*[1-9][0-9]*|0*([1-9][0-9]?|100)%)$`,
			ErrorMessage: "want a number from 1, a percentage or all",
		}
		return &jsonSchema{AnyOf: []*jsonSchema{size, {Type: "array", MinItems: 1, Items: size}}}
	case reflect.TypeFor[MaxFailures]():
		return &jsonSchema{
			Type:         []string{"integer", "string"},
			Minimum:      "0",
			Pattern:      `^([0-9]+|0*([0-9]{1,2}|100)%)$`,
			ErrorMessage: "want a number or a percentage",
		}
	case reflect.TypeFor[Steps]():
		return listOf(&jsonSchema{If: &jsonSchema{Required: []string{"include"}}, Then: g.reference(reflect.TypeFor[Inclusion]()), Else: g.stepOrPlace()})
	case reflect.TypeFor[[]Step]():
		return listOf(g.stepOrPlace())
	case reflect.TypeFor[Hosts]():
		return &jsonSchema{AnyOf: []*jsonSchema{{Type: scalars()}, {Type: "array", MinItems: 1, Items: &jsonSchema{Type: scalars()}}}}
	}
	if change, ok := reflect.TypeAssert[interface{ kind() reflect.Type }](reflect.Zero(t)); ok {
		return &jsonSchema{AnyOf: []*jsonSchema{g.literalSchema(change.kind()), {Type: "null"}}}
	}
	return g.schemaByKind(t)
}

// schemaByKind returns the schema of a type that does not decode itself.
func (g *generator) schemaByKind(t reflect.Type) *jsonSchema {
	switch t.Kind() {
	case reflect.Pointer:
		return g.literalSchema(t.Elem())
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
	use := structUse{t, g.inArguments}
	if _, defined := g.names[use]; !defined {
		name := g.unusedName(t)
		g.names[use] = name // The name is recorded first, because the fields may refer to the struct.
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
	if g.inArguments {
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
	g.inArguments = true
	defer func() { g.inArguments = false }()
	return g.object(a.Args)
}

// object returns the schema of a struct.
func (g *generator) object(t reflect.Type) *jsonSchema {
	s := &jsonSchema{Type: "object", Additional: false}
	fields := Fields(t)
	for _, f := range fields {
		s.Properties = append(s.Properties, member{f.Name, g.field(t, f)})
		getsDefault := g.inArguments && f.Default != ""
		if f.Required && !getsDefault {
			s.Required = append(s.Required, f.Name)
		}
	}
	if !anyRequired(fields) {
		s.Type = []string{"object", "null"} // A key such as "m1:" may have nothing after it.
	}
	switch t {
	case reflect.TypeFor[Step]():
		g.addActions(s)
	case reflect.TypeFor[Insertion]():
		s.OneOf = []*jsonSchema{{Required: []string{"at"}}, {Required: []string{"before"}}, {Required: []string{"after"}}, {Required: []string{"finally"}}}
		s.AllOf = []*jsonSchema{{OneOf: []*jsonSchema{{Required: []string{"steps"}}, {Required: []string{"plays"}}}}}
		s.Not = &jsonSchema{Required: []string{"finally", "plays"}}
	}
	return s
}

// field returns the schema of a field of the struct owner, with all that its tags say.
func (g *generator) field(owner reflect.Type, f Field) *jsonSchema {
	s := g.literalSchema(f.Type)
	if len(f.Enum) > 0 {
		g.restrictToEnum(s, f.Enum)
	}
	if f.Command {
		s.Else = &jsonSchema{Type: scalars(), Pattern: `^\S+$|` + expressionPattern, ErrorMessage: "want a list, not a command line"}
	}
	if f.Min != "" || f.Max != "" {
		s.Minimum, s.Maximum = json.Number(f.Min), json.Number(f.Max)
	}
	if !g.inArguments {
		addParserRules(owner, f, s)
	}
	if s.Ref != "" { // Draft-07 ignores keywords next to $ref.
		s = &jsonSchema{AllOf: []*jsonSchema{s}}
	}
	if g.inArguments {
		s = g.argument(f, s)
	}
	s.Description, s.Default, s.Examples = f.Doc, f.defaultValue(), f.examples()
	return s
}

// restrictToEnum allows only some values for a text, or for each item of a list.
func (g *generator) restrictToEnum(s *jsonSchema, enum []string) {
	switch {
	case s.Items == nil:
		s.Type, s.Enum = nil, enum
	case g.inArguments:
		*s.Items = jsonSchema{AnyOf: []*jsonSchema{{Enum: enum}, {Type: "string", Pattern: expressionPattern}}}
	default:
		s.Items.Type, s.Items.AnyOf, s.Items.Enum = nil, nil, enum
	}
}

// argument also allows an expression, null for the default, or a file with the text, instead of
// a value.
func (g *generator) argument(f Field, s *jsonSchema) *jsonSchema {
	forms := []*jsonSchema{s}
	if !acceptsText(s) {
		forms = append(forms, &jsonSchema{Type: "string", Pattern: expressionPattern})
	}
	if !f.Required || f.Default != "" {
		forms = append(forms, &jsonSchema{Type: "null"})
	}
	if f.Type.Kind() == reflect.String && len(f.Enum) == 0 {
		forms = append(forms, &jsonSchema{Ref: "#/definitions/textfile"})
	}
	if len(forms) == 1 {
		return s
	}
	return &jsonSchema{AnyOf: forms}
}

// addParserRules adds the rules that the parser checks for the keys of a document, beyond types, enums and limits.
// The rules do not hold for an action's argument of the same name.
func addParserRules(owner reflect.Type, f Field, s *jsonSchema) {
	switch {
	case f.Name == "version":
		s.Type, s.Const = nil, 1
	case f.Name == "description":
		s.Type = append(scalars(), "null")
	case f.Name == "port":
		s.Type, s.Pattern = []string{"integer", "string"}, digitsPattern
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

// addActions adds the list of actions, and a schema for the arguments of each.
func (g *generator) addActions(step *jsonSchema) {
	if len(g.actions) == 0 {
		return
	}
	g.reference(reflect.TypeFor[TextFile]())
	var names, summaries []string
	for _, a := range g.actions {
		names = append(names, a.Name)
		summaries = append(summaries, a.Summary)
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
