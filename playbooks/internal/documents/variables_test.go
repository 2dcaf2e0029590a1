package documents

import (
	"testing"

	"certbook/engine"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// request returns the request for a playbook with the text of an inventory.
func request(t *testing.T, playbook, inventory string) Request {
	t.Helper()
	source := InventorySource{Inventory: writeTemp(t, "inventory.yaml", inventory)}
	return Request{Playbook: playbook, Inventory: source.Read, Notice: func(...string) {}}
}

// flags are the values that an overlay, files of --vars and --set give renew_before. "" gives it none.
type flags struct {
	overlay string
	files   []string
	set     string
}

func (f flags) invocation(t *testing.T) *engine.Invocation {
	in := &engine.Invocation{}
	if f.overlay != "" {
		in.Overlays = []string{writeTemp(t, "overlay.yaml", "version: 1\nvars: {renew_before: "+f.overlay+"}\n")}
	}
	for _, value := range f.files {
		in.Vars = append(in.Vars, writeTemp(t, "vars.yaml", "renew_before: "+value+"\n"))
	}
	if f.set != "" {
		in.Set = []string{"renew_before=" + f.set}
	}
	return in
}

func (f flags) load(t *testing.T, playbook, inventory string) *Loaded {
	r, in := request(t, playbook, inventory), f.invocation(t)
	r.Overlays, r.Vars, r.Set = in.Overlays, in.Vars, in.Set
	docs, err := Load(r)
	require.NoError(t, err)
	return docs
}

func TestRollbackInheritsAVariable(t *testing.T) {
	for name, test := range map[string]struct {
		earlier, now flags
		want         string
	}{
		"from an overlay":             {flags{overlay: "1d"}, flags{}, "1d"},
		"from the last file":          {flags{overlay: "1d", files: []string{"2d", "3d"}}, flags{}, "3d"},
		"from --set":                  {flags{files: []string{"2d"}, set: "4d"}, flags{}, "4d"},
		"unless an overlay is given":  {flags{overlay: "1d"}, flags{overlay: "5d"}, "5d"},
		"unless a file is given":      {flags{set: "4d"}, flags{files: []string{"6d"}}, "6d"},
		"a flag wins over an overlay": {flags{set: "4d"}, flags{overlay: "5d"}, "4d"},
	} {
		docs := test.now.load(t, "rollback", siteHosts).Inheriting("renew_before", test.earlier.invocation(t))
		require.Equal(t, test.want, docs.compiler().Values("renew_before")["m1"], name)
	}
}

func TestWarningThatTheInventoryOverridesAnOverlay(t *testing.T) {
	const inventory = siteHosts + "vars: {renew_before: 9d}\n"
	docs := flags{overlay: "1d"}.load(t, "check", inventory)
	require.Empty(t, docs.WithVariables(map[string]schema.Value{"renew_before": schema.Literal("2d", "--warn")}).OverriddenVariables())
	require.Len(t, docs.OverriddenVariables(), 1, "WithVariables has changed only its copy")
	require.Empty(t, flags{overlay: "9d"}.load(t, "check", inventory).OverriddenVariables(), "both have the same value")
	require.Empty(t, flags{overlay: "1d", files: []string{"2d"}}.load(t, "check", inventory).OverriddenVariables(), "the file wins over both")
}
