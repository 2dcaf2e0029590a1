//go:build full

package commands_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
	"gopkg.in/yaml.v3"
)

func newestRun(t *testing.T, dir string) string {
	t.Helper()
	runs, err := filepath.Glob(filepath.Join(dir, "[0-9]*"))
	require.NoError(t, err)
	require.NotEmpty(t, runs)
	return filepath.Base(runs[len(runs)-1])
}

// TestResumeNewest interrupts a run. Later runs that fail before they change anything must
// not hide it from resume, until it was resumed.
func TestResumeNewest(t *testing.T) {
	t.Parallel()
	b := startBlocked(t)
	b.Interrupts(t, syscall.SIGINT)
	b.Errors.Waits(t, "stopping after the current step")
	require.NoError(t, b.gate.Close())
	require.Equal(t, 130, b.Ends(t))
	require.NoError(t, os.Remove(filepath.Join(b.dir, "gate")))
	require.NoError(t, os.WriteFile(filepath.Join(b.dir, "gate"), nil, 0o600))
	half := newestRun(t, b.runs)

	refuses := filepath.Join(b.dir, "refuses.yaml")
	require.NoError(t, os.WriteFile(refuses, []byte(`version: 1
name: refuses
plays: [{name: one, hosts: all, steps: [{id: no, action: assert, with: {that: "${false}", message: no}}]}]
`), 0o600))
	refused := func() string {
		second := time.Now().Unix() // runs of one second are in no order
		require.Eventually(t, func() bool { return time.Now().Unix() != second }, clitest.Patience, clitest.Tick)
		code, _, _ := clitest.Certbook(t, "run", refuses, "--yes", "--run-dir", b.runs)
		require.Equal(t, 1, code)
		return newestRun(t, b.runs)
	}
	resume := func() (int, string) {
		code, _, stderr := clitest.Certbook(t, "resume", "--yes", "--run-dir", b.runs)
		return code, regexp.MustCompile(`resuming run (\S+) of`).FindStringSubmatch(stderr)[1]
	}
	refused()
	code, resumed := resume()
	require.Equal(t, half, resumed)
	require.Zero(t, code)
	require.FileExists(t, filepath.Join(b.dir, "third"))

	newest := refused()
	code, resumed = resume()
	require.Equal(t, newest, resumed, "an older run was resumed")
	require.Equal(t, 1, code)
}

// TestRollbackOfWhatWasResumed checks that a run is rolled back with those that it resumed and that
// resumed it, and that steps which cannot be undone are named.
func TestRollbackOfWhatWasResumed(t *testing.T) {
	t.Parallel()
	dir, runs := t.TempDir(), t.TempDir()
	playbook := filepath.Join(dir, "p.yaml")
	require.NoError(t, os.WriteFile(playbook, []byte(`version: 1
name: p
plays:
- name: one
  hosts: all
  on_failure: stop
  steps:
  - {id: one, action: copy-file, with: {src: /src, dest: /one}}
  - {id: two, action: run-command, with: {argv: [cp, src, wanted/two]}}
  - {id: three, action: copy-file, with: {src: /src, dest: /other/three}}
`), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "src"), []byte("x"), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "other"), nil, 0o600)) // in the way of the directory
	run := func(want int, args ...string) (string, string) {
		second := time.Now().Unix() // runs of one second are in no order
		require.Eventually(t, func() bool { return time.Now().Unix() != second }, clitest.Patience, clitest.Tick)
		code, stdout, stderr := clitest.Certbook(t, append(args, "--yes", "--run-dir", runs, "-o", "json")...)
		require.Equal(t, want, code, stderr)
		var doc any
		require.NoError(t, json.Unmarshal([]byte(stdout), &doc))
		require.NoError(t, clitest.ValidateDocument(doc))
		return newestRun(t, runs), stderr
	}
	run(5, "run", playbook, "--root", dir)
	require.NoError(t, os.Mkdir(filepath.Join(dir, "wanted"), 0o700))
	second, _ := run(5, "resume")
	require.NoError(t, os.Remove(filepath.Join(dir, "other")))
	run(0, "resume")
	_, stderr := run(5, "rollback", second, "--set", "restart=none")
	require.Contains(t, stderr, "a rollback cannot undo these steps: localhost/two (run-command)")
	require.NoFileExists(t, filepath.Join(dir, "one"))
	require.NoFileExists(t, filepath.Join(dir, "other/three"))
}

// TestOddNames uses host names that have a special meaning in YAML, a shell or a path.
// Every name that an inventory accepts must work everywhere.
func TestOddNames(t *testing.T) {
	t.Parallel()
	names := []string{"::1", "null", "~", "*m", "..", "m1]{", "#x", "&a"}
	dir, hosts := t.TempDir(), map[string]any{}
	root := func(i int) string { return filepath.Join(dir, "roots", strconv.Itoa(i)) }
	for i, name := range names {
		hosts[name] = map[string]any{"connection": "local", "root": root(i)}
		require.NoError(t, os.MkdirAll(root(i), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(root(i), "new"), []byte("new"), 0o600))
		require.NoError(t, os.WriteFile(filepath.Join(root(i), "old"), []byte("old"), 0o600))
		require.NoError(t, os.WriteFile(filepath.Join(root(i), "there"), nil, 0o600)) // in the way of the directory
	}
	inventory, err := yaml.Marshal(map[string]any{"version": 1, "hosts": hosts, "groups": map[string]any{"*g": map[string]any{"hosts": names}}})
	require.NoError(t, err)
	file := filepath.Join(dir, "hosts.yaml")
	require.NoError(t, os.WriteFile(file, inventory, 0o600))
	book := filepath.Join(dir, "p.yaml")
	require.NoError(t, os.WriteFile(book, []byte(`version: 1
name: p
plays:
- name: copies
  hosts: "*g"
  on_failure: continue
  steps:
  - {id: first, action: copy-file, with: {src: /new, dest: /old}}
  - {id: second, action: copy-file, with: {src: /new, dest: /there/old}}
`), 0o600))
	runs := filepath.Join(dir, "runs")
	have := func(i int) string {
		data, err := os.ReadFile(filepath.Join(root(i), "old"))
		require.NoError(t, err)
		return string(data)
	}
	do := func(want int, args ...string) {
		t.Helper()
		code, stdout, stderr := clitest.Certbook(t, append(args, "--yes", "--run-dir", runs, "-o", "json")...)
		require.Equal(t, want, code, stderr)
		var doc any
		require.NoError(t, json.Unmarshal([]byte(stdout), &doc))
		require.NoError(t, clitest.ValidateDocument(doc))
	}
	do(5, "run", book, "-i", file)
	first := newestRun(t, runs)
	for i := range names {
		require.NoError(t, os.Remove(filepath.Join(root(i), "there")))
	}
	do(0, "resume", first)
	for i := range names {
		require.FileExists(t, filepath.Join(root(i), "there/old"))
	}
	for _, run := range []string{newestRun(t, runs), first} {
		do(0, "rollback", run, "--set", "restart=none", "--set", "verify_served=false")
	}
	for i, name := range names {
		require.Equal(t, "old", have(i), name)
		require.NoFileExists(t, filepath.Join(root(i), "there/old"), name)
	}
	do(0, "run", book, "-i", file, "--limit", strings.Join(names[:5], ","))
	for i, name := range names {
		require.Equal(t, i < 5, have(i) == "new", name)
	}
}
