//go:build full

package ssh_test

import (
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"
	"certbook/engine/host/hosttest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// TestOneCheckOfAHost has a master with busybox's timeout, on which Certbook itself runs.
func TestOneCheckOfAHost(t *testing.T) {
	t.Parallel()
	hosttest.Needs(t, "busybox")
	busybox, err := exec.LookPath("busybox")
	require.NoError(t, err)
	m := clitest.Local(t, clitest.DueMaster(t, "1.34.3"))
	require.NoError(t, os.Symlink(busybox, m.Tree.Path("/usr/local/bin/timeout")))
	before := clitest.Snapshot(t, m.Tree)
	for _, args := range [][]string{
		{"ping"},
		append([]string{"run", "--unattended", "--try", "--run-dir", m.RunDir}, clitest.IdleFlags("renew")...),
		append([]string{"run", "--yes", "--run-dir", m.RunDir}, clitest.IdleFlags("renew")...),
	} {
		code, stdout, stderr := clitest.Certbook(t, append(args, m.Flags...)...)
		require.Equal(t, 1, code)
		require.Contains(t, strings.Join(strings.Fields(stdout+stderr), " "), "the host has only busybox's version of timeout")
	}
	require.Equal(t, before, clitest.Snapshot(t, m.Tree))
}

// TestKeysOfCAsStayOutOfSudosLog moves keys between masters whose login shell is fish, and whose sudo logs
// all input and output.
func TestKeysOfCAsStayOutOfSudosLog(t *testing.T) {
	t.Parallel()
	hosttest.Needs(t, "fish")
	user, logs := hosttest.SudoUser(t, ""), t.TempDir()
	require.NoError(t, exec.Command("usermod", "-s", "/usr/bin/fish", user).Run())
	rules := fmt.Sprintf("Defaults:%s log_input, log_output, !compress_io, iolog_dir=%s\n%[1]s ALL=(ALL) NOPASSWD: ALL\n", user, logs)
	require.NoError(t, os.WriteFile("/etc/sudoers.d/"+user, []byte(rules), 0o440))

	m1, m2, _ := clitest.MastersOfTwoClusters(t)
	inventory := "version: 1\ngroups: {masters: {hosts: [m1, m2]}}\nhosts:\n"
	for name, tree := range map[string]kubeadm.Tree{"m1": m1, "m2": m2} {
		s := clitest.ServeSSH(t, tree)
		inventory += fmt.Sprintf("  %s: {address: 127.0.0.1, ssh: {user: %s, port: %d, identity: [%s], known_hosts: [%s], connect_timeout: 1m}}\n",
			name, user, s.Port, s.Identity, s.KnownHosts)
	}
	site := clitest.Machine{Flags: []string{"-i", filepath.Join(t.TempDir(), "inventory.yaml"), "--ssh-config", "none"}, RunDir: t.TempDir()}
	nodetest.Put(t, site.Flags[1], inventory, 0o600)

	require.NoError(t, os.Remove(m2.Path(clitest.PKIDir+"ca.key")))
	code, _, _ := site.Run(t, "run", "restore-ca")
	require.Zero(t, code)
	require.Equal(t, nodetest.Text(t, m1.Path(clitest.PKIDir+"ca.key")), nodetest.Text(t, m2.Path(clitest.PKIDir+"ca.key")))
	withoutAPI := clitest.Overlay(t, "- {id: all_masters, off: no API server runs}\n")
	code, _, _ = site.Run(t, append([]string{"run", "rotate-sa-key"}, withoutAPI...)...)
	require.Equal(t, clitest.AttentionCode, code)
	own := filepath.Join(t.TempDir(), "config")
	code, _, _ = site.Run(t, "kubeconfig", "--kubeconfig", own, "--run-dir", site.RunDir)
	require.Equal(t, clitest.AttentionCode, code, "no API server can accept the certificate")
	require.Contains(t, nodetest.Text(t, own), "client-key-data")

	streams, err := filepath.Glob(logs + "/*/*/*/std*")
	require.NoError(t, err)
	var log strings.Builder
	for _, file := range streams {
		log.WriteString(nodetest.Text(t, file))
	}
	require.True(t, strings.Contains(log.String(), "certbook-ready"), "sudo has logged the streams")
	caKey := strings.Split(nodetest.Text(t, m1.Path(clitest.PKIDir+"ca.key")), "\n")[1]
	const pemKey = "-----BEGIN EC PRIVATE KEY-----\nM" // The scripts have only the first line.
	for _, secret := range []string{caKey, pemKey, "PRIVATE KEY-----\nMII", base64.StdEncoding.EncodeToString([]byte(pemKey[:30]))} {
		require.False(t, strings.Contains(log.String(), secret), "sudo's log has %q", secret)
	}
}
