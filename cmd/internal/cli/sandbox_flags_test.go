//go:build full

package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/actions/node/nodetest"
)

// TestTheSandboxIsJudgedLikeARealMaster has damage that only the flags of the manifests and the host name reveal.
func TestTheSandboxIsJudgedLikeARealMaster(t *testing.T) {
	t.Parallel()
	s := newSandbox(t, 300*24*time.Hour, func(string) {})
	s.ends(0, "check", "--limit", "m1,m2") // The API server of m3 is due in every sandbox.
	copyOver := func(from, to string) { nodetest.Put(t, s.dir+to, nodetest.Text(t, s.dir+from), 0o600) }
	for _, extension := range []string{".crt", ".key"} {
		copyOver("/m1"+pkiDir+"apiserver-kubelet-client"+extension, "/m1"+pkiDir+"front-proxy-client"+extension)
	}
	const kubelet = "/var/lib/kubelet/pki/kubelet-client-2026.pem"
	copyOver("/m3"+kubelet, "/m2"+kubelet)

	said := strings.Join(strings.Fields(s.ends(3, "check")), " ")
	require.Contains(t, said, "front-proxy-client.crt is not signed by the CA in")
	require.Contains(t, said, "the kubelet must be system:node:m2")
	s.ends(0, "run", "--yes")
	s.ends(0, "check")
	current := s.dir + "/m2/var/lib/kubelet/pki/kubelet-client-current.pem"
	if target, _ := os.Readlink(current); filepath.IsAbs(target) && !strings.HasPrefix(target, s.dir) {
		current = s.dir + "/m2" + target
	}
	require.Contains(t, askOpenSSL(t, "x509", "-in", current, "-noout", "-subject"), "system:node:m2")
}
