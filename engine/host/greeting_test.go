package host

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWhichMachinesAreTheSame(t *testing.T) {
	first, _ := parseGreeting("0\n1700000000.5\nm1 0a1b\n")
	for line, isSame := range map[string]bool{"m1 0a1b": true, "M1.example.test 0a1b": true, "m2 0a1b": false, "m1 2c3d": false, "m1 ": false} {
		second, ok := parseGreeting("0\n1700000099.5\n" + line + "\n")
		require.True(t, ok)
		require.Equal(t, isSame, first.identity == second.identity, line)
	}
}
