//go:build full && linux

package commands_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/cmd/certbook/sandbox"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestSandboxConfinesCommands needs a kernel that allows user namespaces.
func TestSandboxConfinesCommands(t *testing.T) {
	t.Parallel()
	nodetest.NeedRoot(t)
	box := clitest.RunningSandbox(t, sandbox.ValidFor)
	outside := t.TempDir()
	book := filepath.Join(t.TempDir(), "paths.yaml")
	nodetest.Put(t, book, fmt.Sprintf(`version: 1
name: paths
plays:
  name: p
  hosts: m1
  steps:
    - {id: text, action: write-file, with: {text: hello, dest: /etc/probe.txt}}
    - {id: program, action: write-file, with: {text: "#!/bin/sh\ncp /etc/probe.txt /srv/copy\n", dest: /usr/bin/own, mode: "0755"}}
    - {id: own, action: run-command, with: {argv: /usr/bin/own, harmless: true}}
    - {id: wait, action: wait-for, with: {argv: [grep, -q, hello, /srv/copy], within: 10s}}
    - {id: same_path, action: run-command, with: {argv: [sh, -c, "mkdir -p %[1]s && touch %[1]s/new"], harmless: true}}
    - {id: read_only, action: run-command, with: {argv: [touch, /.sandbox/machine%[1]s/new], failed_when: rc == 0, harmless: true}}
    - {id: process, action: run-command, with: {argv: [sh, -c, "kill -0 %[2]d"], failed_when: rc == 0, harmless: true}}
    - {id: unseen, action: run-command, with: {argv: [pgrep, -f, absent-%[2]d], failed_when: rc != 1, harmless: true}}
    - {id: reload, action: run-command, with: {argv: [systemctl, reload, haproxy], harmless: true}}
`, outside, os.Getpid()), 0o600)
	flags := []string{book, "--run-dir", t.TempDir(), "-i", box.Inventory()}

	code, stdout, _ := clitest.Certbook(t, append([]string{"plan"}, flags...)...)
	require.Zero(t, code)
	require.NotContains(t, stdout, "acts on this machine")
	code, _, stderr := clitest.Certbook(t, append([]string{"run", "--yes"}, flags...)...)
	require.Zero(t, code)
	require.NotContains(t, stderr, "on this machine")
	master := filepath.Join(box.Dir, "m1")
	require.Equal(t, "hello", nodetest.Text(t, master+"/srv/copy"))
	require.Equal(t, "reload haproxy\n", nodetest.Text(t, master+"/run/demo/systemctl.log"))
	require.FileExists(t, master+outside+"/new")
	require.NoFileExists(t, outside+"/new")
}
