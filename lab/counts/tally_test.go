package counts

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestMain keeps the scenario below, which fails on purpose, out of an ordinary run.
func TestMain(m *testing.M) {
	if file := os.Getenv("COUNTS_FILE"); file != "" {
		scenario := testing.InternalTest{Name: "TestScenario", F: func(t *testing.T) { runScenario(t, file) }}
		testing.Main(func(pattern, name string) (bool, error) { return strings.Contains(name, pattern), nil }, []testing.InternalTest{scenario}, nil, nil)
	}
	m.Run()
}

func runScenario(t *testing.T, file string) {
	tally := New(t, Scenario{Setting: "1 master", Cases: 4, Commit: "1a2b3c4", File: file})
	tally.Run("good-at-once", func(*testing.T) string { return "at once" })
	tally.Run("good-in-parallel", func(t *testing.T) string {
		t.Parallel()
		return "later"
	})
	tally.Run("bad-at-once", func(t *testing.T) string {
		t.FailNow()
		return "at once"
	})
	tally.Run("bad-in-its-cleanup", func(t *testing.T) string {
		t.Cleanup(t.Fail)
		return "at once"
	})
}

func TestLinesOfRuns(t *testing.T) {
	file := filepath.Join(t.TempDir(), "new", "counts.txt")
	const head = "TestScenario (1 master) at 1a2b3c4: "
	const partial = " [partial: a whole run has 4 cases]"
	var all string
	for _, run := range []struct {
		cases, want string
		isPublished bool
	}{
		{"good", head + "2 of 2 passed; 1 at once; 1 later" + partial, false},
		{"", head + "2 of 4 passed; 1 at once; 1 later", true},
		{"", head + "2 of 4 passed; 1 at once; 1 later [repeated after a failure]", false},
		{"parallel", head + "1 of 1 passed; 1 later" + partial + " [repeated after a failure]", false},
	} {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=TestScenario/"+run.cases)
		cmd.Env = append(os.Environ(), "COUNTS_FILE="+file)
		out, _ := cmd.CombinedOutput() // Some of its cases fail.
		require.Contains(t, string(out), run.want+"\n")

		line, isLine := Parse(run.want)
		require.True(t, isLine)
		require.Equal(t, run.want, line.String())
		require.Equal(t, run.isPublished, line.MayBePublished(), run.want)
		all += run.want + "\n"
	}
	kept, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, all, string(kept))
}
