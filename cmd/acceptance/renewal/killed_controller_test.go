//go:build full

package renewal_test

import (
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"certbook/cmd/internal/clitest"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// requireSound verifies what must be true after any crash: every key matches its certificate,
// every file can be parsed, and no partly written, parked or secret file is left behind.
func requireSound(t *testing.T, m clitest.Machine) {
	t.Helper()
	for _, name := range clitest.Renewable(m.Tree) {
		cert := m.Tree.Certificate(t, name)
		require.Equal(t, cert.PublicKey, m.Tree.Key(t, name).Public(), "%s: key", name)
	}
	for _, pattern := range []string{
		"/etc/kubernetes/.certbook.*", "/etc/kubernetes/*/.certbook.*", "/etc/kubernetes/*/*/.certbook.*", "/var/lib/kubelet/pki/.certbook.*",
		"/run/certbook/*/*", "/var/lib/certbook/parked/*/*",
	} {
		left, err := filepath.Glob(m.Tree.Path(pattern))
		require.NoError(t, err)
		require.Empty(t, left)
	}
}

// requireUnlocked verifies that no run left its lock behind.
func requireUnlocked(t *testing.T, m clitest.Machine) {
	t.Helper()
	lock, err := os.ReadFile(m.Tree.Path(engine.LockFile))
	if !os.IsNotExist(err) {
		require.NoError(t, err)
		require.Empty(t, string(lock), "a lock is left")
	}
}

// points returns the points at which a renewal can be interrupted.
func points(t *testing.T, m clitest.Machine) []string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "points")
	m.RunUntilKilled(t, 0, file, "run", "renew")
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	list := strings.Split(strings.TrimSpace(string(text)), "\n")
	require.Greater(t, len(list), 40)
	return list
}

// sample returns which of n points to test: all with FAULTS=all, otherwise every twelfth.
func sample(n int) []int {
	step := 12
	if os.Getenv("FAULTS") == "all" {
		step = 1
	}
	var list []int
	for i := 1 + step/2; i <= n; i += step {
		list = append(list, i)
	}
	return list
}

// TestCrash kills the controller at each point of a renewal. Afterwards resume must end
// with a renewed node, rollback with a restored one, and a third run must find nothing to
// do.
func TestCrash(t *testing.T) {
	t.Parallel()
	fresh := clitest.DueMaster(t, "1.34.3")
	for how, connect := range map[string]func(*testing.T, kubeadm.Tree) clitest.Machine{"local": clitest.Local, "ssh": clitest.Remote} {
		t.Run(how, func(t *testing.T) {
			names := points(t, connect(t, fresh.Copy(t)))
			for _, at := range sample(len(names)) {
				cures := []string{"resume", "rollback"}
				if how == "ssh" { // the same points: each has one of them here
					cures = cures[at%2 : at%2+1]
				}
				for _, cure := range cures {
					t.Run(fmt.Sprintf("%03d %s, %s", at, names[at-1], cure), func(t *testing.T) {
						t.Parallel()
						survive(t, connect(t, fresh.Copy(t)), at, cure)
					})
				}
			}
		})
	}
}

func survive(t *testing.T, m clitest.Machine, at int, cure string) {
	old, before := clitest.Certificates(t, m.Tree), clitest.Snapshot(t, m.Tree)
	id := m.RunUntilKilled(t, at, "", "run", "renew")
	_, err := os.Stat(filepath.Join(m.RunDir, id, "audit.jsonl"))
	if err != nil {
		require.Equal(t, before, clitest.Snapshot(t, m.Tree), "the log had not begun")
		return
	}
	var stdout string
	require.Eventually(t, func() bool { // a program that was just being started has the log open until it runs
		_, stdout, _ = clitest.Certbook(t, "runs", "--run-dir", m.RunDir)
		return !strings.Contains(stdout, " running, ")
	}, clitest.Patience, clitest.Tick)
	if history.Dir(m.RunDir).Succeeded(id) { // it was killed after its last event
		requireRenewed(t, m.Tree, old, before)
		if cure == "resume" {
			code, _, stderr := clitest.Certbook(t, "resume", id, "--yes", "--run-dir", m.RunDir)
			require.Equal(t, 1, code)
			require.Contains(t, stderr, "there is nothing to resume")
			return
		}
	} else {
		require.Contains(t, stdout, "cut off")
	}
	resumeOrRollBack(t, m, id, cure, old, before)
}

