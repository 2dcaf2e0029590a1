package gate

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCompareMasters(t *testing.T) {
	kinds := map[rune]master{
		'L': {Checked: true, CAs: "a", Held: true}, // has taken the lock
		'.': {Checked: true, CAs: "a"},
		'c': {Checked: true, CAs: "b"},
		'a': {Checked: true, CAs: "a", APIExpired: 1},
		'e': {Checked: true, CAs: "a", APIExpired: 2, EtcdExpired: 2},
		'?': {},
	}
	for masters, want := range map[string][3]bool{ // quorum, the same CAs, down
		"L..":   {true, true, false},
		"...":   {true, true, false},
		"L.?":   {true, true, false},
		"L.c":   {true, false, false},
		"L.e":   {true, true, false},
		"Laa":   {true, true, false},
		".aa":   {true, true, true},
		".ee":   {false, true, true},
		"L..ee": {true, true, false},
		"L.?ee": {false, true, true},
		"e":     {true, true, true},
	} {
		var a compareMasters
		for _, kind := range masters {
			a.Masters = append(a.Masters, kinds[kind])
		}
		res, err := a.Check(t.Context(), nil)
		require.NoError(t, err)
		got := res.Outputs.(comparison)
		require.Equal(t, want, [3]bool{got.Quorum, got.SameCAs, got.Down}, masters)
	}
}

// TestReplacedCANeedsAllMasters keeps a master from issuing certificates that the others may refuse.
func TestReplacedCANeedsAllMasters(t *testing.T) {
	for _, checked := range []bool{false, true} {
		a := compareMasters{Masters: []master{{Checked: true, Node: "a", Unconfirmed: []string{"b"}}, {Checked: checked, Node: "b"}}}
		res, err := a.Check(t.Context(), nil)
		require.NoError(t, err)
		require.Equal(t, checked, res.Outputs.(comparison).SameCAs)
	}
}

// The stage sign of a rotation may stop between two masters, and their certificates must still be renewable.
func TestMastersInOneRotationHaveSameCAs(t *testing.T) {
	for rotations, same := range map[[2]string]bool{{"x", "x"}: true, {"x", "y"}: false, {"x", ""}: false, {"", ""}: false} {
		a := compareMasters{
			Masters:  []master{{Name: "m1", Checked: true, CAs: "new"}, {Name: "m2", Checked: true, CAs: "old"}},
			Rotation: map[string]string{"m1": rotations[0], "m2": rotations[1]},
		}
		res, err := a.Check(t.Context(), nil)
		require.NoError(t, err)
		require.Equal(t, same, res.Outputs.(comparison).SameCAs, rotations)
	}
}
