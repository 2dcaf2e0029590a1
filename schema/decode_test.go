package schema_test

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"gopkg.in/yaml.v3"

	"certbook/schema"
)

// sample has arguments of all kinds.
type sample struct {
	embedded
	Force    bool              `yaml:"force"`
	Count    uint              `yaml:"count" max:"9"`
	Least    int               `yaml:"least" min:"2"`
	Ratio    float64           `yaml:"ratio"`
	Mode     string            `yaml:"mode" enum:"copy|move"`
	Name     schema.Text       `yaml:"name"`
	Wait     *schema.Duration  `yaml:"wait"`
	Validity schema.Lifetime   `yaml:"validity"`
	Ports    []int             `yaml:"ports"`
	Argv     []string          `yaml:"argv" command:"true"`
	Pairs    []pair            `yaml:"pairs"`
	Labels   map[string]string `yaml:"labels"`
	Any      schema.Value      `yaml:"any"`
	Ignored  string            `yaml:"-"`
}

type embedded struct {
	Most int `yaml:"most" max:"9"`
}

type pair struct {
	Cert string `yaml:"cert"`
	Key  string `yaml:"key"`
}

// decodeArgument decodes one argument of the form NAME=VALUE.
func decodeArgument(t *testing.T, d *schema.Decoder, argument string) (got sample) {
	t.Helper()
	args, err := schema.ParseSet([]string{argument})
	require.NoError(t, err)
	d.Arguments(args, schema.Pos{}, &got)
	return got
}

func TestAcceptedArguments(t *testing.T) {
	for argument, want := range map[string]sample{
		"force=true":         {Force: true},
		"force='TRUE'":       {Force: true},
		"force=False":        {},
		"count=2.0":          {Count: 2},
		"most=9":             {embedded: embedded{Most: 9}},
		"least=2":            {Least: 2},
		"ratio=0.5":          {Ratio: 0.5},
		"validity=1d":        {Validity: schema.Lifetime(24 * time.Hour)},
		"validity=0":         {},
		"argv=[sh, -c, a b]": {Argv: []string{"sh", "-c", "a b"}},
		"pairs={key: k}":     {Pairs: []pair{{Key: "k"}}},
	} {
		var d schema.Decoder
		require.Equal(t, want, decodeArgument(t, &d, argument), argument)
		require.NoError(t, d.Err(), argument)
	}
}

func TestRefusedArguments(t *testing.T) {
	for argument, want := range map[string]string{
		"force=yes":           `force: want true or false, not "yes"`,
		"force=vars.x":        `force: want true or false, not "vars.x"; write an expression as ${...}`,
		"count=2.5":           `count: want a whole number, not "2.5"`,
		"least=True":          `least: want a whole number, not "True"`,
		"ratio=010":           `ratio: want a number, not "010"`,
		"ratio=[1]":           "ratio: want a number, not a list",
		"most=10":             "most: want at most 9, not 10",
		"least=1":             "least: want at least 2, not 1",
		"validity=6m":         "validity: a validity of 6m is less than a day; m means minutes: six months are 180d, and ten years are 3650d",
		"argv=sleep 1":        "argv: want a list, not a command line; write [PROGRAM, ARGUMENT, ...], or [sh, -c, 'COMMAND LINE'] for a shell",
		"pairs=[a]":           "pairs: want a mapping, not text; the keys of an item are cert, key",
		"pairs=[[a]]":         "pairs: want a mapping, not a list",
		"pairs=a":             "pairs: want a list, not text",
		"pairs={web: {a: b}}": "pairs: want a list, not a mapping",
		"ports=[a]":           `ports: want a whole number, not "a"`,
		"ports={a: b}":        "ports: want a list, not a mapping",
		"ports=null":          "ports: want a list, not empty",
		"labels=2026-01-01":   "labels: want a mapping, not a date",
		"froce=true":          `unknown argument "froce"; did you mean "force"?`,
	} {
		var d schema.Decoder
		decodeArgument(t, &d, argument)
		name, _, _ := strings.Cut(argument, "=")
		require.Equal(t, []string{"--set " + name + ": " + want}, d.Lines())
	}
}

func TestMissingAndUnwantedArguments(t *testing.T) {
	var d schema.Decoder
	d.Arguments(nil, schema.Pos{}, new(backupArgs))
	require.Equal(t, []string{`missing argument "src": what to keep`}, d.Lines())

	d = schema.Decoder{}
	d.Arguments(map[string]schema.Value{"x": schema.Literal(1, "here")}, schema.Pos{}, &struct{}{})
	require.Equal(t, []string{`here: unknown argument "x"; no keys are allowed here`}, d.Lines())
}

