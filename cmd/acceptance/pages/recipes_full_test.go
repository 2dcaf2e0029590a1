//go:build full

package pages_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

// TestAnsibleRecipe runs the documented tasks: once something is due, once nothing, and once
// something needs attention.
func TestAnsibleRecipe(t *testing.T) {
	t.Parallel()
	hosttest.Needs(t, "ansible-playbook")
	dir := t.TempDir()
	program, err := os.Executable()
	require.NoError(t, err)
	require.NoError(t, os.Symlink(program, filepath.Join(dir, "certbook"))) // by this name, it is certbook
	write := func(name, text string) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	write("hosts.yaml", "version: 1\nhosts: {m1: {connection: local, root: "+dir+"}}\n")
	write("make.yaml", "version: 1\nname: make\nplays:\n- {name: one, hosts: all, steps: [{id: make, action: run-command, with: {argv: [touch, made], creates: /made}}]}\n")
	write("sign.yaml", "version: 1\nname: sign\nplays:\n- {name: one, hosts: all, steps: [{id: sign, action: assert, with: {that: false, attention: true, message: sign it}}]}\n")
	play := func(playbook string) string {
		text := recipe(t, "- hosts: controller")
		text = strings.ReplaceAll(strings.Replace(text, "certbook run", "certbook run "+filepath.Join(dir, playbook), 1), "/etc/certbook/prod.yaml", filepath.Join(dir, "hosts.yaml"))
		write("recipe.yaml", text)
		cmd := exec.Command("ansible-playbook", "-i", "controller,", "-c", "local", filepath.Join(dir, "recipe.yaml"))
		cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"), "CERTBOOK_RUN_DIR="+filepath.Join(dir, "runs"), "ANSIBLE_GATHERING=explicit", "HOME="+dir, "LC_ALL=C.UTF-8")
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return strings.Join(strings.Fields(string(out)), " ")
	}
	require.Contains(t, play("make.yaml"), "changed=1 ")
	require.FileExists(t, filepath.Join(dir, "made"))
	require.Contains(t, play("make.yaml"), "changed=0 ")
	require.Contains(t, play("sign.yaml"), "changed=0 unreachable=0 failed=0 ")
}

// TestGitHubWorkflow has actionlint judge the documented workflow. The tests in workflow_test.go run its scripts.
func TestGitHubWorkflow(t *testing.T) {
	t.Parallel()
	hosttest.Needs(t, "actionlint")
	lint := func(workflow string) ([]byte, error) {
		cmd := exec.Command("actionlint", "-")
		cmd.Stdin = strings.NewReader(workflow)
		return cmd.CombinedOutput()
	}
	workflow := gitHubWorkflow(t)
	out, err := lint(workflow)
	require.NoError(t, err, "%s", out)

	out, err = lint(strings.Replace(workflow, "needs: plan", "needs: plans", 1))
	require.Error(t, err, "%s", out)
}
