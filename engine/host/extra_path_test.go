package host_test

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/engine/host"
	"certbook/engine/script"
)

// TestExtraPath: scripts search for programs in the same directories as local commands.
func TestExtraPath(t *testing.T) {
	text := script.Read(os.DirFS("."), "environment.sh")
	require.True(t, strings.HasPrefix(text, "PATH=$PATH:"+host.ExtraPath+"\n"), text)
}
