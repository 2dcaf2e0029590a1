//go:build full

package oldest_test

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/engine"
	"certbook/engine/host"
	"certbook/engine/host/hosttest"
)

func TestMain(m *testing.M) {
	hosttest.Private()
	m.Run()
}

// TestProgramsInUse asks for the programs in each way in which Certbook starts them.
func TestProgramsInUse(t *testing.T) {
	if os.Getenv("CERTBOOK_TESTS_OLDEST") == "" {
		hosttest.Lacks(t, "this test needs the programs of 'make test-all PART=oldest'")
	}
	script, err := os.ReadFile("verify.sh")
	require.NoError(t, err)
	local, err := host.Local(t.Context(), host.LocalOptions{Root: t.TempDir()})
	require.NoError(t, err)
	defer local.Close()
	user := hosttest.SudoUser(t, "")
	opt := hosttest.SSHD(t, hosttest.SSHDOptions{HostKeys: []string{"ed25519"}}).Options()
	opt.User, opt.Sudo = user, host.SudoAuto
	remote, err := host.Dial(t.Context(), opt)
	require.NoError(t, err)
	defer remote.Close()

	for way, h := range map[string]engine.Host{"locally": local, "with sudo": remote, "as a user": remote.ActAs(user)} {
		_, err := h.Exec(t.Context(), engine.Command{Argv: []string{"sh"}, Stdin: script})
		require.NoError(t, err, way)
	}
}
