//go:build full

package host

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The result must not depend on the machine's awk.
func TestReadFilesWithEachAWK(t *testing.T) {
	for _, awk := range awks(t) {
		root := t.TempDir()
		require.NoError(t, os.MkdirAll(root+"/usr/local/bin", 0o700))
		require.NoError(t, os.Symlink(awk, root+"/usr/local/bin/awk"))
		require.NoError(t, os.WriteFile(root+"/usr/local/bin/mawk", []byte("#!/bin/sh\nexec awk \"$@\"\n"), 0o700)) // which is preferred
		h, err := Local(t.Context(), LocalOptions{Root: root})
		require.NoError(t, err)
		for name, c := range redactions() {
			require.NoError(t, os.WriteFile(filepath.Join(root, name+".conf"), []byte(c[0]), 0o600))
		}
		require.NoError(t, os.WriteFile(root+"/nul.der", []byte("\x30\x00\x01\n\x00"), 0o600))
		files, err := h.ReadFiles(t.Context(), "/*.conf", "/nul.der")
		require.NoError(t, err)
		require.Len(t, files, len(redactions())+1)
		for _, f := range files[:len(files)-1] {
			want := redactions()[strings.TrimSuffix(f.Path[1:], ".conf")]
			got := string(f.Data)
			if want[0] != want[1] {
				got, want[1] = strings.TrimSuffix(got, "\n"), strings.TrimSuffix(want[1], "\n")
			}
			require.Equal(t, want[1], got, "%s: %s", awk, f.Path)
		}
		nul := files[len(files)-1]
		if filepath.Base(awk) == "awk" { // busybox's takes a NUL for the end of a line
			require.Equal(t, "\x30\n\x01\n\n", string(nul.Data))
			continue
		}
		require.True(t, string(nul.Data) == "\x30\x00\x01\n\x00" || strings.Contains(nul.Err, "is not text"), "%s: %q %q", awk, nul.Data, nul.Err)
	}
}
