//go:build full

package renewal_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"
	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

// TestTimerRenewsTheCopyOfAnAdministrator begins with a copy that an earlier renewal has left behind.
func TestTimerRenewsTheCopyOfAnAdministrator(t *testing.T) {
	t.Parallel()
	s := clitest.NewCustomized(t)
	admin, copied := s.Dir+"/m1/etc/kubernetes/admin.conf", s.Dir+"/m1/home/ops/.kube/config"
	old := nodetest.Text(t, admin)
	nodetest.Put(t, copied, old, 0o640)
	timer, check := []string{"certbook", "run", "--unattended", "-i", s.Inventory}, []string{"certbook", "check", "-i", s.Inventory}
	bySudo := func(command []string) []string { return slices.Concat([]string{"env", "SUDO_USER=ops"}, command) }

	require.Contains(t, s.Exits(t, 3, timer...), "kubeconfig_users")
	s.Exits(t, 3, "certbook", "repair", "--yes", "-i", s.Inventory)
	require.Equal(t, old, nodetest.Text(t, copied), "nothing says that ops is an administrator")
	require.Contains(t, s.Exits(t, 3, "certbook", "status"), "kubeconfig_users")
	require.Regexp(t, `config has a copy of admin.conf that expires on \S+\s+certbook run`, s.Exits(t, 3, bySudo(check)...))

	s.Exits(t, 0, bySudo(timer)...)
	require.Equal(t, nodetest.Text(t, admin), nodetest.Text(t, copied))
	info, err := os.Stat(copied)
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o640), info.Mode())
	require.NoDirExists(t, s.Dir+"/m2/home/ops/.kube")
	s.Exits(t, 0, check...)
	s.Exits(t, 0, "certbook", "status")

	logs := s.Runs().Logs()
	s.Exits(t, 0, bySudo([]string{"certbook", "rollback", "--yes", logs[len(logs)-1]})...)
	require.Equal(t, old, nodetest.Text(t, copied))
}

// TestCopyOfTheSSHUser has a home outside /home, which later cannot be written.
func TestCopyOfTheSSHUser(t *testing.T) {
	t.Parallel()
	user := hosttest.SudoUser(t, "")
	m := as(t, clitest.Remote(t, clitest.DueMaster(t, "1.34.3")), user)
	home, err := os.MkdirTemp("", "certbook-home-") // The user could not enter t.TempDir.
	require.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(home) })
	admin, copied := m.Tree.Path("/etc/kubernetes/admin.conf"), filepath.Join(home, ".kube/config")
	nodetest.Put(t, copied, nodetest.Text(t, admin), 0o600)
	require.NoError(t, exec.Command("chown", "-R", user, home).Run())
	require.Eventually(t, func() bool { // Another test may hold the lock of the password file.
		return exec.Command("usermod", "-d", home, user).Run() == nil
	}, 20*time.Second, 100*time.Millisecond)

	code, stdout, stderr := m.Run(t, "run", "renew")
	require.Zero(t, code, stdout+stderr)
	renewed := nodetest.Text(t, admin)
	require.Equal(t, renewed, nodetest.Text(t, copied))

	require.NoError(t, os.Chmod(copied, 0o400))
	code, stdout, stderr = m.Run(t, "run", "renew", "--set", "force=true", "--set", "names=[admin.conf]")
	require.Zero(t, code, "the copy is not due\n%s", stdout+stderr)
	require.Contains(t, stdout, copied+" is not writable")
	require.NotEqual(t, renewed, nodetest.Text(t, admin))
	require.Equal(t, renewed, nodetest.Text(t, copied))
}
