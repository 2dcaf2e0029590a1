//go:build compat

package compat

import (
	"crypto/tls"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestRecordOfNames loses a certificate to which the release has added a name. No other master has that name, and no
// backup does, so it can only come back from the certificates.json that the release has left on the host.
func TestRecordOfNames(t *testing.T) {
	const (
		record = "box/m2/var/lib/certbook/certificates.json"
		peer   = "box/m2/etc/kubernetes/pki/etcd/peer"
		added  = "only-m2.example"
	)
	eachReleaseSince(t, "0.7.0", func(u *upgrade) {
		u.sandbox("--expired")
		u.want(0, u.old, repairAll)
		u.want(0, u.old, "run --yes --limit m2 --set names=[etcd-peer] --set add_sans=["+added+"]"+allMasters)
		stored := read(u, u.dir, record)
		namesAfterLoss := func() []string {
			require.NoError(u, os.Remove(u.path(peer+".crt")))
			u.want(0, u.now, repairAll)
			pair, err := tls.LoadX509KeyPair(u.path(peer+".crt"), u.path(peer+".key"))
			require.NoError(u, err)
			return pair.Leaf.DNSNames
		}

		require.Contains(u, namesAfterLoss(), added)
		u.keeps("certificates.json", u.fields(stored), u.fields(read(u, u.dir, record)))

		require.NoError(u, os.Remove(u.path(record)))
		require.NoError(u, os.RemoveAll(u.path("box/m2/var/lib/certbook/replaced")))
		require.NotContains(u, namesAfterLoss(), added, "the name has come from somewhere else, so this test proves nothing")
	})
}
