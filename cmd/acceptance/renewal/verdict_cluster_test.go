//go:build full

package renewal_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"
	"certbook/engine/host/hosttest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// seenFrom is an inventory with one master, over SSH, and a worker that cannot be reached. Its API
// server, which a script stands in for, also knows the master node-b.
type seenFrom struct {
	*testing.T
	tree           kubeadm.Tree
	dir, inventory string

	isInLastDays bool // The timer then exits with 4.
}

// newSeenFrom serves the certificates of node-a, and those of node-b, which have so long left.
func newSeenFrom(t *testing.T, left time.Duration) seenFrom {
	t.Helper()
	s := seenFrom{T: t, tree: good(t, "1.34.3"), dir: t.TempDir()}
	other := kubeadm.Layout(t, kubeadm.Options{Version: "1.34.3", ECDSA: true, Node: "node-b", Shared: &s.tree, Remaining: left})
	own := s.tree.Serve(t)
	var pods, containers []string
	for node, address := range map[string]string{"node-a": own, "node-b": other.Serve(t)} {
		pods = append(pods, fmt.Sprintf(`{"metadata": {"annotations": {"kubernetes.io/config.mirror": "1"}}, "spec": {"nodeName": %q}, "status": {"hostIP": %q}}`, node, address))
	}
	for i, name := range []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"} {
		manifest := "/etc/kubernetes/manifests/" + name + ".yaml" // nothing of this machine is asked
		clitest.PutFile(t, s.tree, manifest, strings.NewReplacer("https://127.0.0.1:2379,", "", "127.0.0.1", own).Replace(clitest.FileText(t, s.tree, manifest)))
		containers = append(containers, fmt.Sprintf(`{"id": "%064d", "metadata": {"name": %q}, "state": "CONTAINER_RUNNING", "createdAt": "%d", "labels": {"io.kubernetes.container.name": %[2]q, `+
			`"io.kubernetes.pod.name": "%[2]s-node-a", "io.kubernetes.pod.namespace": "kube-system", "io.kubernetes.pod.uid": "%032[1]d"}}`, i, name, time.Now().Add(time.Hour).UnixNano()))
	}
	nodetest.Put(t, s.dir+"/pods", `{"items": [`+strings.Join(pods, ", ")+`]}`, 0o600)
	nodetest.Put(t, s.dir+"/crictl", "#!/bin/sh\necho '{\"containers\": ["+strings.Join(containers, ", ")+"]}'\n", 0o700)
	nodetest.Put(t, s.dir+"/kubectl", `#!/bin/sh
case "$*" in
*/pods?*) cat "${0%/*}/pods" ;;
*/kube-node-lease/leases?*) cat "${0%/*}/leases" ;;
*/kube-public/configmaps?*) echo '{"items": []}' ;;
*/nodes?*) echo '{"items": [{"metadata": {"name": "w1"}, "status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}}]}' ;;
*) echo 'Error from server (NotFound)' >&2; exit 1 ;;
esac
`, 0o700)
	s.workerHeard(time.Now().Add(time.Hour))
	require.NoError(t, os.Symlink(s.tree.Binary, s.dir+"/kubeadm"))
	sshd := hosttest.SSHD(t, hosttest.SSHDOptions{Binds: map[string]string{
		"/etc/kubernetes": s.tree.Path("/etc/kubernetes"), "/var/lib/kubelet": s.tree.Path("/var/lib/kubelet"), "/root/.kube": t.TempDir(), "/usr/local/sbin": s.dir,
	}})
	s.inventory = filepath.Join(t.TempDir(), "inventory.yaml")
	nodetest.Put(t, s.inventory, fmt.Sprintf(`version: 1
ssh: {user: root, port: %d, identity: [%s], known_hosts: [%s], connect_timeout: 1m}
hosts: {m1: {address: 127.0.0.1}, w1: {connection: local, root: /nonexistent}}
groups: {masters: {hosts: [m1]}, workers: {hosts: [w1]}}
`, sshd.Port, sshd.Identity, sshd.KnownHosts), 0o600)
	return s
}

