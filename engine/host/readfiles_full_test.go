//go:build full

package host

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/engine"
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
		files, err := h.ReadFiles(t.Context(), "/*.conf")
		require.NoError(t, err)
		require.Len(t, files, len(redactions()))
		for _, f := range files {
			want := redactions()[strings.TrimSuffix(f.Path[1:], ".conf")]
			got := string(f.Data)
			if want[0] != want[1] {
				got, want[1] = strings.TrimSuffix(got, "\n"), strings.TrimSuffix(want[1], "\n")
			}
			require.Equal(t, want[1], got, "%s: %s", awk, f.Path)
		}
		requireReadsZeros(t, h, awk)
	}
}

// requireReadsZeros reads files as a crash leaves them, and random ones of the bytes that nulEscapes uses.
func requireReadsZeros(t *testing.T, h *Host, awk string) {
	t.Helper()
	contents := []string{"text\x00", "\x00\ntext\n", strings.Repeat("\x00", engine.MaxFileSize)}
	random := rand.New(rand.NewPCG(1, 2))
	for size := range 50 {
		const alphabet = "\x00\x01\x02\x03\n\xffa"
		content := make([]byte, size)
		for i := range content {
			content[i] = alphabet[random.IntN(len(alphabet))]
		}
		contents = append(contents, string(content))
	}
	for i, content := range contents {
		name := fmt.Sprintf(`/%02d it's "$(false)" \&.crt`, i)
		require.NoError(t, os.WriteFile(h.Path(name), []byte(content), 0o600))
	}
	require.NoError(t, os.WriteFile(h.Path("/secret.crt"), []byte("\x00\ntoken: a\x00b\n\x00\n"), 0o600))
	contents = append(contents, "\x00\ntoken: REDACTED\n\x00\n")

	files, err := h.ReadFiles(t.Context(), "/*.crt")
	require.NoError(t, err)
	require.Len(t, files, len(contents))
	for i, f := range files {
		require.Empty(t, f.Err, "%s: %s", awk, f.Path)
		require.True(t, contents[i] == string(f.Data), "%s reads %.60q as %.60q", awk, contents[i], f.Data)
	}
}
