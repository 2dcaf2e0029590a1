//go:build full

package host_test

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/engine/host"
	"certbook/engine/host/hosttest"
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
