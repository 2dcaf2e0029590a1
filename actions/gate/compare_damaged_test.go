package gate

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDamagedMembersOfEtcdCostTheQuorum(t *testing.T) {
	// An x is a master whose member of etcd is down because of a damaged certificate.
	for masters, hasQuorum := range map[string]bool{"x": true, "..x": true, ".xx": false, "xxx": false, "xx": false, "...xx": true, "..xxx": false, ".xxxx": false} {
		a := compareMasters{EtcdDown: map[string]bool{}}
		for i, kind := range masters {
			name := string(rune('a' + i))
			a.Masters = append(a.Masters, master{Name: name, Checked: true})
			a.EtcdDown[name] = kind == 'x'
		}
		res, err := a.Check(t.Context(), nil)
		require.NoError(t, err)
		got := res.Outputs.(comparison)
		require.Equal(t, hasQuorum, got.Quorum, masters)
		require.Equal(t, !hasQuorum || masters == "x", got.Down, "recover accepts what renew refuses: %s", masters)
	}
}
