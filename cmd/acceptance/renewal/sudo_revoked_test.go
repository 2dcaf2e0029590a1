//go:build full

package renewal_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"certbook/cmd/internal/clitest"
	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

// TestSudoRevoked removes the permission to use sudo during a renewal. Nothing can be
// changed after that, not even by a rollback, and the run must say so. Once sudo works
// again, resume and rollback must work, too.
func TestSudoRevoked(t *testing.T) {
	t.Parallel()
	fresh := clitest.DueMaster(t, "1.34.3")
	user := hosttest.SudoUser(t, "")
	rule := filepath.Join("/etc/sudoers.d", user)
	granted, err := os.ReadFile(rule)
	require.NoError(t, err)
	for i, before := range []string{"renew", "kubelet_conf"} {
		cures := []string{"resume", "rollback"}
		if os.Getenv("FAULTS") != "all" {
			cures = cures[i : i+1]
		}
		for _, cure := range cures {
			t.Run(fmt.Sprintf("before %s, %s", before, cure), func(t *testing.T) {
				m := as(t, clitest.Remote(t, fresh.Copy(t)), user)
				old, was := clitest.Certificates(t, m.Tree), clitest.Snapshot(t, m.Tree)
				file := filepath.Join(t.TempDir(), "overlay.yaml")
				require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, `version: 1
name: trap
insert:
  - before: %s
    steps:
      - {id: withdraw, action: run-command, with: {argv: [mv, -f, %s, %s], creates: %[3]s}}
  - before: result
    steps:
      - {id: change, action: run-command, with: {argv: ["true"]}}
`, before, rule, "/tmp/"+user), 0o600))
				t.Cleanup(func() { os.Remove("/tmp/" + user) })
				code, _, stderr := m.Run(t, "run", "renew", "-f", file)
				require.Contains(t, []int{1, 5}, code, stderr)
				require.Contains(t, stderr, "sudo")
				runs, err := filepath.Glob(filepath.Join(m.RunDir, "[0-9]*"))
				require.NoError(t, err)
				require.Len(t, runs, 1)
				require.NoError(t, os.WriteFile(rule, granted, 0o440))
				resumeOrRollBack(t, m, filepath.Base(runs[0]), cure, old, was)
			})
		}
	}
}

// as connects to a machine as a user other than root.
func as(t *testing.T, m clitest.Machine, user string) clitest.Machine {
	t.Helper()
	text, err := os.ReadFile(m.Flags[1])
	require.NoError(t, err)
	inventory := filepath.Join(t.TempDir(), "inventory.yaml")
	changed := strings.Replace(string(text), "user: root", "sudo: auto, user: "+user, 1)
	require.NotEqual(t, string(text), changed)
	require.NoError(t, os.WriteFile(inventory, []byte(changed), 0o600))
	m.Flags = append([]string{"-i", inventory}, m.Flags[2:]...)
	return m
}
