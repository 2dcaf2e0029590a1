package schema_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/schema"
)

func TestSingleValueAsVariable(t *testing.T) {
	for flag, want := range map[string]any{
		"api.example.com": []any{"api.example.com"},
		"/my keys/id":     []any{"/my keys/id"},
		"8443":            []any{8443},
		"{unit: haproxy}": []any{map[string]any{"unit": "haproxy"}},
		`["a,b"]`:         []any{"a,b"},
		"a,b":             "write several values as [a, b]",
		"[a":              "write several values as [a, b]",
		"false":           "want a list, not",
		"":                "want a list, not",
	} {
		set, err := schema.ParseSet([]string{"list=" + flag})
		require.NoError(t, err)
		var d schema.Decoder
		got := d.Read(set["list"], "list")
		if message, refused := want.(string); refused {
			require.ErrorContains(t, d.Err(), message, flag)
			continue
		}
		require.NoError(t, d.Err(), flag)
		require.Equal(t, want, got, flag)
	}
}

func TestSingleValueAsArgument(t *testing.T) {
	type arguments struct {
		Argv   []string `yaml:"argv" command:"true"`
		Modes  []string `yaml:"modes" enum:"fast|slow"`
		Status []int    `yaml:"status"`
	}
	decode := func(flags ...string) (got arguments, err error) {
		set, err := schema.ParseSet(flags)
		require.NoError(t, err)
		var d schema.Decoder
		d.Arguments(set, schema.Pos{}, &got)
		return got, d.Err()
	}
	got, err := decode("argv=sync", "modes=slow", "status=204")
	require.NoError(t, err)
	require.Equal(t, arguments{Argv: []string{"sync"}, Modes: []string{"slow"}, Status: []int{204}}, got)

	_, err = decode("modes=quick")
	require.ErrorContains(t, err, `want one of fast, slow, not "quick"`)
	_, err = decode("argv=systemctl reload haproxy")
	require.ErrorContains(t, err, "want a list, not a command line")
}

func TestOverlayWithoutNameAndLists(t *testing.T) {
	const text = "version: 1\ninsert: {before: backup, steps: {id: mine, action: assert, each: one}}\n"
	overlay, err := schema.ParseOverlay(&schema.Source{Name: "sites/prod.yaml", Data: []byte(text)})
	require.NoError(t, err)
	require.Equal(t, "prod", overlay.Name.Value)
	require.Equal(t, "mine", overlay.Insert[0].Steps[0].ID.Value)

	playbook, err := schema.ParsePlaybook(&schema.Source{Name: "p.yaml", Data: []byte(`version: 1
name: p
plays: {name: a, hosts: all, steps: [{id: backup_kubernetes, action: a}, {id: gate, action: a}, {id: backup_etcd, action: a}]}
`)})
	require.NoError(t, err)
	_, err = playbook.With(overlay)
	require.ErrorContains(t, err, `did you mean "backup_kubernetes" or "backup_etcd"?`)
}
