//go:build full

package openssh

import (
	"crypto/ed25519"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/ssh"
)

// TestFindsWhatSSHKeygenFinds looks for hosts in generated files, and compares the
// result with ssh-keygen -F.
func TestFindsWhatSSHKeygenFinds(t *testing.T) {
	client(t)
	names := []string{"m1", "m2", "m1.example.com", "10.0.0.1", "[m1]:2222", "[10.0.0.1]:2222", "::1", "[::1]:2222"}
	patterns := append([]string{"*", "m*", "m?", "*.example.com", "!m1", "!*.com", "10.0.*", "[m1]:*", "*:2222", "\\*", "[*]:2222", "#x"}, names...)
	found := 0
	for seed := range uint64(60) {
		r := rand.New(rand.NewPCG(seed, 3))
		var text strings.Builder
		for range 6 {
			some := make([]string, 1+r.IntN(3))
			for i := range some {
				some[i] = patterns[r.IntN(len(patterns))]
			}
			public := make(ed25519.PublicKey, ed25519.PublicKeySize)
			public[0] = byte(r.Uint32())
			key, err := ssh.NewPublicKey(public)
			require.NoError(t, err)
			fmt.Fprintf(&text, "%s %s", strings.Join(some, ","), ssh.MarshalAuthorizedKey(key))
		}
		file := filepath.Join(t.TempDir(), "known_hosts")
		require.NoError(t, os.WriteFile(file, []byte(text.String()), 0o600))
		if seed%3 == 0 {
			out, err := exec.Command("ssh-keygen", "-H", "-f", file).CombinedOutput()
			require.NoError(t, err, "%s", out)
		}
		known, err := ReadKnownHosts(file)
		require.NoError(t, err)
		name := names[r.IntN(len(names))]
		out, _ := exec.Command("ssh-keygen", "-F", name, "-f", file).Output() // 1 when it finds nothing
		var want, got []int
		for line := range strings.Lines(string(out)) {
			var n int
			if _, err := fmt.Sscanf(line, "# Host "+name+" found: line %d", &n); err == nil {
				want = append(want, n)
			}
		}
		for _, k := range known.find(name, false) {
			got = append(got, k.Line)
		}
		require.Equal(t, want, got, "seed %d: %s in\n%s", seed, name, &text)
		found += len(got)
	}
	require.Greater(t, found, 50)
}
