//go:build full

package cas_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestTheSandboxIsJudgedLikeARealMaster has damage that only the flags of the manifests and the host name reveal.
func TestTheSandboxIsJudgedLikeARealMaster(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 300*24*time.Hour, func(string) {})
	s.Ends(0, "check", "--limit", "m1,m2") // The API server of m3 is due in every sandbox.
	copyOver := func(from, to string) { nodetest.Put(t, s.Dir+to, nodetest.Text(t, s.Dir+from), 0o600) }
	for _, extension := range []string{".crt", ".key"} {
		copyOver("/m1"+clitest.PKIDir+"apiserver-kubelet-client"+extension, "/m1"+clitest.PKIDir+"front-proxy-client"+extension)
	}
	const kubelet = "/var/lib/kubelet/pki/kubelet-client-2026.pem"
	copyOver("/m3"+kubelet, "/m2"+kubelet)

	said := strings.Join(strings.Fields(s.Ends(3, "check")), " ")
	require.Contains(t, said, "front-proxy-client.crt is not signed by the CA in")
	require.Contains(t, said, "the kubelet must be system:node:m2")
	s.Ends(0, "run", "--yes")
	s.Ends(0, "check")
	current := s.Dir + "/m2/var/lib/kubelet/pki/kubelet-client-current.pem"
	if target, _ := os.Readlink(current); filepath.IsAbs(target) && !strings.HasPrefix(target, s.Dir) {
		current = s.Dir + "/m2" + target
	}
	require.Contains(t, askOpenSSL(t, "x509", "-in", current, "-noout", "-subject"), "system:node:m2")
}
