package host_test

import (
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/engine/script"
)

// TestFIPSKeys lets openssl read its configuration if the kernel is in FIPS mode.
func TestFIPSKeys(t *testing.T) {
	for mode, want := range map[string]string{"0": "/dev/null", "1": "its own"} {
		root := t.TempDir()
		require.NoError(t, os.MkdirAll(root+"/proc/sys/crypto", 0o755))
		require.NoError(t, os.WriteFile(root+"/proc/sys/crypto/fips_enabled", []byte(mode+"\n"), 0o644))
		require.NoError(t, os.WriteFile(root+"/openssl", []byte("#!/bin/sh\nprintf %s \"${OPENSSL_CONF-its own}\"\n"), 0o755))
		const oneKey = `BEGIN { print "1\npem\n-" }`
		cmd := exec.CommandContext(t.Context(), "sh", "-c", script.Read(os.DirFS("."), "keys.sh"), "sh", "each", "100", oneKey, "", "", root+"/openssl")
		cmd.Env = []string{"CERTBOOK_ROOT=" + root, "PATH=" + root + ":" + os.Getenv("PATH")}
		out, err := cmd.CombinedOutput()
		require.NoError(t, err)
		require.Equal(t, "1,"+want+"\n", string(out))
	}
}
