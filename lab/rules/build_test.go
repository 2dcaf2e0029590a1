//go:build full

package rules_test

import (
	"debug/elf"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestOneStaticFile builds the program as README.md says: it needs nothing of the
// machine that it runs on, whether or not there is a C compiler here.
func TestOneStaticFile(t *testing.T) {
	if _, err := exec.LookPath("make"); err != nil {
		t.Skip("this test needs the program make")
	}
	bin := filepath.Join(t.TempDir(), "certbook")
	out, err := exec.Command("make", "build", "BIN="+bin).CombinedOutput()
	require.NoError(t, err, "%s", out)
	file, err := elf.Open(bin)
	require.NoError(t, err)
	defer file.Close()
	require.False(t, slices.ContainsFunc(file.Progs, func(p *elf.Prog) bool { return p.Type == elf.PT_INTERP || p.Type == elf.PT_DYNAMIC }))

	// Long regular expressions are compiled when they are needed, so that it starts quickly.
	start := exec.Command(bin, "version")
	start.Env = append(os.Environ(), "GODEBUG=inittrace=1")
	out, err = start.CombinedOutput()
	require.NoError(t, err, "%s", out)
	sum := 0
	for _, init := range regexp.MustCompile(`(\d+) allocs`).FindAllSubmatch(out, -1) {
		n, err := strconv.Atoi(string(init[1]))
		require.NoError(t, err)
		sum += n
	}
	require.Greater(t, sum, 0, "%s", out)
	require.Less(t, sum, 5000, "allocations of all packages before main; use schema/lazy for regular expressions:\n%s", out)
}
