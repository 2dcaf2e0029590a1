//go:build full

package contract_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
	"gopkg.in/yaml.v3"
)

// task is the same work for Ansible and for Certbook. In Ansible's arguments, M1 is the root directory of the host,
// and HERE the current directory of the controller.
type task struct {
	Name, Given   string
	Module        string
	Ansible, With yaml.Node
	Differs       string // the beginning of the row in the manual's table of differences; "" if there is none
}

var actionOfModule = map[string]string{"copy": "copy-file", "fetch": "copy-file", "command": "run-command", "uri": "http-request"}

// TestAgainstAnsible gives each tool a site of its own for each task, and compares what they leave behind.
func TestAgainstAnsible(t *testing.T) {
	t.Parallel()
	needsRoot(t)
	hosttest.Needs(t, "ansible-playbook")
	manual, err := os.ReadFile("../../../docs/reference/ansible.md")
	require.NoError(t, err)
	tasks := readYAML[task](t, "ansible")
	ofAnsible := runAnsible(t, tasks)
	for i, task := range tasks {
		t.Run(task.Module+"/"+task.Name, func(t *testing.T) {
			s := task.newSite(t)
			action := actionOfModule[task.Module]
			if task.With.Content[0].Value == "text" {
				action = "write-file"
			}
			s.writePlaybook(action, &testCase{With: task.With})
			ofCertbook := s.endState(s.run().succeeded)
			if task.Differs == "" {
				require.Equal(t, ofAnsible[i], ofCertbook)
				return
			}
			t.Logf("Ansible: %s\nCertbook: %s", ofAnsible[i], ofCertbook)
			require.NotEqual(t, ofAnsible[i], ofCertbook)
			require.Contains(t, string(manual), "\n| "+task.Differs)
		})
	}
}

func (task task) newSite(t *testing.T) site {
	t.Helper()
	s := newSite(t, false)
	s.script("put srv/source new; put ../controller/source new; " + task.Given)
	return s
}

// runAnsible runs all tasks in one playbook, because Ansible starts slowly. It returns their end states.
func runAnsible(t *testing.T, tasks []task) (endStates []string) {
	t.Helper()
	book := "- hosts: all\n  gather_facts: false\n  tasks:\n"
	var sites []site
	for i, task := range tasks {
		s := task.newSite(t)
		sites = append(sites, s)
		arguments := strings.ReplaceAll(s.addresses.Replace(oneLine(t, task.Ansible)), "HERE/", s.at("controller")+"/")
		book += fmt.Sprintf("  - {%s: %s, register: result, ignore_errors: true}\n", task.Module, arguments)
		book += fmt.Sprintf("  - debug: {msg: 'task %d succeeded: {{ result is success }}'}\n", i)
	}
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "tasks.yaml"), []byte(book), 0o600))
	cmd := exec.CommandContext(t.Context(), "sh", "-c", "umask 022; exec ansible-playbook -c local -i m1, tasks.yaml")
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "HOME="+dir, "ANSIBLE_REMOTE_TEMP="+dir, "ANSIBLE_PIPELINING=true", "LC_ALL=C.UTF-8", "no_proxy=*")
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	for i, s := range sites {
		endStates = append(endStates, s.endState(bytes.Contains(out, fmt.Appendf(nil, "task %d succeeded: True", i))))
	}
	return endStates
}

// endState describes the files of the host and the controller, and the last request.
func (s site) endState(succeeded bool) string {
	s.Helper()
	s.script(`cd ..; exec >state
find m1/srv controller -printf '%p %y %m %U:%G %l\n' -type f -exec sha256sum {} + | sort
[ ! -e request ] || { grep -E '^([A-Z]+ |Content-Type|Authorization|X-)' request | sort; sed 's/\([:,]\) /\1/g' body; }`)
	state, err := os.ReadFile(s.at("state"))
	require.NoError(s, err)
	return fmt.Sprintf("succeeded: %t\n%s", succeeded, state)
}
