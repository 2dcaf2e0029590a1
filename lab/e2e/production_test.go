//go:build e2e

package e2e_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestProductionExample has the production environment of the examples protect a renewal and a rotation. Both are
// killed while they change the second master, and resumed.
func TestProductionExample(t *testing.T) {
	reset(t)
	haproxy, err := lab.BalancerAdmin(t.Context())
	require.NoError(t, err)
	messages := make(chan string, 10)
	chat := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // The test misses the message if that fails.
		messages <- string(body)
	}))
	defer chat.Close()
	useProduction(t, haproxy, chat.URL)
	require.NoError(t, lab.Expire(t.Context(), 24*time.Hour, lab.Nodes...))

	for _, run := range []struct {
		playbook, killedIn string
		exitCode           int
	}{{"renew", "renew", 0}, {"rotate-ca", "sign_leaves", attention}} {
		before := serials(t)
		postponed := play(t, run.playbook, "--set", "window=[{days: ["+time.Now().AddDate(0, 0, 3).Format("Mon")+"]}]")
		require.Equal(t, "ok", postponed.Outcome, postponed.stderr)
		require.Equal(t, attention, postponed.code)
		require.Equal(t, before, serials(t), "the window is closed")

		runs := killAt(t, "m2", run.killedIn, run.playbook, "--set", "window=[{days: [mon-sun]}]")
		require.Equal(t, []string{"m2", lab.Nodes[1].Name}, outOfService(t, haproxy))
		shell(t, lab.Nodes[0], "test -s /var/lib/etcd/before-"+run.playbook+".db")

		resumes(t, runs, run.exitCode)
		require.Empty(t, outOfService(t, haproxy))
		require.NotEqual(t, before, serials(t))
		requireServesDisk(t)
		require.Len(t, messages, 1)
		require.Contains(t, <-messages, "production: "+run.playbook+" has succeeded, and has changed [m1, m2, m3]")
		leading(t)
	}
}

// useProduction gives the lab's inventory the rules and variables of the production example until the test ends.
func useProduction(t *testing.T, haproxy []string, webhook string) {
	t.Helper()
	rules, err := filepath.Abs("../../playbooks/examples/environments/rules.yaml")
	require.NoError(t, err)
	example, err := os.ReadFile(filepath.Join(filepath.Dir(rules), "production.yaml"))
	require.NoError(t, err)
	_, vars, _ := strings.Cut(string(example), "\nvars:\n")
	vars, _, _ = strings.Cut(vars, "\n\n")
	command, err := json.Marshal(haproxy)
	require.NoError(t, err)

	file := lab.Path("inventory.yaml")
	original, err := os.ReadFile(file)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, os.WriteFile(file, original, 0o600)) })
	// The lab's load balancer has no sshd, so this machine stands for it.
	text := strings.Replace(string(original), "groups:\n", "  lb1: {connection: local}\ngroups:\n", 1)
	text += fmt.Sprintf("overlays: [%q]\nvars:\n%s\n  haproxy: %s\n  webhook: %s\n", rules, vars, command, webhook)
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
}

// outOfService returns the servers that an administrator has taken out of haproxy, and the nodes that are cordoned.
func outOfService(t *testing.T, haproxy []string) []string {
	t.Helper()
	ask := exec.CommandContext(t.Context(), haproxy[0], haproxy[1:]...)
	ask.Stdin = strings.NewReader("show servers state apis\n")
	states, err := ask.Output()
	require.NoError(t, err)
	var out []string
	for line := range strings.Lines(string(states)) {
		const name, adminState = 3, 6 // the columns srv_name and srv_admin_state
		if f := strings.Fields(line); len(f) > adminState && f[1] == "apis" && f[adminState] != "0" {
			out = append(out, f[name])
		}
	}
	var cordoned string
	eventually(t, func() (err error) {
		cordoned, err = lab.Kubectl(t.Context(), "get", "nodes", "-o", "jsonpath={.items[?(@.spec.unschedulable)].metadata.name}")
		return err
	})
	return append(out, strings.Fields(cordoned)...)
}
