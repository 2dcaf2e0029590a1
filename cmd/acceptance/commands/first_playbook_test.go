package commands_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/cmd/internal/clitest"
)

// tasksAndSteps has tasks of Ansible, each with a part of the step that its error shows.
var tasksAndSteps = [][2]string{
	{`{command: "grep -c 'a b' {{ file }}", register: r, changed_when: no}`, `argv: [grep, -c, a b, '${vars.file}'], read_only: true`},
	{`{name: Show it, debug: {var: r.stdout}}`, `{id: show_it, name: Show it, action: print, with: {message: '${steps.r.stdout}'}}`},
	{`{name: Show it, debug: 'msg="on {{ inventory_hostname }}"'}`, `on ${host.name}`},
	{`{shell: a | b, delegate_to: "{{ groups['all'][0] }}", run_once: yes}`, `[sh, -c, a | b]}, on: '${groups[''all''][0]}', once: true`},
	{`{command: a, register: s, retries: 3, delay: 2, until: s.rc == 0}`, `retry: {attempts: 3, delay: 2s, until: steps.s.rc == 0}`},
	{`{command: a, register: u, failed_when: u.rc > 1, args: {creates: /a}}`, `failed_when: rc > 1, creates: /a`},
	{`{ansible.builtin.copy: {content: a, dest: /a, mode: "0644"}}`, `write-file, with: {text: a, dest: /a, mode: "0644"}`},
	{`{copy: {src: /a, dest: /b, remote_src: yes}, become: true}`, `copy-file, with: {src: /a, dest: /b}}`},
	{`{copy: src=a dest=/b, ignore_errors: yes}`, `{from: controller, src: a, dest: /b}, on_error: warn`},
	{`{fetch: {src: /a, dest: b}}`, `b/${host.name}/a`},
	{`{fetch: {src: /a, dest: b, flat: yes}}`, `{to: controller, src: /a, dest: b}`},
	{`{template: {src: text, dest: /a}}`, `text: {include: text}`},
	{`{service: {name: "{{ item }}", state: restarted}, loop: [a, b]}`, `restart-service, with: {name: '${item}'}, each: [a, b]`},
	{`{systemd: name=a state=reloaded}`, `reload: true`},
	{`{systemd: name=a state=started}`, `[systemctl, start, a]`},
	{`{systemd: name=a state=stopped}`, `[systemctl, stop, a]`},
	{`{file: {path: /a, state: directory, mode: "0700"}}`, `[install, -d, --mode=0700, /a]`},
	{`{file: {path: /a, state: absent}}`, `[rm, -rf, --, /a]`},
	{`{stat: {path: /a}, register: st}`, `[test, -e, /a]`},
	{`{slurp: {src: /a}, when: not st.stat.exists}`, `when: not (steps.st.rc == 0)`},
	{`{pause: {seconds: 3}}`, `[sleep, 3]`},
	{`{pause: {prompt: Go on}}`, `confirm`},
	{`{uri: {url: "http://lb/", status_code: 204}, delegate_to: localhost}`, `on: controller`},
	{`{uri: {url: "http://lb/", method: PUT}}`, `method: PUT`},
	{`{wait_for: {port: 80}}`, `{port: '127.0.0.1:80'}`},
	{`{wait_for: {host: lb, port: 80, timeout: 9}}`, `{port: 'lb:80', within: 9s}`},
	{`{fail: {msg: bad}, when: [r.rc != 0, r.stdout == "1"]}`, `(steps.r.rc != 0) && (trim(steps.r.stdout) == "1")`},
	{`{assert: {that: [r.rc == 0], fail_msg: bad}}`, `that: '${steps.r.rc == 0}'`},
	{`{id: expiry, check-expiry: {before: 60d}}`, `{id: expiry, action: check-expiry, with: {before: 60d}}`},
}

func TestErrorsForTasksOfAnsibleHaveStepsThatCompile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "text"), []byte("a"), 0o600))
	lint := func(text string) (int, string) {
		file := filepath.Join(dir, "mine.yaml")
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		code, _, stderr := clitest.Certbook(t, "lint", file, "-i", "m1,")
		return code, stderr
	}
	const play = "- name: mine\n  hosts: all\n  vars: {file: /a}\n"
	tasks := play + "  tasks:\n"
	for _, pair := range tasksAndSteps {
		tasks += "  - " + pair[0] + "\n"
	}
	_, errs := lint(tasks)
	require.Contains(t, errs, "this looks like a playbook of Ansible; a playbook has its steps below plays")
	steps := regexp.MustCompile(`(?m)^ {4}- \{id: .*\n`).FindAllString(errs, -1)
	require.Len(t, steps, len(tasksAndSteps), errs)
	for i, pair := range tasksAndSteps {
		assert.Contains(t, steps[i], pair[1])
	}
	code, errs := lint("version: 1\nname: mine\nplays:\n" + play + "  steps:\n" + strings.Join(steps, ""))
	require.Zero(t, code, errs)
}
