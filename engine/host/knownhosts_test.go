package host

import (
	"crypto/ed25519"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/ssh"

	"certbook/engine/host/openssh"
)

func TestRecordAtOnce(t *testing.T) {
	file := filepath.Join(t.TempDir(), "known_hosts")
	var keys []ssh.PublicKey
	for range 8 {
		pub, _, err := ed25519.GenerateKey(rand.Reader)
		require.NoError(t, err)
		key, err := ssh.NewPublicKey(pub)
		require.NoError(t, err)
		keys = append(keys, key)
	}
	// A long file widens the window between reading and writing.
	line := "other.example " + strings.TrimSpace(string(ssh.MarshalAuthorizedKey(keys[0]))) + "\n"
	const others = 500
	require.NoError(t, os.WriteFile(file, []byte(strings.Repeat(line, others)), 0o600))
	start := make(chan struct{})
	var all sync.WaitGroup
	for i := range 32 {
		all.Go(func() {
			<-start
			name := openssh.HostName{Host: fmt.Sprintf("m%d", i%len(keys)), Port: 22}
			tr := &hostKeyVerifier{name: name, files: []string{file}, accept: true}
			if err := tr.check("", nil, keys[i%len(keys)]); err != nil {
				t.Error(err)
			}
		})
	}
	close(start)
	all.Wait()
	data, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, len(keys), strings.Count(string(data), "\n")-others, "a key was recorded twice, or never")

	other := &hostKeyVerifier{name: openssh.HostName{Host: "m0"}, files: []string{file}, accept: true}
	require.ErrorIs(t, other.check("", nil, keys[1]), ErrHostKeyChanged)
}

func TestPinnedKeyOverridesKnownHosts(t *testing.T) {
	pinned, recorded := newSigner(t).PublicKey(), newSigner(t).PublicKey()
	file := filepath.Join(t.TempDir(), "known_hosts")
	require.NoError(t, os.WriteFile(file, append([]byte("m1 "), ssh.MarshalAuthorizedKey(recorded)...), 0o600))
	m1 := &hop{acceptNew: true}
	m1.HostName, m1.Port, m1.KnownHosts = "m1", 22, []string{file}

	withoutPin, err := m1.verifier()
	require.NoError(t, err)
	require.NoError(t, withoutPin.verify(recorded))

	m1.hostKeys = []string{string(ssh.MarshalAuthorizedKey(pinned))}
	withPin, err := m1.verifier()
	require.NoError(t, err)
	require.NoError(t, withPin.verify(pinned))
	err = withPin.verify(recorded)
	require.ErrorIs(t, err, ErrHostKeyChanged)
	require.ErrorContains(t, err, "pin the new key")

	m1.hostKeys = []string{"no key"}
	_, err = m1.verifier()
	require.ErrorContains(t, err, "invalid host key")
}

func TestPinnedKeyOverridesAuthority(t *testing.T) {
	authority := newSigner(t)
	cert := &ssh.Certificate{Key: newSigner(t).PublicKey(), CertType: ssh.HostCert, ValidBefore: ssh.CertTimeInfinity}
	require.NoError(t, cert.SignCert(rand.Reader, authority))
	file := filepath.Join(t.TempDir(), "known_hosts")
	require.NoError(t, os.WriteFile(file, append([]byte("@cert-authority m1 "), ssh.MarshalAuthorizedKey(authority.PublicKey())...), 0o600))
	known, err := openssh.ReadKnownHosts(file)
	require.NoError(t, err)
	v := &hostKeyVerifier{name: openssh.HostName{Host: "m1", Port: 22}, known: known}
	require.NoError(t, v.verify(cert))

	v.pinned = []openssh.Recorded{{Key: newSigner(t).PublicKey()}}
	require.ErrorIs(t, v.verify(cert), ErrHostKeyChanged)
}
