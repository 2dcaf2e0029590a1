//go:build full

package customizing_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"certbook/cmd/internal/clitest"

	"certbook/engine"
	"certbook/playbooks/launch"
	"github.com/stretchr/testify/require"
)

// TestRunOfAnotherProgram renews the sandbox with the example of docs/reference/plugins.md.
func TestRunOfAnotherProgram(t *testing.T) {
	t.Parallel()
	s := clitest.NewCustomized(t)
	command := func(argv ...string) string {
		cmd := exec.Command(argv[0], argv[1:]...)
		cmd.Env = s.Env
		out, _ := cmd.CombinedOutput()
		require.Contains(t, []int{0, 3}, cmd.ProcessState.ExitCode(), "%s", out) // one master has another problem
		return string(out)
	}
	certificates := func() string { return command("sh", "-c", `cat "$0"/m?/etc/kubernetes/pki/apiserver.crt`, s.Dir) }
	before := certificates()
	id, outcome, _ := strings.Cut(command("go", "run", "../../../docs/go", s.Dir+"/inventory.yaml"), " ")
	require.Equal(t, "changed\n", outcome)
	require.NotEqual(t, before, certificates())
	require.Regexp(t, `last run +renew, .*: ok, renewed \d+ certificates`, command("certbook", "status"))
	require.Contains(t, command("certbook", "runs"), id)
	command("certbook", "rollback", id, "--yes")
	require.Equal(t, before, certificates())
}

// TestTwoClustersInOneProcess has runs that wait for each other, with inventories that have no path.
func TestTwoClustersInOneProcess(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	runs, playbook := dir+"/runs", dir+"/p.yaml"
	require.NoError(t, os.WriteFile(playbook, []byte("version: 1\nname: p\nplays: [{name: p, hosts: all, steps: [{id: a, action: write-file, with: {text: new, dest: /a}}]}]"), 0o600))
	var begun, ended sync.WaitGroup
	var results [2]*launch.Result
	var errs [2]error
	begun.Add(2)
	for i, root := range []string{dir + "/east", dir + "/west"} {
		inventory := fmt.Sprintf("version: 1\nhosts: {m1: {connection: local, root: %s}}", root)
		require.NoError(t, errors.Join(os.Mkdir(root, 0o700), os.WriteFile(root+".yaml", []byte(inventory), 0o600)))
		job, err := launch.New(launch.Options{
			Documents: launch.Documents{Inventory: "-", Stdin: strings.NewReader(inventory)}, Connection: launch.Connection{Sandbox: dir}, RunDir: runs,
		}).Load(t.Context(), playbook)
		require.NoError(t, err)
		ended.Go(func() {
			here := sync.OnceFunc(begun.Done)
			defer here()
			results[i], errs[i] = job.Run(t.Context(), launch.Control{Events: func(e engine.Event) {
				if e.Kind == engine.StepIntent {
					here()
					begun.Wait()
				}
			}})
		})
	}
	ended.Wait()
	code, shown, _ := clitest.Certbook(t, "status", "--run-dir", runs, "-o", "json")
	require.Zero(t, code, shown)
	for i, r := range results {
		require.NoError(t, errs[i])
		require.Equal(t, launch.Changed, r.Outcome, r.Err)
		require.Contains(t, shown, r.Report.Run.ID)
	}
	code, _, stderr := clitest.Certbook(t, "rollback", results[0].Report.Run.ID, "-i", dir+"/east.yaml", "--run-dir", runs, "--yes", "--set", "restart=none", "--set", "verify_served=false")
	require.Contains(t, []int{0, 3}, code, stderr)
	require.NoFileExists(t, dir+"/east/a")
	require.FileExists(t, dir+"/west/a")
}
