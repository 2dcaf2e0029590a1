package files

import (
	"fmt"
	"os"
	"testing"

	"certbook/actions/node/nodetest"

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
