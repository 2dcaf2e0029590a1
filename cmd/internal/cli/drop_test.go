//go:build full

package cli

import (
	"os"
	"strings"
	"testing"

	"certbook/actions/node/nodetest"

	"github.com/stretchr/testify/require"
)

// These tests drop keys in the sandbox after somebody has moved or copied them.

func TestDropKeepsAKeyThatWasTakenAway(t *testing.T) {
	t.Parallel()
	s := newCustomized(t)
	rotate := func(code int, stage string) {
		s.exits(t, code, "certbook", "run", "rotate-ca", "--yes", "-i", s.inventory, "--set", "cas=[front-proxy-ca]", "--set", "stage="+stage)
	}
	s.exits(t, 0, "certbook", "run", "--yes", "-i", s.inventory) // Afterwards nothing else needs attention.
	rotate(attentionCode, "sign")
	for _, master := range []string{"/m1", "/m2", "/m3"} {
		require.NoError(t, os.Remove(s.dir+master+pkiDir+"front-proxy-ca.key"))
	}
	require.Contains(t, s.exits(t, attentionCode, "certbook", "check", "-i", s.inventory), "has that key only in /var/lib/certbook/rotation")
	rotate(0, "drop")
	base := s.dir + "/m3" + pkiDir + "front-proxy-ca"
	require.Equal(t, askOpenSSL(t, "x509", "-in", base+".crt", "-noout", "-pubkey"), askOpenSSL(t, "pkey", "-in", base+".key", "-pubout"))
}

func TestDropNamesACopyOfTheOldKey(t *testing.T) {
	t.Parallel()
	s := newCustomized(t)
	rotate := func(code int, stage string) string {
		return s.exits(t, code, "certbook", "run", "rotate-sa-key", "--yes", "-i", s.inventory, "--set", "stage="+stage)
	}
	s.exits(t, 0, "certbook", "run", "--yes", "-i", s.inventory)
	const flag, copied = "    - --service-account-key-file=", "/etc/kubernetes/old-sa.pem"
	manifest := s.dir + "/m2/etc/kubernetes/manifests/kube-apiserver.yaml"
	original := nodetest.Text(t, manifest)
	nodetest.Put(t, s.dir+"/m2"+copied, nodetest.Text(t, s.dir+"/m2"+pkiDir+"sa.pub"), 0o600)
	nodetest.Put(t, manifest, strings.Replace(original, flag, flag+copied+"\n"+flag, 1), 0o600)

	require.Contains(t, rotate(attentionCode, "sign"), copied)
	require.Contains(t, rotate(attentionCode, "drop"), copied)
	require.Len(t, blocks(nodetest.Text(t, s.dir+"/m1"+pkiDir+"sa.pub")), 2, "nothing was dropped")
	nodetest.Put(t, manifest, original, 0o600)
	rotate(0, "drop")
}
