package basic

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPrintHidesABootstrapTokenWithoutAName(t *testing.T) {
	shown := &printValue{text: "x7k2pq.9f3kd82msl10zq7w on master.example.com"}
	require.Equal(t, "REDACTED on master.example.com", shown.Describe().Printed)
}
