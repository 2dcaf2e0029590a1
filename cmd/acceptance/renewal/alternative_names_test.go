//go:build full

package renewal_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"certbook/actions/kube/certificate"
	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// TestNamesWithRealAPIServer changes the names of a kube-apiserver that reloads its certificate. kubectl is the judge.
func TestNamesWithRealAPIServer(t *testing.T) {
	t.Parallel()
	tree := kubeadm.Layout(t, kubeadm.Options{Version: "1.34.3", ECDSA: true, Endpoint: "-"})
	api := tree.StartAPI(t, "1.34.3")
	m := clitest.Remote(t, tree)
	require.NoError(t, os.Remove(tree.Path("/usr/local/bin/kubectl")))
	require.NoError(t, os.Symlink(api.Kubectl, tree.Path("/usr/local/bin/kubectl")))
	kubectl := func(args ...string) (string, error) {
		cmd := exec.CommandContext(t.Context(), api.Kubectl, append([]string{"--kubeconfig", tree.CertFile("admin.conf")}, args...)...)
		cmd.Env = []string{"HOME=" + m.RunDir + "/.home"}
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	const maps = "/api/v1/namespaces/kube-system/configmaps"
	configMap := func(name, key, text string) string {
		return fmt.Sprintf(`{"metadata": {"name": %q}, "data": {%q: %q, "other": "kept"}}`, name, key, text)
	}
	stored := func() string {
		out, err := kubectl("get", "--raw", maps+"/kubeadm-config")
		require.NoError(t, err, out)
		require.Contains(t, out, `"other":"kept"`)
		return regexp.MustCompile(`"ClusterConfiguration":"([^"]*)"`).FindStringSubmatch(out)[1]
	}
	flags := append(clitest.Overlay(t, "- {id: verify, with: {enabled: false}}\n- {id: verify_sans, retry: {attempts: 180, delay: 1s}}\n"), m.Flags...)
	renew := func(command string, set ...string) (code int, said string) {
		args := append([]string{command, "--run-dir", m.RunDir, "--set", "restart=none"}, flags...)
		for _, s := range set {
			args = append(args, "--set", s)
		}
		if command == "run" {
			args = append(args, "--yes")
		}
		code, stdout, stderr := clitest.Certbook(t, args...)
		return code, strings.Join(strings.Fields(stdout+stderr), " ")
	}
	first := clitest.Snapshot(t, tree)
	refused := func(set, want string) {
		t.Helper()
		code, said := renew("run", set)
		require.Equal(t, 1, code)
		require.Contains(t, said, want)
		require.Contains(t, said, "nothing was changed")
	}

	require.NoError(t, api.Send("POST", maps, configMap("kubeadm-config", "ClusterConfiguration", "apiServer: [\n")))
	refused("add_sans=[api.example]", "kubeadm-config: ClusterConfiguration: not valid YAML")
	require.NoError(t, api.Send("PUT", maps+"/kubeadm-config", configMap("kubeadm-config", "ClusterConfiguration", "apiServer:\n  certSANs:\n  - wanted.example\nclusterName: x\n")))

	_, said := renew("plan")
	advice := regexp.MustCompile(`to add them, renew with --set '(add_sans=.*?)\]'`).FindStringSubmatch(said)
	require.NotNil(t, advice, said)
	code, said := renew("run", advice[1]+", api.example, 192.0.2.7]")
	require.Zero(t, code)
	require.NotContains(t, said, "to add them")
	added := regexp.MustCompile(`run (\S+): ok`).FindStringSubmatch(said)[1]
	for name, valid := range map[string]bool{"wanted.example": true, "api.example": true, "192.0.2.7": true, "node-a": true, "other.example": false} {
		out, err := kubectl("--tls-server-name", name, "get", "--raw", "/version")
		require.Equal(t, valid, err == nil, "%s: %s", name, out)
	}
	require.Equal(t, `apiServer:\n  certSANs:\n    - wanted.example\n    - api.example\n    - 192.0.2.7\nclusterName: x\n`, stored())

	require.NoError(t, api.Send("POST", maps, configMap("kube-proxy", "kubeconfig.conf", "clusters: [{cluster: {server: 'https://api.example:6443'}}]")))
	refused("remove_sans=[api.example]", "api.example is in use, by ConfigMap kube-system/kube-proxy")

	code, _, _ = clitest.Certbook(t, "rollback", added, "--yes", "--run-dir", m.RunDir, "--set", "restart=none", "--set", "verify_served=false")
	require.Zero(t, code)
	require.Equal(t, first, clitest.Snapshot(t, tree))
	require.Equal(t, `apiServer:\n  certSANs:\n    - wanted.example\nclusterName: x\n`, stored())

	code, _ = renew("run", "remove_sans=[wanted.example]")
	require.Zero(t, code)
	require.Equal(t, `apiServer: {}\nclusterName: x\n`, stored())
}

// TestNamesOfThreeMasters has masters with names of their own, whose API servers are processes.
func TestNamesOfThreeMasters(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 200*24*time.Hour, func(string) {})
	names := func() (all [][]string) {
		for _, host := range []string{"m1", "m2", "m3"} {
			chain, err := certificate.ParseChain([]byte(nodetest.Text(t, filepath.Join(s.Dir, host, "etc/kubernetes/pki/apiserver.crt"))))
			require.NoError(t, err)
			all = append(all, certificate.SANs(chain[0]))
		}
		return all
	}
	own := names()
	require.NotEqual(t, own[0], own[1])

	plan := s.Ends(0, "plan", "--set", "add_sans=[api.example]")
	require.Contains(t, plan, "apiserver: to add api.example")
	require.NotRegexp(t, "if needed|depending on", plan)
	unchanged := clitest.Overlay(t, "- {id: renew, with: {add_sans: []}}\n- {id: verify_sans, retry: {attempts: 1}}\n")
	require.Contains(t, s.Ends(1, append([]string{"run", "--yes", "--set", "add_sans=[api.example]"}, unchanged...)...), "is not valid for api.example")
	require.Contains(t, s.Ends(0, "run", "--yes", "--set", "add_sans=[api.example]"), "api.example: by a handshake under this name")
	added := names()
	for i := range own {
		require.ElementsMatch(t, append([]string{"DNS:api.example"}, own[i]...), added[i])
	}

	last := slices.IndexFunc(own[2], func(name string) bool { return !slices.Contains(own[0], name) })
	_, name, _ := strings.Cut(own[2][last], ":")
	require.Contains(t, s.Ends(1, "run", "--yes", "--set", "remove_sans=[api.example, "+name+"]"), name+" is in use")
	nodetest.Put(t, s.Dir+"/w1/etc/kubernetes/kubelet.conf", `current-context: c
contexts: [{name: c, context: {cluster: k, user: u}}]
clusters: [{name: k, cluster: {server: "https://api.example:6443"}}]
users: [{name: u, user: {}}]
`, 0o600)
	withWorker := s
	withWorker.Inventory = s.Dir + "/worker.yaml"
	nodetest.Put(t, withWorker.Inventory, fmt.Sprintf(`version: 1
hosts: {m1: {connection: local, root: %[1]s/m1, vars: {remove_sans: [api.example]}}, w1: {connection: local, root: %[1]s/w1}}
groups: {masters: {hosts: [m1]}, workers: {hosts: [w1]}}
`, s.Dir), 0o600)
	require.Contains(t, withWorker.Ends(1, "run", "--yes"), "w1: worker_sans: remove_sans: api.example is in use, by /etc/kubernetes/kubelet.conf")
	require.Equal(t, added, names(), "not even the first master")
	s.Ends(0, "run", "--yes", "--set", "remove_sans=[api.example]")
	require.Equal(t, own, names())
}
