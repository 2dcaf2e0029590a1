package history

import (
	"os"
	"path/filepath"
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

func TestRunIsKnownByTheBuiltInPlaybookThatItIsBasedOn(t *testing.T) {
	file := func(text string) string {
		name := filepath.Join(t.TempDir(), "mine.yaml")
		require.NoError(t, os.WriteFile(name, []byte(text), 0o600))
		return name
	}
	copied, own := file("name: mine\nbased_on: 'extend-ca'\n"), file("name: mine\n# based_on: renew\n")
	for name, c := range map[string]struct {
		version, playbook, logged string
		basedOn, work             string
	}{
		"a copy":                       {"0.12.0", copied, "recover", "recover", "recover"},
		"an own playbook":              {"0.12.0", own, "", "", "./mine"},
		"a file that was edited later": {"0.12.0", copied, "", "", "./mine"},
		"release 0.110":                {"0.110.0", copied, "", "", "./mine"},
		"release 10.1":                 {"10.1.0", copied, "", "", "./mine"},
		"a built-in one of 0.11":       {"0.11.0", "renew", "", "renew", "renew"},
		"a copy of 0.11":               {"0.11.0", copied, "", "extend-ca", "extend-ca"},
		"a copy of 0.10":               {"0.10.0", copied, "", "extend-ca", "extend-ca"},
		"a copy of 0.9":                {"0.9.1", copied, "", "extend-ca", "extend-ca"},
		"an own playbook of 0.11":      {"0.11.0", own, "", "", "mine"},
		"a deleted file of 0.11":       {"0.11.0", own + ".gone", "", "", "mine"},
	} {
		t.Run(name, func(t *testing.T) {
			d, given := Dir(t.TempDir()), &engine.Invocation{Playbook: c.playbook, BasedOn: c.logged}
			d.write(t, id(1), engine.Origin{Version: c.version, Playbook: "mine", Invocation: given}, nil)
			run, err := d.Run(id(1))
			require.NoError(t, err)
			require.Equal(t, c.basedOn, run.Origin.Invocation.BasedOn)
			require.Equal(t, c.work, run.work())
		})
	}
}

func TestRunWithoutAnInvocationIsKnownByItsName(t *testing.T) {
	run := &Run{Origin: engine.Origin{Version: "0.1.0", Playbook: "renew"}}
	run.addBasedOn()
	require.Equal(t, "renew", run.work())
}
