package openssh

import (
	"crypto/ed25519"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/ssh"
)

// BenchmarkKnownHosts looks for one host of a fleet.
func BenchmarkKnownHosts(b *testing.B) {
	key, err := ssh.NewPublicKey(make(ed25519.PublicKey, ed25519.PublicKeySize))
	require.NoError(b, err)
	var text strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&text, "m%d,10.0.%d.%d %s", i, i/256, i%256, ssh.MarshalAuthorizedKey(key))
	}
	file := filepath.Join(b.TempDir(), "known_hosts")
	require.NoError(b, os.WriteFile(file, []byte(text.String()), 0o600))
	for b.Loop() {
		known, err := ReadKnownHosts(file)
		require.NoError(b, err)
		require.Len(b, known.Keys(HostName{Host: "m500", Port: 22}), 1)
	}
}
