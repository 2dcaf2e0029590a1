//go:build e2e

package e2e_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"gopkg.in/yaml.v3"

	"certbook/lab/cluster"
)

// imageUser is the user as whom the image runs by default.
const imageUser = "65532"

// TestImage builds the container image, and checks and renews three masters with it.
func TestImage(t *testing.T) {
	on(t, cluster.Options{Life: true})
	if host := lab.DockerHost(); host != "" {
		t.Setenv("DOCKER_HOST", host)
	}
	mustBash(t, "../..", "make image")
	require.Contains(t, mustBash(t, ".", "docker run --rm --network none --entrypoint certbook-fleet certbook version"), "certbook-fleet ")

	t.Run("as an ordinary user", imageAsOrdinaryUser)
	t.Run("in the workflow", imageInWorkflow)
}

func imageAsOrdinaryUser(t *testing.T) {
	work, home := newRepository(t), t.TempDir()
	mustBash(t, home, fmt.Sprintf("mkdir -m 700 .ssh; cp %q .ssh/id_ed25519; cp %q .ssh/known_hosts", lab.KeyFile(), lab.KnownHosts()))
	mustBash(t, ".", fmt.Sprintf("chown -R %s %q %q", imageUser, work, home))
	withKeys := fmt.Sprintf("docker run --rm --network host -v %s/.ssh:/home/certbook/.ssh:ro", home)
	image := withKeys + ` -v "$PWD:/work" certbook `

	require.NoError(t, lab.Expire(t.Context(), 24*time.Hour, lab.Nodes...))
	before := serials(t)
	code, out := bash(t, work, image+"check -i inventory.yaml")
	require.Equal(t, attention, code, out)

	code, out = bash(t, work, withKeys+` -v "$PWD/inventory.yaml:/work/inventory.yaml" certbook run -i inventory.yaml --yes`)
	require.NotZero(t, code, out)
	require.Contains(t, out, "/work/runs")
	require.Equal(t, before, serials(t), "a run whose log would vanish changes nothing")

	t.Log(mustBash(t, work, image+"run -i inventory.yaml --yes"))
	requireServed(t, before)
	mustBash(t, work, image+"audit verify")
	require.Equal(t, imageUser+"\n", mustBash(t, work, "stat -c %u runs/*/audit.jsonl | sort -u"))

	mustBash(t, ".", fmt.Sprintf("chown -R 0 %q %q", work, home))
	mustBash(t, work, blockOfPage(t, "docs/install.md", "sh", "docker run"), "HOME="+home)
}

// imageInWorkflow runs the scripts of the workflow for GitHub Actions, each job in a new checkout.
func imageInWorkflow(t *testing.T) {
	require.NoError(t, lab.Expire(t.Context(), 24*time.Hour, lab.Nodes...))
	before := serials(t)
	planned, home := newRepository(t), t.TempDir()
	require.Equal(t, "due=true\n", runJob(t, "plan", planned, home))
	require.Contains(t, mustBash(t, planned, "cat summary"), "apiserver")
	require.Equal(t, before, serials(t))

	runJob(t, "renew", newRepository(t), home)
	requireServed(t, before)
	code, stdout, stderr, _ := call(t, "audit", "verify", "--run-dir", filepath.Join(home, "certbook/runs"))
	require.Zero(t, code, "%s%s", stdout, stderr)

	require.Empty(t, runJob(t, "plan", newRepository(t), home), "the next night, nothing waits for an approval")
}

// newRepository returns a directory with an inventory of the masters, and their host keys.
func newRepository(t *testing.T) string {
	inventory := "version: 1\nssh: {user: ops}\ngroups: {masters: {hosts: [m1, m2, m3]}}\nhosts:\n"
	for _, n := range lab.Nodes {
		inventory += fmt.Sprintf("  %s: {address: %s}\n", n.Host, n.Address)
	}
	repository := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(repository, "inventory.yaml"), []byte(inventory), 0o644))
	mustBash(t, repository, fmt.Sprintf("cp %q known_hosts", lab.KnownHosts()))
	return repository
}

// runJob runs the scripts of a job as a runner would, and returns their outputs. Its summary is the file summary.
func runJob(t *testing.T, job, checkout, home string) string {
	var workflow struct {
		Env  map[string]string
		Jobs map[string]struct{ Steps []struct{ If, Run string } }
	}
	text, err := os.ReadFile("../../docs/github/certbook.yaml")
	require.NoError(t, err)
	require.NoError(t, yaml.Unmarshal(text, &workflow))
	key, err := os.ReadFile(lab.KeyFile())
	require.NoError(t, err)
	env := []string{"RUNNER_TEMP=" + t.TempDir(), "GITHUB_OUTPUT=outputs", "GITHUB_STEP_SUMMARY=summary", "SSH_KEY=" + strings.TrimSpace(string(key))}
	env = append(env, "HOME="+home, "GITHUB_RUN_ID=1")
	for name, value := range workflow.Env {
		env = append(env, name+"="+value)
	}
	for _, step := range workflow.Jobs[job].Steps {
		if step.If != "cancelled()" {
			mustBash(t, checkout, step.Run, env...)
		}
	}
	return mustBash(t, checkout, "touch outputs; cat outputs")
}

// blockOfPage returns the block of code in a language that begins with some words.
func blockOfPage(t *testing.T, page, language, start string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../..", page))
	require.NoError(t, err)
	_, rest, found := strings.Cut(string(text), "```"+language+"\n"+start)
	require.True(t, found, "%s has no block that begins with %s", page, start)
	block, _, _ := strings.Cut(rest, "```")
	return start + block
}

// bash runs a script on this machine until its first failure, and returns its exit code and output.
func bash(t *testing.T, dir, script string, env ...string) (code int, output string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "bash", "-ec", script)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), env...)
	out, err := cmd.CombinedOutput()
	require.NotNil(t, cmd.ProcessState, "%v", err)
	return cmd.ProcessState.ExitCode(), string(out)
}

func mustBash(t *testing.T, dir, script string, env ...string) string {
	t.Helper()
	code, out := bash(t, dir, script, env...)
	require.Zero(t, code, "%s\n%s", script, out)
	return out
}
