package sandbox

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSystemctlControlsUnits(t *testing.T) {
	root := t.TempDir()
	require.NoError(t, write(root, unitLog, nil, 0o600))
	run := func(line string) (string, error) {
		var out strings.Builder
		err := call{root: root, args: strings.Fields(line), out: &out, errs: io.Discard}.run("systemctl")
		return out.String(), err
	}
	must := func(line string) string {
		out, err := run(line)
		require.NoError(t, err, line)
		return out
	}
	require.Contains(t, must("show -p LoadState -- registry"), "LoadState=not-found")
	_, err := run("reload registry")
	require.ErrorIs(t, err, errUnknownUnit)
	require.NoError(t, write(root, "etc/systemd/system/registry.service", nil, 0o600))
	must("reload registry.service")
	started := must("show -p ActiveState,InvocationID registry")
	require.Contains(t, started, "ActiveState=active")

	must("reload registry haproxy")
	require.Equal(t, started, must("show -p ActiveState,InvocationID registry"), "a reload keeps the process")
	must("restart -- registry")
	require.NotEqual(t, started, must("show -p ActiveState,InvocationID registry"))

	require.Equal(t, "active\n", must("is-active haproxy"))
	must("stop haproxy")
	_, err = run("reload haproxy")
	require.ErrorContains(t, err, "not active")

	log, err := os.ReadFile(filepath.Join(root, unitLog))
	require.NoError(t, err)
	require.Equal(t, "reload registry\nreload registry\nreload haproxy\nrestart registry\nstop haproxy\n", string(log))
}
