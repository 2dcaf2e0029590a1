package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPackageVersion(t *testing.T) {
	committed := time.Date(2026, 12, 26, 9, 30, 0, 0, time.FixedZone("KST", 9*60*60))
	require.Equal(t, "0.4.0", packageVersion("0.4.0", "1a2b3c4d5e6f", committed))
	require.Equal(t, "0.4.0-dev.20261226003000+1a2b3c4", packageVersion("0.4.0-dev", "1a2b3c4d5e6f", committed))
}
