//go:build linux && full

package sequences

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The replaced files of the extension have a certificate of the revoked key, which lasts longer than that of its successor.
func TestLostCAComesBackWithoutItsRevokedKey(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	const options = " cas=[front-proxy-ca] restart=none verify_served=false"
	c.doAll("run extend-ca ca_validity=5000d" + options + "; run rotate-ca" + options + "; run rotate-ca stage=drop" + options)
	c.do("move m1,m2,m3 pki/front-proxy-ca.crt")

	c.do("rollback 1 --force restart=none verify_served=false")
	require.Contains(t, c.last().errors, "no option overrides this")
	require.False(t, c.last().op.Changed())
	c.requireMended()
}
