//go:build full

package clitest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"certbook/engine/host/hosttest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// IdleFlags returns the flags for a tree without running processes.
func IdleFlags(playbook string) []string {
	switch playbook {
	case "check":
		return []string{"--set", "verify_served=false"}
	case "seed":
		return []string{"--set", "restart=none", "--set", "kubeconfig_users=[]"}
	}
	return []string{"--set", "restart=none", "--set", "verify_served=false"}
}

// Machine is a node that the real kubeadm has created, with the flags by which certbook reaches it.
type Machine struct {
	Tree   kubeadm.Tree
	Flags  []string
	RunDir string // of the controller: runs
}

// RunUntilKilled runs a playbook with certbook-mortal, up to the point with that number, and returns the ID of the run.
func (m Machine) RunUntilKilled(t *testing.T, at int, points string, args ...string) string {
	t.Helper()
	all := append(slices.Clone(args), "--yes", "--run-dir", m.RunDir)
	if args[0] == "run" {
		all = append(append(all, m.Flags...), IdleFlags("renew")...)
	} else {
		all = append(all, m.Flags[2:]...) // the log has --root or the inventory
	}
	cmd := exec.Command("certbook-mortal", all...) // TestMain has put it into PATH
	cmd.Env = append(os.Environ(), fmt.Sprintf("CERTBOOK_TEST_DIES_AT=%d", at), "CERTBOOK_TEST_POINTS="+points)
	out, err := cmd.CombinedOutput()
	if at == 0 {
		require.NoError(t, err, "%s", out)
	} else {
		var exit *exec.ExitError
		require.ErrorAs(t, err, &exit)
		require.Equal(t, syscall.SIGKILL, exit.Sys().(syscall.WaitStatus).Signal(), "%s", out)
	}
	runs, err := filepath.Glob(filepath.Join(m.RunDir, "[0-9]*"))
	require.NoError(t, err)
	if len(runs) == 0 {
		return ""
	}
	return filepath.Base(runs[len(runs)-1])
}

// Run runs a command on the machine.
func (m Machine) Run(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	all := append([]string{}, args...)
	all = append(all, m.Flags...)
	if args[0] == "run" {
		all = append(append(all, "--yes", "--run-dir", m.RunDir), IdleFlags(args[1])...)
	}
	switch args[0] {
	case "plan":
		all = append(all, IdleFlags(args[1])...)
	case "check":
		all = append(all, IdleFlags("check")...)
	}
	return Certbook(t, all...)
}

// Local uses a tree as the root directory of this machine.
func Local(t *testing.T, tree kubeadm.Tree) Machine {
	t.Helper()
	bin := tree.Path("/usr/local/bin")
	require.NoError(t, os.MkdirAll(bin, 0o755))
	require.NoError(t, os.Symlink(tree.Binary, filepath.Join(bin, "kubeadm")))
	nothingRuns(t, tree)
	return Machine{Tree: tree, Flags: []string{"--root", tree.Root}, RunDir: t.TempDir()}
}

// ServeSSH starts a real sshd that sees a tree as its own /etc and /var.
func ServeSSH(t *testing.T, tree kubeadm.Tree) *hosttest.Server {
	t.Helper()
	binds := map[string]string{}
	for _, dir := range []string{"/etc/kubernetes", "/var/lib/kubelet", "/var/lib/certbook", "/var/backups", "/run/certbook", "/usr/local/bin"} {
		require.NoError(t, os.MkdirAll(tree.Path(dir), 0o755))
		binds[dir] = tree.Path(dir)
	}
	CopyFile(t, tree.Binary, tree.Path("/usr/local/bin/kubeadm"))
	nothingRuns(t, tree)
	return hosttest.SSHD(t, hosttest.SSHDOptions{Binds: binds})
}

// Remote connects to a tree through a real sshd.
func Remote(t *testing.T, tree kubeadm.Tree) Machine {
	t.Helper()
	s := ServeSSH(t, tree)
	inventory := filepath.Join(t.TempDir(), "inventory.yaml")
	require.NoError(t, os.WriteFile(inventory, fmt.Appendf(nil, `version: 1
ssh: {user: root, port: %d, identity: [%s], known_hosts: [%s], connect_timeout: 1m}
hosts: {node: {address: 127.0.0.1}}
groups: {masters: {hosts: [node]}}
`, s.Port, s.Identity, s.KnownHosts), 0o600))
	return Machine{Tree: tree, Flags: []string{"-i", inventory, "--ssh-config", "none"}, RunDir: t.TempDir()}
}

// nothingRuns gives a machine a kubectl and a ctr that reach no server. They take the place of those that this machine
// may have, which would ask its own servers, or wait ten seconds for a containerd that is not there.
func nothingRuns(t *testing.T, tree kubeadm.Tree) {
	t.Helper()
	for program, complaint := range map[string]string{
		"kubectl": "The connection to the server was refused",
		"ctr":     "ctr: failed to dial containerd",
	} {
		require.NoError(t, os.WriteFile(tree.Path("/usr/local/bin/"+program), []byte("#!/bin/sh\necho '"+complaint+"' >&2\nexit 1\n"), 0o755))
	}
}
