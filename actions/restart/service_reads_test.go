package restart

import (
	"os/exec"
	"testing"
	"time"

	"certbook/actions/node/nodetest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// TestMovedFile changes what leads to /etc/a.pem: a link, a link to a directory, that directory, and the file.
func TestMovedFile(t *testing.T) {
	const arrange = `mkdir etc v1 v2; echo 1 >v1/a.pem; echo 2 >v2/a.pem
		ln -s v1 current; ln -s v2 next; ln -s ../current/a.pem etc/a.pem`
	for command, restarts := range map[string]struct{ haproxy, kubelet bool }{
		"mv v2/a.pem v1/a.pem":                  {true, true},
		"ln -f v2/a.pem v1/a.pem":               {true, true},
		"ln -sfn /v2/a.pem etc/a.pem":           {true, true},
		"ln -sfn v2 current":                    {true, true},
		"mv -T next current":                    {true, true},
		"mv v1 old; mv v2 v1":                   {true, true},
		"cp -p v2/a.pem v1/a.pem":               {true, false},
		"chmod 600 v1/a.pem":                    {true, false},
		"ln v1/a.pem v2/kept":                   {true, false},
		"chmod 700 v1":                          {},
		"touch v1/other etc/other other":        {},
		"cp -a v1 backup; cat etc/a.pem >other": {},
	} {
		h, at := nodetest.TempHost(t)
		shell := func(script string) {
			cmd := exec.Command("sh", "-ec", script)
			cmd.Dir = at("/")
			out, err := cmd.CombinedOutput()
			require.NoError(t, err, "%s", out)
		}
		shell(arrange)
		started := time.Now()
		time.Sleep(2 * oneCall) // The times of files must differ by more than that.
		shell(command)
		files, err := h.ReadFiles(t.Context(), "/etc/*.pem")
		require.NoError(t, err)
		for unit, want := range map[string]bool{"haproxy": restarts.haproxy, "kubelet": restarts.kubelet} {
			a := &RestartService{Name: unit}
			assert.Equal(t, want, a.movedFile(t.Context(), h, files, started) != "", "%s: %s", unit, command)
			assert.Empty(t, a.movedFile(t.Context(), h, files, time.Now()), "%s: %s", unit, command)
		}
	}
}
