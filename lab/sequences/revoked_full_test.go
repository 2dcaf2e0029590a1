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
	c.doAll("run extend-ca ca_validity=5000d" + options + "; run rotate-ca" + options + "; run rotate-ca" + options + "; run rotate-ca stage=drop" + options)
	c.do("move m1,m2,m3 pki/front-proxy-ca.crt")

	c.do("rollback 1 --force restart=none verify_served=false")
	require.Contains(t, c.last().errors, "no option overrides this")
	require.NotContains(t, c.last().errors, "try again")
	require.False(t, c.last().op.Changed())
	c.requireMended()
}

func TestBackingOutDoesNotClearARevocation(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	const options = " cas=[front-proxy-ca] restart=none verify_served=false"
	c.doAll("run rotate-ca" + options + "; run rotate-ca stage=sign" + options + "; run rotate-ca stage=drop" + options + "; restore m1,m2,m3 1 etc")
	c.doAll("run rotate-ca" + options + "; run rotate-ca stage=back" + options + "; run rotate-ca stage=back" + options)
	require.Contains(t, c.checkOutput(), "has a key that a rotation has revoked")
}

// m1 comes back from the middle of a rotation. It has the key that remains only among those that the rotation keeps.
func TestRestoredMasterIsTheOnlyOneWithTheKey(t *testing.T) {
	t.Parallel()
	for name, stages := range map[string][2]string{"forward": {"trust", "drop"}, "back": {"sign", "back"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t)
			const rotate = "run rotate-ca cas=[front-proxy-ca] stage="
			c.doAll("lose m2,m3 pki/front-proxy-ca.key; " + rotate + stages[0] + "; " + rotate + "sign; " + rotate + stages[1] + "; restore m1 3")
			c.requireMended()
		})
	}
}
