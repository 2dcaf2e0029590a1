//go:build full

package renewal_test

import (
	"bytes"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// currentPEMOf returns the file that the link clitest.CurrentPEM refers to.
func currentPEMOf(t *testing.T, tree kubeadm.Tree) string {
	t.Helper()
	file, err := os.Readlink(tree.Path(clitest.CurrentPEM))
	require.NoError(t, err)
	return file
}

// TestTrapWorkers repairs a worker whose kubelet could not renew its certificate in time,
// with a request that a master signs, and does not change the other workers.
func TestTrapWorkers(t *testing.T) {
	t.Parallel()
	master := clitest.DueMaster(t, "1.34.3")
	clitest.Local(t, master)
	lost := clitest.Worker(t, master, "w1", time.Now().Add(-40*24*time.Hour))
	well := clitest.Worker(t, master, "w2", time.Now().Add(100*24*time.Hour))
	thief := clitest.Worker(t, master, "w3", time.Now().Add(-time.Hour))
	own, err := os.ReadFile(thief.Path(currentPEMOf(t, thief)))
	require.NoError(t, err)
	other, err := os.ReadFile(well.Path(currentPEMOf(t, well)))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(thief.Path(currentPEMOf(t, thief)), append(other[:bytes.Index(other, []byte("-----END CERTIFICATE"))], own[bytes.Index(own, []byte("-----END CERTIFICATE")):]...), 0o600))
	dir := t.TempDir()
	inventory, exchange := filepath.Join(dir, "inventory.yaml"), filepath.Join(dir, "requests")
	require.NoError(t, os.WriteFile(inventory, fmt.Appendf(nil, `version: 1
hosts:
  m1: {connection: local, root: %q}
  w1: {connection: local, root: %q}
  w2: {connection: local, root: %q}
  w3: {connection: local, root: %q}
groups: {masters: {hosts: [m1]}, workers: {hosts: [w1, w2, w3]}}
`, master.Root, lost.Root, well.Root, thief.Root), 0o600))
	run := func(limit string) (int, string) {
		t.Helper()
		args := []string{"run", "kubelets", "--yes", "--limit", limit, "--run-dir", filepath.Join(dir, "runs"), "-i", inventory, "--set", "exchange=" + exchange}
		code, stdout, stderr := clitest.Certbook(t, append(args, clitest.Overlay(t, "- {id: api, off: nothing runs here}\n- {id: kubelet, off: likewise}\n- {id: heard, off: likewise}\n- {id: worker_server, off: likewise}\n")...)...)
		return code, stdout + stderr
	}
	wasMaster, wasWell, wasLost := clitest.Snapshot(t, master), clitest.Snapshot(t, well), lost.Certificate(t, "kubelet.conf")
	code, said := run("all")
	require.Equal(t, 0, code, said)
	require.Equal(t, "system:node:w3", thief.Certificate(t, "kubelet.conf").Subject.CommonName, "it has shown the certificate of w2, but gets its own")
	is := lost.Certificate(t, "kubelet.conf")
	require.Equal(t, wasLost.Subject.String(), is.Subject.String())
	require.NotEqual(t, wasLost.PublicKey, is.PublicKey)
	require.True(t, is.NotAfter.After(time.Now().Add(300*24*time.Hour)))
	require.NoError(t, is.CheckSignatureFrom(master.Certificate(t, "ca")))
	require.Equal(t, is.PublicKey, lost.Key(t, "kubelet.conf").Public())
	require.Equal(t, wasMaster, clitest.Snapshot(t, master))
	require.Equal(t, wasWell, clitest.Snapshot(t, well))
	require.NoError(t, filepath.WalkDir(exchange, func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			data, readErr := os.ReadFile(path)
			require.NoError(t, readErr)
			require.NotContains(t, string(data), "PRIVATE KEY", path)
		}
		return err
	}))

	after := clitest.Snapshot(t, lost)
	code, said = run("!w3")
	require.Equal(t, 0, code, said)
	require.Equal(t, after, clitest.Snapshot(t, lost), "a second run changes nothing")
	require.Contains(t, said, "renewal is due now", "the master has ten days left, and not only the last hour counts")

	clitest.CopyFile(t, master.KeyFile("ca"), lost.KeyFile("ca"))
	kubeadm.Reissue(t, lost, []string{"kubelet.conf"}, time.Now().Add(-365*24*time.Hour), time.Now().Add(-time.Minute))
	require.NoError(t, os.Remove(lost.KeyFile("ca")))
	code, said = run("!w3")
	require.Equal(t, 0, code, said)
	require.True(t, lost.Certificate(t, "kubelet.conf").NotAfter.After(time.Now()), "also a year later, with the old requests still there")
}

// TestTrapPrivileged applies the suggested fix for a certificate that still has the group
// system:masters from before kubeadm 1.29.
func TestTrapPrivileged(t *testing.T) {
	t.Parallel()
	tree := kubeadm.Layout(t, kubeadm.Options{Version: "1.34.3", ECDSA: true})
	m := clitest.Local(t, tree)
	regroup(t, tree, "apiserver-kubelet-client", "system:masters")
	code, said, _ := m.Run(t, "check")
	require.Equal(t, 0, code, said)
	require.Contains(t, said, "apiserver-kubelet-client.crt has the group system:masters")
	cure := regexp.MustCompile(`mv (\S+) (\S+) /root/ && kubeadm (init phase certs apiserver-kubelet-client --cert-dir /etc/kubernetes/pki)`).FindStringSubmatch(said)
	require.NotNil(t, cure, said)
	require.NoError(t, os.Remove(tree.Path(cure[1])))
	require.NoError(t, os.Remove(tree.Path(cure[2])))
	out := tree.Run(t, strings.Fields(cure[3])...)
	require.Zero(t, out.Code, out.Stderr)
	require.Equal(t, []string{"kubeadm:cluster-admins"}, tree.Certificate(t, "apiserver-kubelet-client").Subject.Organization)
	_, said, _ = m.Run(t, "check")
	require.NotContains(t, said, "system:masters")

	// That for admin.conf ends so.
	require.NoError(t, os.Remove(tree.Path("/etc/kubernetes/admin.conf")))
	clitest.PutFile(t, tree, "/root/kubeadm.yaml", "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\nkubernetesVersion: v1.34.3\ncontrolPlaneEndpoint: 10.0.0.9:6443\n")
	out = tree.Run(t, "init", "phase", "kubeconfig", "admin", "--config", "/root/kubeadm.yaml")
	require.Zero(t, out.Code, out.Stderr)
	require.Equal(t, []string{"kubeadm:cluster-admins"}, tree.Certificate(t, "admin.conf").Subject.Organization)
	require.Equal(t, "https://10.0.0.9:6443", field(t, tree, "/etc/kubernetes/admin.conf", "server"))
}

// regroup issues a certificate again with a different group.
func regroup(t *testing.T, tree kubeadm.Tree, name, group string) {
	t.Helper()
	c, key := tree.Certificate(t, name), tree.Key(t, name)
	c.Subject.Organization, c.RawSubject = []string{group}, nil
	der, err := x509.CreateCertificate(rand.Reader, c, tree.Certificate(t, "ca"), key.Public(), tree.Key(t, "ca"))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(tree.CertFile(name), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o644))
}
