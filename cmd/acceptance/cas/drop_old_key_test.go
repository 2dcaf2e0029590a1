//go:build full

package cas_test

import (
	"os"
	"strings"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// These tests drop keys in the sandbox after somebody has moved or copied them.

func TestDropKeepsAKeyThatWasTakenAway(t *testing.T) {
	t.Parallel()
	s := clitest.NewCustomized(t)
	rotate := func(code int, stage string) {
		s.Exits(t, code, "certbook", "run", "rotate-ca", "--yes", "-i", s.Inventory, "--set", "cas=[front-proxy-ca]", "--set", "stage="+stage)
	}
	s.Exits(t, 0, "certbook", "run", "--yes", "-i", s.Inventory) // Afterwards nothing else needs attention.
	rotate(clitest.AttentionCode, "sign")
	for _, master := range []string{"/m1", "/m2", "/m3"} {
		require.NoError(t, os.Remove(s.Dir+master+clitest.PKIDir+"front-proxy-ca.key"))
	}
	require.Contains(t, s.Exits(t, clitest.AttentionCode, "certbook", "check", "-i", s.Inventory), "has that key only in /var/lib/certbook/rotation")
	rotate(0, "drop")
	base := s.Dir + "/m3" + clitest.PKIDir + "front-proxy-ca"
	require.Equal(t, askOpenSSL(t, "x509", "-in", base+".crt", "-noout", "-pubkey"), askOpenSSL(t, "pkey", "-in", base+".key", "-pubout"))
}

func TestDropNamesACopyOfTheOldKey(t *testing.T) {
	t.Parallel()
	s := clitest.NewCustomized(t)
	rotate := func(code int, stage string) string {
		return s.Exits(t, code, "certbook", "run", "rotate-sa-key", "--yes", "-i", s.Inventory, "--set", "stage="+stage)
	}
	s.Exits(t, 0, "certbook", "run", "--yes", "-i", s.Inventory)
	const flag, copied = "    - --service-account-key-file=", "/etc/kubernetes/old-sa.pem"
	manifest := s.Dir + "/m2/etc/kubernetes/manifests/kube-apiserver.yaml"
	original := nodetest.Text(t, manifest)
	nodetest.Put(t, s.Dir+"/m2"+copied, nodetest.Text(t, s.Dir+"/m2"+clitest.PKIDir+"sa.pub"), 0o600)
	nodetest.Put(t, manifest, strings.Replace(original, flag, flag+copied+"\n"+flag, 1), 0o600)

	require.Contains(t, rotate(clitest.AttentionCode, "sign"), copied)
	require.Contains(t, rotate(clitest.AttentionCode, "drop"), copied)
	require.Len(t, blocks(nodetest.Text(t, s.Dir+"/m1"+clitest.PKIDir+"sa.pub")), 2, "nothing was dropped")
	nodetest.Put(t, manifest, original, 0o600)
	rotate(0, "drop")
}
