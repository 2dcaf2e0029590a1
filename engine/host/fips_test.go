package host_test

import (
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/engine/host"
	"certbook/engine/host/hosttest"
	"certbook/engine/script"
)

// TestFIPSLogin has an sshd without Curve25519, Ed25519 and ChaCha20, which FIPS mode takes away.
func TestFIPSLogin(t *testing.T) {
	s := hosttest.SSHD(t, hosttest.SSHDOptions{HostKeys: []string{"ecdsa"}, Config: []string{
		"KexAlgorithms ecdh-sha2-nistp256,diffie-hellman-group14-sha256", "Ciphers aes256-gcm@openssh.com,aes256-ctr", "MACs hmac-sha2-256",
		"PubkeyAcceptedAlgorithms ecdsa-sha2-nistp256,rsa-sha2-256",
	}})
	opt := s.Options()
	opt.Identity = append(opt.Identity, t.TempDir()+"/id") // after one that it refuses
	hosttest.Keygen(t, opt.Identity[1], "ecdsa", "")
	public, err := os.ReadFile(opt.Identity[1] + ".pub")
	require.NoError(t, err)
	s.Authorize(t, string(public))
	h, err := host.Dial(t.Context(), opt)
	require.NoError(t, err)
	require.NoError(t, h.Close())
}

// TestFIPSKeys lets openssl read its configuration if the kernel is in FIPS mode.
func TestFIPSKeys(t *testing.T) {
	for mode, want := range map[string]string{"0": "/dev/null", "1": "its own"} {
		root := t.TempDir()
		require.NoError(t, os.MkdirAll(root+"/proc/sys/crypto", 0o755))
		require.NoError(t, os.WriteFile(root+"/proc/sys/crypto/fips_enabled", []byte(mode+"\n"), 0o644))
		require.NoError(t, os.WriteFile(root+"/openssl", []byte("#!/bin/sh\nprintf %s \"${OPENSSL_CONF-its own}\"\n"), 0o755))
		const oneKey = `BEGIN { print "1\npem\n-" }`
		cmd := exec.CommandContext(t.Context(), "sh", "-c", script.Read(os.DirFS("."), "keys.sh"), "sh", "each", "100", oneKey, "", "", root+"/openssl")
		cmd.Env = []string{"CERTBOOK_ROOT=" + root, "PATH=" + root + ":" + os.Getenv("PATH")}
		out, err := cmd.CombinedOutput()
		require.NoError(t, err)
		require.Equal(t, "1,"+want+"\n", string(out))
	}
}
