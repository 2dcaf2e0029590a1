package script

import (
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestFlush has a stand-in for sync that prints its arguments. lab/debian13 tests the real one of the Rust coreutils.
func TestFlush(t *testing.T) {
	const standIn = `sync() { if [ "${1-}" = --version ]; then echo "$VERSION"; else echo "$*"; fi; }; `
	t.Chdir(t.TempDir())
	require.NoError(t, os.Symlink("nowhere", "link"))
	require.NoError(t, os.WriteFile("file", nil, 0o600))
	for version, want := range map[string]string{
		"sync (GNU coreutils) 9.1":           "-- ./file ./\n",
		"BusyBox v1.35.0 multi-call binary.": "-- ./file ./\n",
		"sync (uutils coreutils) 0.8.0":      "-f -- ./file ./\n",
		"sync 0.0.30":                        "-f -- ./file ./\n",
	} {
		t.Setenv("VERSION", version)
		out, err := exec.Command("sh", "-euc", standIn+Read(shared, "flush.sh")+"flush ./file ./link").CombinedOutput()
		require.NoError(t, err)
		require.Equal(t, want, string(out), version)
	}
}

// TestFlushOfNames: sync fails for a path that it cannot open, and all file systems would be written out then.
func TestFlushOfNames(t *testing.T) {
	const standIn = `sync() { if [ "${1-}" = --version ]; then echo GNU; else echo "$*"; fi; }; `
	for commands, want := range map[string]string{
		"flush ./removed ./no/such/file gone":      "-- ./ ./ .\n",
		"mkfifo pipe; flush ./pipe":                "-- ./\n",
		"mkdir a; make_directory ./a/b/c; ls a/b":  "-- ./a/b/c ./a/b/ ./a/\nc\n",
		"mkdir a; make_directory ./a; echo enough": "enough\n",
	} {
		cmd := exec.CommandContext(t.Context(), "sh", "-euc", standIn+Read(shared, "flush.sh")+commands)
		cmd.Dir = t.TempDir()
		out, err := cmd.CombinedOutput()
		require.NoError(t, err)
		require.Equal(t, want, string(out), commands)
	}
}
