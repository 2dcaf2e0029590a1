//go:build bench

package bench_test

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/lab/kubeadm"
)

// TestLargeCluster makes plans for a master whose real API server has NODES nodes, and twice as many
// TLS Secrets. What must be found is spread over all pages, up to the last object. A renewal reads only
// the leases of nodes, and its plan no Secrets, so the second plan has the steps that read them all.
func TestLargeCluster(t *testing.T) {
	nodes, err := strconv.Atoi(cmp.Or(os.Getenv("NODES"), "5000"))
	require.NoError(t, err, "NODES")
	require.True(t, nodes > 0 && nodes%20 == 0, "NODES must be a multiple of 20")
	const version = "1.34.3"
	certbook := build(t, "certbook/cmd/certbook")
	tree := kubeadm.Layout(t, kubeadm.Options{Version: version, Endpoint: "-", Remaining: 8 * 24 * time.Hour})
	api := tree.StartAPI(t, version)
	silent, unready := addNodes(t, api, nodes)
	copies := addSecrets(t, api, tree, 2*nodes)

	manifests, err := filepath.Glob(tree.Path("/etc/kubernetes/manifests/*"))
	require.NoError(t, err)
	for _, file := range manifests { // the other components do not run, and are not looked for at another address
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(file, bytes.ReplaceAll(text, []byte("127.0.0.1"), []byte(api.Address)), 0o600))
	}
	programs := containers(t)
	require.NoError(t, os.Remove(filepath.Join(programs, "kubectl")))
	for _, program := range []string{api.Kubectl, kubeadm.Binary(t, version)} {
		require.NoError(t, os.Symlink(program, filepath.Join(programs, filepath.Base(program))))
	}
	inventory := fleetOf(t, tree, api.Address, programs).inventory(t, 1, 0, nil)
	plan := func(name, playbook string, want ...string) client {
		c := client{name: name, want: want[0], argv: []string{
			"sh", "-c", `"$@" || [ $? = 3 ]`, "sh", certbook, "plan", playbook, "-i", inventory, "--ssh-config", "none", "--run-dir", t.TempDir(),
		}}
		out, err := exec.Command(c.argv[0], append(c.argv[1:], "-o", "json")...).CombinedOutput()
		require.NoError(t, err, "%s", out)
		for _, finding := range want {
			require.True(t, bytes.Contains(out, []byte(finding)), "%s has lost %s: %.2000s", c.name, finding, warnings.FindAll(out, -1))
		}
		return c
	}
	both := write(t, t.TempDir(), "both.yaml", "version: 1\nname: both\nplays:\n- {name: both, hosts: masters, steps: [{id: a, action: preflight}, {id: b, action: check-cluster}]}\n")
	race(t, fmt.Sprintf("A cluster of %d nodes and %d TLS Secrets", nodes, 2*nodes), 1, []client{
		{
			name: "kubectl get nodes,secrets -A", want: fmt.Sprintf("tls-%05d", 2*nodes-1),
			argv: []string{api.Kubectl, "--kubeconfig", tree.CertFile("admin.conf"), "--cache-dir", t.TempDir(), "get", "nodes,secrets", "-A"},
		},
		plan("certbook plan", "renew", silent...),
		plan("a plan of preflight and check-cluster", both, slices.Concat(copies, silent, unready)...),
	})
}

// warnings matches what a plan says about lists that it could not read.
var warnings = regexp.MustCompile(`cannot (look|check).*`)

// addNodes adds nodes of a usual size with their leases. It returns the names of those that no longer
// report, and of those that report but are not ready.
func addNodes(t *testing.T, api kubeadm.API, n int) (silent, unready []string) {
	t.Helper()
	name := func(i int) string { return fmt.Sprintf("worker-%05d", i) }
	isSilent, isUnready := func(i int) bool { return (i+2)%(n/5) == 0 }, func(i int) bool { return (i+1)%(n/10) == 0 }
	var images []string
	for i := range 30 {
		images = append(images, fmt.Sprintf(`{"names":["registry.example/team/app-%d@sha256:%064[1]d","registry.example/team/app-%[1]d:v1.2.3"],"sizeBytes":123456789}`, i))
	}
	api.Create(t, "/api/v1/nodes", n, func(i int) string {
		ready := "True"
		if isSilent(i) || isUnready(i) {
			ready = "False"
		}
		return fmt.Sprintf(`{"metadata":{"name":%q,"labels":{"kubernetes.io/hostname":%[1]q}},"status":{"conditions":[{"type":"Ready","status":%q}],"images":[%s]}}`,
			name(i), ready, strings.Join(images, ","))
	})
	api.Create(t, "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases", n, func(i int) string {
		renewed := time.Now().Add(time.Hour) // no kubelet renews it
		if isSilent(i) {
			renewed = time.Now().Add(-time.Hour)
		}
		return fmt.Sprintf(`{"metadata":{"name":%q},"spec":{"holderIdentity":%[1]q,"renewTime":%q}}`, name(i), renewed.UTC().Format("2006-01-02T15:04:05.000000Z"))
	})
	for i := range n {
		if isSilent(i) {
			silent = append(silent, name(i))
		} else if isUnready(i) {
			unready = append(unready, name(i))
		}
	}
	return silent, unready
}

// addSecrets adds Secrets with a certificate, its key and its CA. It returns the names of the forty
// with a copy of a client certificate for etcd.
func addSecrets(t *testing.T, api kubeadm.API, tree kubeadm.Tree, n int) (copies []string) {
	t.Helper()
	field := func(file string) string {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		return base64.StdEncoding.EncodeToString(text)
	}
	ca, key, server, client := field(tree.CertFile("ca")), field(tree.KeyFile("apiserver")), field(tree.CertFile("apiserver")), field(tree.CertFile("apiserver-etcd-client"))
	secret := func(cert string) func(int) string {
		return func(i int) string {
			return fmt.Sprintf(`{"metadata":{"name":"tls-%05d"},"type":"kubernetes.io/tls","data":{"ca.crt":%q,"tls.crt":%q,"tls.key":%q}}`, i, ca, cert, key)
		}
	}
	const copied = 40
	api.Create(t, "/api/v1/namespaces/default/secrets", n, secret(server))
	api.Create(t, "/api/v1/namespaces/kube-system/secrets", copied, secret(client))
	for i := range copied {
		copies = append(copies, fmt.Sprintf("kube-system/tls-%05d", i))
	}
	return copies
}
