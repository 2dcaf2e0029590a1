package launch

import (
	"context"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// namesOfFilesWith returns the base names of the files below a directory that contain a text.
func namesOfFilesWith(t *testing.T, dir, text string) (names []string) {
	t.Helper()
	require.NoError(t, fs.WalkDir(os.DirFS(dir), ".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := os.ReadFile(filepath.Join(dir, file))
		if strings.Contains(string(data), text) {
			names = append(names, path.Base(file))
		}
		return err
	}))
	return names
}

func TestOnlyThePasswordInAnOrdinaryVariableIsStored(t *testing.T) {
	playbook := filepath.Join(t.TempDir(), "mine.yaml")
	require.NoError(t, os.WriteFile(playbook, []byte(`version: 1
name: mine
vars: {lb: none, lb_password: none}
plays: [{name: mine, hosts: all, steps: [{id: a, action: assert, with: {that: true}}]}]
`), 0o600))
	commands := map[string]func(*Job, context.Context, Control) (*Result, error){"run": (*Job).Run, "plan": (*Job).Plan}
	for name, c := range map[string]struct{ set, storedIn []string }{
		"a URL":             {[]string{"lb=https://ops:hunter2@lb/"}, []string{"set.json"}},
		"a secret variable": {[]string{"lb_password=hunter2"}, nil},
		"both":              {[]string{"lb=https://ops:Plum7@lb/", "lb_password=hunter2"}, nil},
	} {
		for command, start := range commands {
			t.Run(command+" with "+name, func(t *testing.T) {
				o := Options{Documents: Documents{Root: t.TempDir()}, RunDir: t.TempDir()}
				o.Set = c.set
				job, err := New(o).Load(t.Context(), playbook)
				require.NoError(t, err)
				r, err := start(job, t.Context(), Control{})
				require.NoError(t, err)
				require.NoError(t, r.Err)
				require.Equal(t, c.storedIn, namesOfFilesWith(t, o.RunDir, "hunter2"))
				require.Contains(t, namesOfFilesWith(t, o.RunDir, "REDACTED"), "audit.jsonl")
			})
		}
	}
}
