//go:build full

package renewal_test

import (
	"crypto/x509"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"certbook/actions/kube/kubetest"
	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// TestSystemdEtcd follows the advice of check on a master of Kubespray, whose CA for etcd ends with its
// certificates and has its key on a member. Nothing runs here; the lab has the processes.
func TestSystemdEtcd(t *testing.T) {
	t.Parallel()
	const ssl = "/etc/ssl/etcd/ssl/"
	tree, member := kubeadm.Layout(t, kubeadm.Options{Version: "1.34.3", ECDSA: true, ExternalEtcd: true}), t.TempDir()
	clitest.Local(t, tree)
	template := func(name string) *x509.Certificate {
		c := &x509.Certificate{NotBefore: time.Now().AddDate(-10, 0, 0), NotAfter: time.Now().AddDate(0, 0, 10), IsCA: name == "ca", BasicConstraintsValid: true}
		c.Subject.CommonName = "etcd-" + name
		return c
	}
	ca := kubetest.Sign(t, template("ca"), nil, kubetest.NewKey(t))
	files := map[string]string{tree.Root + ssl + "ca.pem": string(ca.PEM()), member + ssl + "ca.pem": string(ca.PEM()), member + ssl + "ca-key.pem": string(ca.KeyPEM(t))}
	leaves := map[string]string{"node-m1": tree.Root, "member-e1": member}
	for name, root := range leaves {
		pair := kubetest.Issue(t, ca, template(name))
		files[root+ssl+name+".pem"], files[root+ssl+name+"-key.pem"] = string(pair.PEM()), string(pair.KeyPEM(t))
	}
	manifest := tree.Path("/etc/kubernetes/manifests/kube-apiserver.yaml")
	files[manifest] = strings.NewReplacer(tree.PKI+"/etcd/ca.crt", ssl+"ca.pem", tree.PKI+"/apiserver-etcd-client.crt", ssl+"node-m1.pem",
		tree.PKI+"/apiserver-etcd-client.key", ssl+"node-m1-key.pem").Replace(nodetest.Text(t, manifest))
	files[member+"/etc/systemd/system/etcd.service"] = fmt.Sprintf("[Service]\nExecStart=/bin/etcd --trusted-ca-file=%[1]sca.pem --cert-file=%[1]smember-e1.pem --key-file=%[1]smember-e1-key.pem\n", ssl)
	inventory, runs := filepath.Join(t.TempDir(), "inventory.yaml"), t.TempDir()
	files[inventory] = fmt.Sprintf("version: 1\nhosts:\n  m1: {connection: local, root: %q}\n  e1: {connection: local, root: %q}\ngroups: {masters: {hosts: [m1]}, etcd: {hosts: [e1]}}\n", tree.Root, member)
	for file, text := range files {
		nodetest.Put(t, file, text, 0o600)
	}
	requireAsBefore := func() {
		t.Helper()
		for file, text := range files {
			require.Equal(t, text, nodetest.Text(t, file), file)
		}
	}
	run := func(want int, args ...string) string {
		t.Helper()
		if args = append(args, "-i", inventory, "--set", "verify_served=false"); args[0] != "check" {
			args = append(args, "--set", "restart=none")
		}
		if args[0] == "run" || args[0] == "rollback" {
			args = append(args, "--yes", "--run-dir", runs)
		}
		code, stdout, stderr := clitest.Certbook(t, args...)
		require.Equal(t, want, code, stdout+stderr)
		return stdout + stderr
	}

	advice := run(3, "check")
	require.Contains(t, advice, "certbook run systemd-etcd -i "+inventory)
	require.NotContains(t, advice, "certbook run -i")
	require.NotContains(t, run(0, "plan", "systemd-etcd"), "Needs attention")
	require.NoError(t, os.Rename(member+ssl+"ca-key.pem", member+"/away"))
	require.Contains(t, run(1, "run", "systemd-etcd"), "no host of this run has the key")
	require.NoError(t, os.Rename(member+"/away", member+ssl+"ca-key.pem"))
	requireAsBefore()

	failing := filepath.Join(t.TempDir(), "overlay.yaml")
	nodetest.Put(t, failing, "version: 1\nname: failing\ninsert: [{after: renew_etcd, steps: [{id: fails, action: assert, with: {that: false}}]}]\n", 0o600)
	require.Contains(t, run(1, "run", "systemd-etcd", "-f", failing), "rolled back")
	requireAsBefore()

	renewal := strings.TrimSuffix(strings.Fields(run(0, "run", "systemd-etcd"))[1], ":")
	require.Equal(t, nodetest.Text(t, member+ssl+"ca.pem"), nodetest.Text(t, tree.Root+ssl+"ca.pem"))
	for name, root := range leaves {
		out, err := exec.CommandContext(t.Context(), "openssl", "verify", "-attime", fmt.Sprint(time.Now().AddDate(9, 0, 0).Unix()), "-CAfile", root+ssl+"ca.pem", root+ssl+name+".pem").CombinedOutput()
		require.NoError(t, err, string(out))
	}
	require.NoFileExists(t, tree.Root+ssl+"ca-key.pem")
	run(0, "check")
	require.NotContains(t, run(0, "run", "systemd-etcd"), "changing")

	run(3, "rollback", renewal) // the old ones are due
	requireAsBefore()
}
