//go:build full

package ssh_test

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"
	"certbook/engine/host/hosttest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// explains checks that a text says what is wrong and what to do, in these words, and that in its last
// message only commands are longer than a line.
func explains(t *testing.T, text string, want ...string) {
	t.Helper()
	_, last, _ := strings.Cut("\n"+text, "\ncertbook: ")
	for line := range strings.SplitSeq(last, "\n") {
		if len(line) > 80 {
			require.Regexp(t, `^next: |^ +certbook |^\S+$|'`, line)
		}
	}
	flat := strings.Join(strings.Fields(text), " ")
	for _, w := range want {
		require.Contains(t, flat, w)
	}
}

// TestMistakesWithHosts has the likely mistakes about a host behind a real sshd. docs/ssh.md
// lists them with all others.
func TestMistakesWithHosts(t *testing.T) {
	t.Parallel()
	s := hosttest.SSHD(t, hosttest.SSHDOptions{})
	password, none := hosttest.SudoUser(t, "secret"), hosttest.SudoUser(t, "secret")
	require.NoError(t, os.Remove("/etc/sudoers.d/"+none))
	hosttest.Keygen(t, s.Dir+"/other", "ed25519", "")
	_, closed, err := net.SplitHostPort(hosttest.Refusing(t))
	require.NoError(t, err)
	for name, c := range map[string]struct {
		change func(*site)
		want   []string
	}{
		"wrong user": {
			func(c *site) { c.ssh["user"] = "admin" },
			[]string{"rejects the login of user admin with these keys", "check the name of the user, or add one of the keys to authorized_keys there"},
		},
		"no sudo": {
			func(c *site) { c.ssh["user"] = none },
			[]string{"sudo"},
		},
		"password wanted": {
			func(c *site) { c.ssh["user"] = password },
			[]string{"use --ask-sudo-pass or --sudo-password-file"},
		},
		"host key unknown": {
			func(c *site) { require.NoError(t, os.Remove(c.knownHosts)) },
			[]string{"unknown host key", "compare the fingerprint on the host", "--accept-new"},
		},
		"host key changed": {
			func(c *site) {
				line := fmt.Sprintf("[127.0.0.1]:%d %s\n", s.Port, publicKeyFile(t, s.Dir+"/other.pub"))
				require.NoError(t, os.WriteFile(c.knownHosts, []byte(line), 0o600))
			},
			[]string{"THE HOST KEY HAS CHANGED", "man-in-the-middle attack", "ssh-keygen -R"},
		},
		"port closed": {
			func(c *site) { c.ssh["port"] = closed },
			[]string{"127.0.0.1:" + closed + ": connection refused", "check the address and port in the inventory, and that sshd is running"},
		},
		"name that does not resolve": {
			func(c *site) { c.address = "m1.invalid" },
			[]string{"m1.invalid", "resolve", "set the host's address in the inventory"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			site := newSite(t, s, "root")
			c.change(site)
			code, text := clitest.CertbookOnTerminal(t, "run", filepath.Join(site.dir, "p.yaml"), "-i", site.inventory(t), "--yes",
				"--run-dir", filepath.Join(site.dir, "runs"), "--ssh-config", site.sshConfig)
			require.Equal(t, 1, code)
			explains(t, text, c.want...)
			require.NoFileExists(t, site.made)
		})
	}
}

func publicKeyFile(t *testing.T, file string) string {
	t.Helper()
	data, err := os.ReadFile(file)
	require.NoError(t, err)
	return regexp.MustCompile(`^\S+ \S+`).FindString(string(data))
}

// TestMistakesWithMasters has those that show only on a master, here one of a real kubeadm.
func TestMistakesWithMasters(t *testing.T) {
	t.Parallel()
	fresh := clitest.DueMaster(t, "1.34.3")
	for name, c := range map[string]struct {
		change func(*testing.T, kubeadm.Tree)
		code   int
		want   []string
	}{
		"kubeadm missing": {
			func(t *testing.T, tree kubeadm.Tree) {
				require.NoError(t, os.Remove(tree.Path("/usr/local/bin/kubeadm")))
			}, 1,
			[]string{"there is no kubeadm on this host", "install the version of the cluster"},
		},
		"full disk": {
			func(t *testing.T, tree kubeadm.Tree) { clitest.SmallDisk(t, tree, "size=2m") }, 1,
			[]string{"/etc/kubernetes has only 2 MiB free, and needs 100"},
		},
		"expired CA": {
			func(t *testing.T, tree kubeadm.Tree) {
				kubeadm.Reissue(t, tree, []string{"ca"}, time.Now().Add(-48*time.Hour), time.Now().Add(-24*time.Hour))
			}, 1,
			[]string{"CA ca expired", "renewing certificates does not help"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := clitest.Local(t, fresh.Copy(t))
			c.change(t, m.Tree)
			code, text := clitest.CertbookOnTerminal(t, append([]string{"run", "--yes", "--run-dir", m.RunDir, "--root", m.Tree.Root}, clitest.IdleFlags("renew")...)...)
			require.Equal(t, c.code, code)
			explains(t, text, c.want...)
		})
	}
	t.Run("nothing due", func(t *testing.T) {
		t.Parallel()
		s := clitest.NewSandbox(t, 10*24*time.Hour, func(string) {}) // A timer is only suggested after a run with restarts.
		root := filepath.Join(s.Dir, "m1")
		args := []string{"run", "--yes", "--run-dir", s.Runs, "--root", root}
		code, text := clitest.CertbookOnTerminal(t, args...)
		require.Zero(t, code)
		require.Contains(t, text, "\nto renew automatically from now on:\n  certbook install-timer --root "+root+" ")
		code, text = clitest.CertbookOnTerminal(t, args...)
		require.Zero(t, code)
		require.Regexp(t, `(?i)nothing|no certificate`, text)
		require.NotContains(t, text, "install-timer")
	})
}