func (s seenFrom) workerHeard(at time.Time) {
	nodetest.Put(s.T, s.dir+"/leases", fmt.Sprintf(`{"items": [{"metadata": {"name": "w1"}, "spec": {"renewTime": %q}}]}`, at.UTC().Format(time.RFC3339)), 0o600)
}

// ends requires an exit code of check and of an unattended run, and returns what they and status say.
func (s seenFrom) ends(want int, flags ...string) (check, timer, status string) {
	s.Helper()
	hosts, runs := append([]string{"-i", s.inventory, "--ssh-config", "none"}, flags...), s.TempDir()
	var said []string
	for _, args := range [][]string{append([]string{"check"}, hosts...), append([]string{"run", "--unattended", "--set", "restart=none", "--run-dir", runs}, hosts...), {"status", "--run-dir", runs}} {
		code, stdout, stderr := clitest.Certbook(s.T, args...)
		if args[0] == "run" && s.isInLastDays {
			require.Equal(s, 4, code)
		} else {
			require.Equal(s, want, code)
		}
		said = append(said, stdout+stderr)
	}
	return said[0], said[1], said[2]
}

func TestWorkerIsNamed(t *testing.T) {
	t.Parallel()
	s := newSeenFrom(t, 0)
	check, timer, status := s.ends(3)
	require.Contains(t, check, "not checked: node-b; workers, not checked: w1; ")
	for _, said := range []string{check, timer, status} {
		require.Contains(t, said, "cannot check w1, whose certificates have never been read")
	}

	check, timer, status = s.ends(0, "--limit", "!workers")
	require.Regexp(t, `^m1: all \d+ certificates are valid and in use; .*not checked: node-b; not tried: some webhooks, the API server.s connections\n$`, check)
	require.Empty(t, timer)
	require.Contains(t, status, "not checked   node-b\n")

	s.workerHeard(time.Now().Add(-time.Hour))
	check, timer, status = s.ends(3)
	for _, said := range []string{check, timer, status} {
		require.Regexp(t, `the kubelet of the worker w1 has not reported (?s:.*)\n +certbook run kubelets -i `+s.inventory+" --ssh-config none( --run-dir \\S+)?\n", said)
	}
}

func TestForgottenMasterIsNamed(t *testing.T) {
	t.Parallel()
	s := newSeenFrom(t, 48*time.Hour)
	s.isInLastDays = true
	check, timer, status := s.ends(3)
	for _, said := range []string{check, timer, status} {
		require.Contains(t, said, "the master node-b was not checked, and its certificate apiserver expires on ")
	}
	require.Contains(t, status, "renew again   overdue since ")
}

// TestNewCAOnOneOfSeveral has a new front-proxy-ca, which the other master may lack. A run refuses
// then, so it is not the advice.
func TestNewCAOnOneOfSeveral(t *testing.T) {
	t.Parallel()
	s := newSeenFrom(t, 0)
	require.NoError(t, os.Remove(s.tree.CertFile("front-proxy-ca")))
	require.NoError(t, os.Remove(s.tree.KeyFile("front-proxy-ca")))
	require.Zero(t, s.tree.Run(t, "init", "phase", "certs", "front-proxy-ca", "--config", s.tree.Config).Code)
	hosts := []string{"-i", s.inventory, "--ssh-config", "none"}
	code, _, stderr := clitest.Certbook(t, append([]string{"plan", "--set", "restart=none"}, hosts...)...)
	require.Equal(t, 1, code)
	require.Contains(t, stderr, "other masters were not checked")
	code, stdout, _ := clitest.Certbook(t, append([]string{"check"}, hosts...)...)
	require.Equal(t, 3, code)
	require.Regexp(t, `front-proxy-client.crt is not signed by .*\n +run 'certbook check -i INVENTORY[^']*' with an inventory of all masters`, stdout)
	require.NotContains(t, stdout, "certbook run")
}
