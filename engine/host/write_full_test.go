//go:build full

package host_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/engine"
	"certbook/engine/host"
	"certbook/engine/host/hosttest"
)

func TestWriteKeepsAttributes(t *testing.T) {
	hosttest.Needs(t, "setfattr", "setfacl")
	h, err := host.Local(t.Context(), host.LocalOptions{})
	require.NoError(t, err)
	name := filepath.Join(t.TempDir(), "f")
	require.NoError(t, os.WriteFile(name, []byte("old"), 0o640))
	if out, err := exec.Command("setfattr", "-n", "user.certbook", "-v", "kept", name).CombinedOutput(); err != nil {
		hosttest.Lacks(t, "this test needs a file system with extended attributes: "+string(out))
	}
	acl := exec.Command("setfacl", "-m", "u:4321:r", name).Run() == nil
	require.NoError(t, h.WriteFile(t.Context(), name, []byte("new"), engine.FileOptions{}))
	value := make([]byte, 16)
	n, err := syscall.Getxattr(name, "user.certbook", value)
	require.NoError(t, err)
	require.Equal(t, "kept", string(value[:n]))
	if acl {
		out, err := exec.Command("getfacl", "-cn", name).Output()
		require.NoError(t, err)
		require.Contains(t, string(out), "user:4321:r--")
	}
}
