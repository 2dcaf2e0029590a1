//go:build full

package ssh_test

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"
	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

// TestSilentHosts checks a healthy host, one that accepts connections but never responds,
// and one on which the first command hangs. The table must have the healthy one, and the
// errors must say what to do about the others.
func TestSilentHosts(t *testing.T) {
	t.Parallel()
	hosttest.Needs(t, "ssh-keygen")
	dir := t.TempDir()
	hosttest.Keygen(t, filepath.Join(dir, "key"), "ed25519", "")
	for name, text := range map[string]string{
		"m1/etc/kubernetes/pki/ca.crt": "no certificate", "m3/usr/bin/date": "#!/bin/sh\nexec sleep 600\n",
	} {
		file := filepath.Join(dir, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
		require.NoError(t, os.WriteFile(file, []byte(text), 0o755))
	}
	silent, err := net.Listen("tcp", "127.0.0.1:0") // the kernel accepts
	require.NoError(t, err)
	defer silent.Close()
	inventory := filepath.Join(dir, "inventory.yaml")
	require.NoError(t, os.WriteFile(inventory, fmt.Appendf(nil, `version: 1
ssh: {connect_timeout: 300ms}
hosts:
  m1: {connection: local, root: %[1]s/m1}
  m2: {address: 127.0.0.1, ssh: {port: %[2]d, identity: [%[1]s/key]}}
  m3: {connection: local, root: %[1]s/m3, ssh: {command_timeout: 1s}}
groups: {masters: {hosts: [m1, m2, m3]}}
`, dir, silent.Addr().(*net.TCPAddr).Port), 0o600))

	began := time.Now()
	code, stdout, stderr := clitest.Certbook(t, "check", "--all", "-i", inventory, "--ssh-config", "none", "--set", "verify_served=false")
	require.Less(t, time.Since(began), time.Minute)
	require.Equal(t, 1, code)
	require.Regexp(t, `(?m)^m1 +ca +UNREADABLE `, stdout)
	require.Contains(t, stderr, "m2: 127.0.0.1:"+fmt.Sprint(silent.Addr().(*net.TCPAddr).Port)+" accepts connections, but the SSH handshake takes longer than 300ms; check whether sshd hangs there")
	require.Contains(t, stderr, "m3: expiry: clock: date -u +%s.%N: still running after 1s")
	require.Regexp(t, "certbook: could not check m2, m3\nnext: to check only the other hosts: certbook check .* --limit '!m2,!m3'", stderr)

	code, _, stderr = clitest.Certbook(t, "check", "-i", inventory, "--set", "verify_served=false", "--limit", "!m2,!m3")
	require.Equal(t, 3, code, "as told: %s", stderr)
}
