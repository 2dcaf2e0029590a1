package schema_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/schema"
)

// declared returns the variable that a playbook declares with the given YAML.
func declared(t *testing.T, text string) schema.Variable {
	t.Helper()
	p, err := schema.ParsePlaybook(source("version: 1\nname: p\nvars:\n  v: " + text + "\nplays: [{name: a, hosts: all, steps: []}]\n"))
	require.NoError(t, err)
	return p.Vars["v"]
}

func TestKindOfAVariable(t *testing.T) {
	for text, want := range map[string]string{
		"30d":                            "text",
		"1.5":                            "number",
		"true":                           "boolean",
		"[]":                             "list",
		"{a: b}":                         "mapping",
		"{typ: a}":                       "mapping", // No key is that of a declaration.
		"{type: a, other: b}":            "mapping",
		"{default: {}}":                  "mapping",
		"{default: 30d, type: duration}": "duration",
		"{about: anything}":              "",
		"{}":                             "",
		"null":                           "",
		"${vars.other}":                  "",
	} {
		v := declared(t, text)
		require.Equal(t, want, v.Kind(), text)
		require.Equal(t, text == "{}", v.Bare(), text)
	}
}

func TestMisspeltKeyOfADeclarationIsAnError(t *testing.T) {
	text := "version: 1\nname: p\nvars:\n  v: {default: 1, types: text}\nplays: [{name: a, hosts: all, steps: []}]\n"
	require.Equal(t, []mistake{{"4:19", `unknown key "types"; did you mean "type"?`}}, mistakes(t, playbook, text))
}

func TestValueIsReadInTheKindOfItsVariable(t *testing.T) {
	for _, c := range []struct {
		kind, text string
		want       any // nil if the value is refused
	}{
		{"text", "5", "5"},
		{"duration", "30d", "30d"},
		{"duration", "30", nil},
		{"boolean", "True", true},
		{"number", "5", 5},
		{"number", "1.50", 1.5},
		{"list", "[a]", []any{"a"}},
		{"list", "${vars.a, b}", []any{"${vars.a, b}"}},
		{"list", "[a]b", []any{"[a]b"}},
		{"mapping", "{a: 1}", map[string]any{"a": 1}},
		{"mapping", "a", nil},
	} {
		set, err := schema.ParseSet([]string{"v=" + c.text})
		require.NoError(t, err)
		var d schema.Decoder
		got := d.Read(set["v"], c.kind)
		if c.want == nil {
			require.Error(t, d.Err(), "%s as %s", c.text, c.kind)
			continue
		}
		require.NoError(t, d.Err(), "%s as %s", c.text, c.kind)
		require.Equal(t, c.want, got)
	}
}
