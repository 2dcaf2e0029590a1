package display

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFixBreaksNoCommand(t *testing.T) {
	const fix = "repair m2 before the others: certbook run renew -i inventory.yaml --limit m2"
	require.Equal(t, "repair m2 before the\n  others:\n  certbook run renew -i inventory.yaml --limit m2", Fix(fix, 24, 2))
	require.Equal(t, fix, Fix(fix, 100, 2))
	require.Equal(t, fix, Fix(fix, 0, 2))
}