// resumeOrRollBack resumes an interrupted run or rolls it back, and verifies the result.
func resumeOrRollBack(t *testing.T, m clitest.Machine, id, cure string, old map[string]*x509.Certificate, before map[string]clitest.FileState) {
	t.Helper()
	flags := append([]string{"--yes", "--run-dir", m.RunDir}, m.Flags[2:]...) // the log has --root or the inventory

	if cure == "resume" {
		code, _, stderr := clitest.Certbook(t, append([]string{"resume", id}, flags...)...)
		switch {
		case strings.Contains(stderr, "does not say how it was started"): // the log had not begun
			require.Equal(t, before, clitest.Snapshot(t, m.Tree))
		default:
			require.Zero(t, code, stderr)
			requireRenewed(t, m.Tree, old, before)
			requireUnlocked(t, m)
		}
	} else {
		more := append(flags, "--set", "restart=none", "--set", "verify_served=false")
		code, _, stderr := clitest.Certbook(t, append([]string{"rollback", id}, more...)...)
		if strings.Contains(stderr, "changed nothing; there is nothing to roll back") {
			require.Equal(t, 1, code) // its lock is the next run's to take
		} else {
			want := 0
			if strings.Contains(stderr, "a rollback cannot undo these steps: ") { // the files were restored
				want = 5
			}
			require.Equal(t, want, code, stderr)
			requireUnlocked(t, m)
		}
		require.Equal(t, before, clitest.Snapshot(t, m.Tree))
	}
	requireSound(t, m)
	code, _, stderr := m.Run(t, "run", "renew")
	require.Zero(t, code, stderr)
	requireRenewed(t, m.Tree, old, before)
	after := clitest.Snapshot(t, m.Tree)
	code, _, stderr = m.Run(t, "run", "renew")
	require.Zero(t, code, stderr)
	require.Equal(t, after, clitest.Snapshot(t, m.Tree), "another run changes nothing")
	requireSound(t, m)
	requireUnlocked(t, m)
	logs, err := filepath.Glob(filepath.Join(m.RunDir, "*", "audit.jsonl"))
	require.NoError(t, err)
	cut := 0
	for _, log := range logs {
		code, _, stderr := clitest.Certbook(t, "audit", "verify", log)
		if code != 0 {
			require.Contains(t, stderr, "interrupted or still running")
			cut++
		}
		requireNoSecrets(t, log, m.Tree)
	}
	require.LessOrEqual(t, cut, 2)
}

// TestCrashTwice also kills the resumed run, at the same point as the first one and a
// little later.
func TestCrashTwice(t *testing.T) {
	t.Parallel()
	fresh := clitest.DueMaster(t, "1.34.3")
	names := points(t, clitest.Local(t, fresh.Copy(t)))
	at := slices.Index(names, "before localhost files") + 1
	require.NotZero(t, at)
	for _, second := range []int{4, at / 2, at} {
		for _, cure := range []string{"resume", "rollback"} {
			t.Run(fmt.Sprintf("%d, %s", second, cure), func(t *testing.T) {
				t.Parallel()
				m := clitest.Local(t, fresh.Copy(t))
				old, before := clitest.Certificates(t, m.Tree), clitest.Snapshot(t, m.Tree)
				first := m.RunUntilKilled(t, at, "", "run", "renew")
				id := m.RunUntilKilled(t, second, "", "resume", first)
				require.NotEqual(t, first, id)
				if cure == "resume" {
					resumeOrRollBack(t, m, id, cure, old, before)
					return
				}
				resumeOrRollBack(t, m, first, cure, old, before)
			})
		}
	}
}
