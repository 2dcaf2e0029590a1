//go:build full

package renewal_test

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// behind connects to the machine through a cutter.
func behind(t *testing.T, m clitest.Machine) (clitest.Machine, *cutter) {
	t.Helper()
	text, err := os.ReadFile(m.Flags[1])
	require.NoError(t, err)
	port := regexp.MustCompile(`port: (\d+)`).FindSubmatch(text)
	require.NotNil(t, port)
	c := newCutter(t, "127.0.0.1:"+string(port[1]))
	_, own, err := net.SplitHostPort(c.Addr().String())
	require.NoError(t, err)
	inventory := filepath.Join(t.TempDir(), "inventory.yaml")
	changed := strings.Replace(string(text), "port: "+string(port[1]), "port: "+own, 1)
	known := regexp.MustCompile(`known_hosts: \[(.*?)\]`).FindStringSubmatch(changed)
	require.NotNil(t, known)
	file := filepath.Join(t.TempDir(), "known_hosts") // the key is known by the other port
	require.NoError(t, os.WriteFile(inventory, []byte(strings.Replace(changed, known[1], strconv.Quote(file), 1)), 0o600))
	m.Flags = append([]string{"-i", inventory, "--accept-new"}, m.Flags[2:]...)
	return m, c
}

// setSSH adds a setting, such as "reconnect: 0s", to the inventory of a machine.
func setSSH(t *testing.T, m clitest.Machine, setting string) {
	t.Helper()
	text, err := os.ReadFile(m.Flags[1])
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(m.Flags[1], []byte(strings.Replace(string(text), "ssh: {", "ssh: {"+setting+", ", 1)), 0o600))
}

// TestConnectionLost cuts the connection after many different numbers of bytes, and the run must renew the node all the
// same. Without ssh.reconnect, resume must end with a renewed node, and rollback with a restored one.
func TestConnectionLost(t *testing.T) {
	t.Parallel()
	fresh := clitest.DueMaster(t, "1.34.3")
	total := traffic(t, fresh)
	pieces := 3
	if os.Getenv("FAULTS") == "all" {
		pieces = 40
	}
	for i := 1; i <= pieces; i++ {
		at := total*i/(pieces+1) + i
		for _, how := range []cutKind{reset, unheard} {
			t.Run(fmt.Sprintf("%d of %d, %s", i, pieces, how), func(t *testing.T) {
				t.Parallel()
				m, c := behind(t, clitest.Remote(t, fresh.Copy(t)))
				c.after(at, how)
				requireSurvives(t, m)
			})
		}
		if isInSample := i%8 == 2; !isInSample {
			continue
		}
		for _, cure := range []string{"resume", "rollback"} {
			t.Run(fmt.Sprintf("%d of %d, %s", i, pieces, cure), func(t *testing.T) {
				t.Parallel()
				cutAt(t, fresh, at, cure)
			})
		}
	}
}

// requireSurvives requires that a renewal loses its connection, and leaves what an uninterrupted one does. That includes
// all that a rollback needs.
func requireSurvives(t *testing.T, m clitest.Machine) {
	t.Helper()
	old, before := clitest.Certificates(t, m.Tree), clitest.Snapshot(t, m.Tree)
	m, counter := withEffects(t, m)
	code, stdout, stderr := m.Run(t, "run", "renew")
	require.Zero(t, code, stderr)
	require.Subset(t, counter.effects(), map[string]int{"orders": 1, "restarts": 1}, stderr)
	require.Contains(t, stderr, "node is back")
	require.Regexp(t, `renewed +11 certificates`, stdout)
	requireRenewed(t, m.Tree, old, before)
	requireSound(t, m)
	requireUnlocked(t, m)

	code, stderr = continueRun(t, m, "rollback", clitest.IdleFlags("rollback")...)
	require.Zero(t, code, stderr)
	require.Equal(t, before, clitest.Snapshot(t, m.Tree))
}

// continueRun resumes the first run of a machine, or rolls it back.
func continueRun(t *testing.T, m clitest.Machine, command string, flags ...string) (code int, stderr string) {
	t.Helper()
	runs, err := filepath.Glob(filepath.Join(m.RunDir, "[0-9]*"))
	require.NoError(t, err)
	args := []string{command, filepath.Base(runs[0]), "--yes", "--run-dir", m.RunDir, "--ssh-config", "none"}
	code, _, stderr = clitest.Certbook(t, append(args, flags...)...)
	return code, stderr
}

// traffic returns the number of bytes that a renewal sends and receives.
func traffic(t *testing.T, fresh kubeadm.Tree) int {
	t.Helper()
	m, c := behind(t, clitest.Remote(t, fresh.Copy(t)))
	m, _ = withEffects(t, m)
	code, _, stderr := m.Run(t, "run", "renew")
	require.Zero(t, code, stderr)
	c.mu.Lock()
	defer c.mu.Unlock()
	require.Greater(t, c.seen, 100_000)
	return c.seen
}

func cutAt(t *testing.T, fresh kubeadm.Tree, at int, cure string) {
	m, c := behind(t, clitest.Remote(t, fresh.Copy(t)))
	old, before := clitest.Certificates(t, m.Tree), clitest.Snapshot(t, m.Tree)
	setSSH(t, m, "reconnect: 0s")
	c.after(at, reset)
	counted, _ := withEffects(t, m)
	code, _, _ := counted.Run(t, "run", "renew")
	require.Contains(t, []int{1, 5}, code)
	runs, err := filepath.Glob(filepath.Join(m.RunDir, "[0-9]*"))
	require.NoError(t, err)
	require.Len(t, runs, 1)
	resumeOrRollBack(t, m, filepath.Base(runs[0]), cure, old, before)
}

// TestNetworkPause stops all traffic with a host for a while, as when a node is paused or the network fails. The
// connection outlasts a short pause, and is replaced after a long one.
func TestNetworkPause(t *testing.T) {
	t.Parallel()
	fresh := clitest.DueMaster(t, "1.34.3")
	total := traffic(t, fresh)
	long, keepalive, parts := 10*time.Second, "2s", []int{2}
	if os.Getenv("FAULTS") == "all" {
		long, keepalive, parts = 70*time.Second, "15s", []int{1, 2, 3} // 15s is the default
	}
	t.Run("short", func(t *testing.T) {
		t.Parallel()
		m, c := behind(t, clitest.Remote(t, fresh.Copy(t)))
		c.pauseAfter(total/2, 2*time.Second)
		code, _, stderr := m.Run(t, "run", "renew")
		require.Zero(t, code, stderr)
		require.NotContains(t, stderr, "was lost")
		c.mu.Lock()
		defer c.mu.Unlock()
		require.Greater(t, c.seen, total/2, "there was a pause")
	})
	for _, part := range parts {
		t.Run(fmt.Sprintf("%d of 4", part), func(t *testing.T) {
			t.Parallel()
			m, c := behind(t, clitest.Remote(t, fresh.Copy(t)))
			setSSH(t, m, "keepalive: "+keepalive)
			c.pauseAfter(total*part/4, long)
			requireSurvives(t, m)
		})
	}
}
