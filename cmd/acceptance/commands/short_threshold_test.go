package commands_test

import (
	"testing"

	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

func TestShortThresholdWarns(t *testing.T) {
	t.Parallel()
	_, _, stderr := clitest.Certbook(t, "lint", "renew", "--set", "renew_before=2m")
	require.Contains(t, stderr, "m means minutes")
	_, _, stderr = clitest.Certbook(t, "lint", "renew", "--set", "renew_before=1d")
	require.Empty(t, stderr)
	_, _, stderr = clitest.Certbook(t, "check", "--root", t.TempDir(), "--warn", "2m")
	require.Contains(t, stderr, "m means minutes")
}
