package files

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"certbook/actions/internal/hostio/inrun"
	"certbook/actions/node/nodetest"
	"certbook/engine"

	"github.com/stretchr/testify/require"
)

func TestAChangeNamesAllThatDiffers(t *testing.T) {
	const wrongMode = "mode 0664, not 0644"
	wrongOwner := fmt.Sprintf("owned by %d, not ", os.Getuid())
	for _, c := range []struct{ text, mode, owner, want string }{
		{"edited", "", "", "different"},
		{"same", "0644", "", wrongMode},
		{"edited", "0644", "", "different content; " + wrongMode},
		{"edited", "", "4711", "different content; " + wrongOwner + "4711"},
		{"same", "0644", "daemon", wrongMode + "; " + wrongOwner + "daemon"},
		{"edited", "0644", "daemon", "different content; " + wrongMode + "; " + wrongOwner + "daemon"},
	} {
		h, at := nodetest.TempHost(t)
		nodetest.Put(t, at("/src"), "same", 0o644)
		nodetest.Put(t, at("/dest"), c.text, 0o664)
		copies := []*CopyFile{copyOf("/src", "/dest")}
		if c.owner == "" {
			fetch := copyOf("/src", at("/dest"))
			fetch.To = "controller"
			copies = append(copies, fetch)
		}
		for _, a := range copies {
			a.Mode, a.Owner = c.mode, c.owner
			res, err := a.Check(t.Context(), h)
			require.NoError(t, err)
			require.Equal(t, c.want, res.Changes[0].From, "to the %s", a.To)
		}
	}
}

func TestASecretWarnsBeforeItLocksAGroupOut(t *testing.T) {
	for _, c := range []struct {
		old, want os.FileMode
		mode      string
		warns     bool
	}{
		{old: 0o640, want: 0o600, warns: true},
		{old: 0o640, want: 0o640, mode: "0640"},
		{old: 0o640, want: 0o600, mode: "0600"},
		{old: 0o644, want: 0o600},
		{old: 0o400, want: 0o600},
	} {
		for _, to := range []string{"host", "controller"} {
			h, at := nodetest.TempHost(t)
			nodetest.Put(t, at("/src"), "new", 0o600)
			nodetest.Put(t, at("/dest"), "old", c.old)
			a := copyOf("/src", map[string]string{"host": "/dest", "controller": at("/dest")}[to])
			a.To, a.Secret, a.Mode = to, true, c.mode
			require.NoError(t, a.Validate())
			res, err := a.Check(t.Context(), h)
			require.NoError(t, err)
			if c.warns {
				require.Contains(t, res.Changes[0].Warnings[0], "add mode: 0640 to the step")
			} else {
				require.Empty(t, res.Changes[0].Warnings, "%+v", c)
			}
			nodetest.RunStep(t, a, h)
			info, err := os.Stat(at("/dest"))
			require.NoError(t, err)
			require.Equal(t, c.want, info.Mode())
		}
	}
}

// inBatch is a host of a run that works on m1 and m2 at once.
type inBatch struct {
	engine.Probe
	inrun.Outside
	name    string
	isAhead bool
}

func (p inBatch) RunView() inrun.View       { return p }
func (p inBatch) IsAhead() bool             { return p.isAhead }
func (p inBatch) Entry() (string, []string) { return p.name, nil }
func (p inBatch) StartedHosts() []string    { return []string{"m1", "m2"} }

func TestLookingAheadFetchesNothing(t *testing.T) {
	spec, dest := CopyFileSpec(""), filepath.Join(t.TempDir(), "name")
	check := func(name string, isAhead bool) error {
		h, at := nodetest.TempHost(t)
		nodetest.Put(t, at("/name"), name, 0o644)
		a := spec.New(engine.Workspace{Run: "run", Step: "fetch"}).(*CopyFile)
		a.Src, a.Dest, a.From, a.To, a.Create = "/name", dest, "host", "controller", true
		res, err := a.Check(t.Context(), inBatch{Probe: h, name: name, isAhead: isAhead})
		require.Empty(t, res.Warnings)
		return err
	}
	require.NoError(t, check("m2", true))
	require.NoError(t, check("m1", false))
	require.ErrorContains(t, check("m2", false), "several hosts write")
}
