//go:build full

package cas_test

import (
	"path/filepath"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// TestHookMakesWorkersTakeTurns has two expired workers, which must not wait for each other, and two that work.
func TestHookMakesWorkersTakeTurns(t *testing.T) {
	t.Parallel()
	m1, _, _ := clitest.MastersOfTwoClusters(t)
	past, future := time.Now().Add(-time.Hour), time.Now().Add(30*time.Minute)
	trees := map[string]kubeadm.Tree{"m1": m1}
	for name, end := range map[string]time.Time{"w1": future, "w2": past, "w3": future, "w4": past} {
		trees[name] = clitest.Worker(t, m1, name, end)
	}
	for playbook, withoutProcesses := range map[string]string{
		"kubelets":  "steps: [{id: api, off: nothing runs here}, {id: kubelet, off: likewise}, {id: heard, off: likewise}, {id: worker_server, off: likewise}]",
		"extend-ca": "vars: {restart: none, verify_served: false}",
	} {
		t.Run(playbook, func(t *testing.T) {
			t.Parallel()
			s := newCASite(t, trees)
			seen, overlay := filepath.Join(t.TempDir(), "seen"), filepath.Join(t.TempDir(), "drain.yaml")
			note := func(id, sign string) string {
				return `{id: ` + id + `, action: run-command, on: controller, when: '"workers" in host.groups', ` +
					`with: {argv: [sh, -c, 'printf %s "$1" >>"$0"', "` + seen + `", "` + sign + `${host.name}"], harmless: true}}`
			}
			nodetest.Put(t, overlay, "version: 1\n"+withoutProcesses+"\ninsert:\n"+
				"- {at: before_host, steps: ["+note("drain", "-")+"]}\n"+
				"- {at: always_after_host, steps: ["+note("uncordon", "+")+"]}\n", 0o600)

			args := append([]string{"run", playbook, "-f", overlay, "--yes", "--run-dir", s.RunDir}, s.Flags...)
			code, stdout, stderr := clitest.Certbook(t, args...)
			require.Contains(t, []int{0, clitest.AttentionCode}, code, stdout+stderr)
			require.Regexp(t, `^(-w[24]){2}(\+w[24]){2}-w1\+w1-w3\+w3$`, nodetest.Text(t, seen), stdout)
		})
	}
}
