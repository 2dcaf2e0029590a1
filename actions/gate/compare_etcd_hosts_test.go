package gate

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestOrderOfEtcdMembers has a letter for each member: g is good, d is due, c has expired but is connected, x has
// expired and is not healthy, and - was not checked.
func TestOrderOfEtcdMembers(t *testing.T) {
	for members, want := range map[string][2]bool{
		"ggg": {false, false}, "ggx": {false, false}, "xdd": {false, false}, "ccc": {false, false},
		"gdx": {true, false}, "dcg": {true, false}, "dxggg": {false, false}, "dxxgg": {true, false},
		"xxx": {true, true}, "xx-": {true, true}, "x--": {false, false}, "x": {false, true},
		"x-": {false, false}, "xx--": {false, false}, "xxx-": {true, true}, // Exactly half is not out of service.
	} {
		a := compareMasters{EtcdDown: map[string]bool{}, Healthy: map[string]bool{}}
		for i, state := range members {
			name := string(rune('1' + i))
			a.Masters = append(a.Masters, master{Name: name, Checked: state != '-', Due: state != '-' && state != 'g'})
			if state != '-' {
				a.EtcdDown[name], a.Healthy[name] = state == 'c' || state == 'x', state != 'x'
			}
		}
		res, err := a.Check(t.Context(), nil)
		require.NoError(t, err)
		out, _ := res.Outputs.(comparison)
		require.Equal(t, want, [2]bool{out.ExpiredFirst, out.OutOfService}, members)
	}
}
