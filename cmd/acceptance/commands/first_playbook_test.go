package commands_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/cmd/internal/clitest"
)

func TestErrorsForTasksOfAnsibleHaveExamplesThatCompile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	lint := func(text string) (int, string) {
		file := filepath.Join(dir, "mine.yaml")
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		code, _, stderr := clitest.Certbook(t, "lint", file, "-i", "m1,")
		return code, stderr
	}
	const play = "- name: mine\n  hosts: all\n"
	modules := strings.Fields(`debug command shell ansible.builtin.copy fetch template lineinfile file pause systemd stat
		archive uri wait_for k8s assert`)
	tasks := play + "  tasks:\n"
	for _, module := range modules {
		tasks += "  - {" + module + ": kubeadm certs renew all, changed_when: false}\n"
	}
	_, errs := lint(tasks)
	require.Contains(t, errs, "this looks like a playbook of Ansible; a playbook has its steps below plays")
	assert.Contains(t, errs, `unknown key "changed_when"; that is Ansible's`)
	assert.NotContains(t, errs, "missing key")

	examples := regexp.MustCompile(`(?m)^ {4}id: example\n((?: {4}.*\n)+)`).FindAllStringSubmatch(errs, -1)
	require.Len(t, examples, len(modules), errs)
	steps := ""
	for i, example := range examples {
		assert.NotRegexp(t, "kubeadm|read_only|harmless", example[1])
		steps += fmt.Sprintf("  - id: step_%d\n%s", i, example[1])
	}
	code, errs := lint("version: 1\nname: mine\nplays:\n" + play + "  steps:\n" + steps)
	require.Zero(t, code, errs)
}
