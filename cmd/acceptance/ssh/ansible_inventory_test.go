//go:build full

package ssh_test

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"certbook/cmd/internal/clitest"
	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

// TestAnsibleInventory runs with an Ansible inventory: its port, user and key, through a
// jump host, with a sudo password that is read from a pipe.
func TestAnsibleInventory(t *testing.T) {
	const password = "correct horse"
	user := hosttest.SudoUser(t, password)
	s := hosttest.SSHD(t, hosttest.SSHDOptions{})
	c := newSite(t, s, user)
	require.NoError(t, os.Chmod(filepath.Dir(c.made), 0o755)) // only root may write there
	args := fmt.Sprintf("-o ProxyCommand='ssh -W %%h:%%p -p %d %s@127.0.0.1'", s.Port, user)
	run := func(inventory string) (code int, stdout, stderr string) {
		return clitest.Certbook(t, "run", filepath.Join(c.dir, "p.yaml"), "-i", inventory, "--yes", "--run-dir", filepath.Join(c.dir, "runs"), "--ssh-config", c.sshConfig)
	}

	file := filepath.Join(c.dir, "hosts.ini")
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, "[kube_control_plane]\nm1 ansible_host=127.0.0.1 ansible_port=%d ansible_user=%s\n[all:vars]\nansible_ssh_private_key_file=%s\nansible_ssh_common_args=%s\n",
		s.Port, user, s.Identity, args), 0o600))
	code, _, stderr := run(file)
	require.Equal(t, 1, code)
	require.Contains(t, stderr, "sudo: a password is required; use --ask-sudo-pass or --sudo-password-file")

	pipe := filepath.Join(c.dir, "pipe")
	require.NoError(t, syscall.Mkfifo(pipe, 0o600))
	written := make(chan error, 1)
	go func() {
		written <- os.WriteFile(pipe, fmt.Appendf(nil, `{"_meta": {"hostvars": {"m1": {"ansible_host": "127.0.0.1", "ansible_port": %d, "ansible_user": %q, "ansible_become_pass": %q,
  "ansible_ssh_private_key_file": %q, "ansible_ssh_common_args": %q}}}, "masters": {"hosts": ["m1"]}}`, s.Port, user, password, s.Identity, args), 0o600)
	}()
	code, stdout, stderr := run(pipe)
	require.NoError(t, <-written)
	require.Zero(t, code, stderr)
	require.FileExists(t, c.made)
	require.NotContains(t, stdout+stderr+clitest.AllContent(t, filepath.Join(c.dir, "runs")), password)
}