func TestTypeOfAnExpressionMustFitItsArgument(t *testing.T) {
	for _, c := range []struct {
		argument string
		value    any // what the expression will return; nil if that is unknown
		fits     bool
	}{
		{"force", nil, true},
		{"force", true, true},
		{"force", "text", false},
		{"any", []int{}, true},
		{"mode", "text", true},
		{"mode", true, true},
		{"mode", 1.5, true},
		{"mode", []string{}, false},
		{"name", 1, true},
		{"name", struct{}{}, false},
		{"least", 1, true},
		{"least", uintptr(1), false},
		{"least", complex64(1), false},
		{"least", time.Second, false},
		{"least", schema.Duration(1), false},
		{"least", "text", false},
		{"ratio", 1, true},
		{"wait", time.Second, true},
		{"wait", "text", true},
		{"wait", 1, false},
		{"validity", schema.Duration(1), true},
		{"ports", []int{}, true},
		{"ports", []any{}, true},
		{"ports", []string{}, false},
		{"ports", 1, true},
		{"ports", "text", false},
		{"argv", "text", true},
		{"argv", true, false},
		{"labels", map[string]any{}, true},
		{"labels", struct{}{}, true},
		{"labels", "text", false},
	} {
		d := schema.Decoder{Deferred: func(*yaml.Node) (reflect.Type, bool) { return reflect.TypeOf(c.value), true }}
		got := decodeArgument(t, &d, c.argument+"=an expression")
		require.Zero(t, got, "the argument stays unset")
		if c.fits {
			require.NoError(t, d.Err(), "%s gets %T", c.argument, c.value)
		} else {
			require.ErrorContains(t, d.Err(), ", but the expression is ", "%s gets %T", c.argument, c.value)
		}
	}
}

func TestNamesOfTypes(t *testing.T) {
	for want, value := range map[string]any{
		"whole number": uint64(0), "number": 0.5, "true or false": true, "text": schema.Text{}, "duration": new(schema.Duration),
		"value": schema.Value{}, "mapping": map[string]int{}, "list": schema.Items{}, "number or text": schema.MaxFailures{},
		"list of number": []int{}, "list of text": []string{}, "list of mappings": []pair{}, "list of value": []any{},
		"uintptr": uintptr(0), "number, text or list": schema.Serial{},
	} {
		require.Equal(t, want, schema.Field{Type: reflect.TypeOf(value)}.TypeName())
	}
}

func TestKeyOnTheWrongLevelIsExplained(t *testing.T) {
	require.Equal(t, []mistake{{"2:14", `unknown key "port"; did you mean ssh: {port: ...}?`}},
		mistakes(t, inventory, "version: 1\nhosts: {m1: {port: 22}}\n"))
	require.Equal(t, []mistake{{"7:28", `unknown key "attempts"; did you mean retry: {attempts: ...}?`}},
		mistakes(t, playbook, head+"      - {id: a, action: x, attempts: 2}\n"))
}

func TestDecodingGoesOnAfterABadKey(t *testing.T) {
	require.Equal(t, []mistake{
		{"2:1", "want text as a key, not a list"},
		{"3:1", `duplicate key "version" (first on line 1)`},
		{"4:7", "want text, not a list"},
	}, mistakes(t, overlay, "version: 1\n[a]: 1\nversion: 1\nname: []\n"))
}

func TestSecretIsNotQuotedAsAWrongDuration(t *testing.T) {
	value := schema.Literal("hunter2", "secrets")
	value.Source.Secret = true
	var d schema.Decoder
	d.Decode(value, new(schema.Duration))
	require.Equal(t, []string{"secrets: not a duration"}, d.Lines())
}

func TestPathIsRelativeToItsDocument(t *testing.T) {
	inDocument := schema.Pos{Source: &schema.Source{Name: "sites/prod.yaml"}}
	require.Equal(t, "sites/a.yaml", schema.Text{Value: "a.yaml", Pos: inDocument}.Path())
	require.Equal(t, "/a.yaml", schema.Text{Value: "/a.yaml", Pos: inDocument}.Path())
	require.Equal(t, "a.yaml", schema.Text{Value: "a.yaml"}.Path())
}
