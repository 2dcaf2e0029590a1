//go:build full

package debian13_test

import (
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/engine"
	"certbook/engine/host"
	"certbook/engine/host/hosttest"
)

func needsDebian13(t *testing.T) {
	t.Helper()
	if os.Getenv("CERTBOOK_TESTS_DEBIAN13") == "" {
		hosttest.Lacks(t, "this test needs the system of 'make test-all PART=debian-13'")
	}
}

func startSSHD(t *testing.T, config ...string) *hosttest.Server {
	t.Helper()
	needsDebian13(t)
	return hosttest.SSHD(t, hosttest.SSHDOptions{HostKeys: []string{"ed25519"}, Config: config})
}

// TestProgramsInUse asks for the programs in the way that Certbook starts them: over SSH and through sudo.
func TestProgramsInUse(t *testing.T) {
	opt := startSSHD(t).Options()
	opt.User, opt.Sudo = hosttest.SudoUser(t, ""), host.SudoAuto
	h, err := host.Dial(t.Context(), opt)
	require.NoError(t, err)
	defer h.Close()
	printedBy := func(script string) string {
		out, err := h.Exec(t.Context(), engine.Command{Argv: []string{"sh", "-c", script + " 2>&1"}})
		require.NoError(t, err)
		return string(out.Stdout)
	}
	require.Regexp(t, `^13\.`, printedBy("cat /etc/debian_version"))
	require.Contains(t, printedBy("sshd -V"), "OpenSSH_10.")
	require.Contains(t, printedBy("sudo --version"), "sudo-rs")
	require.Contains(t, printedBy("coreutils --help"), "multi-call binary")
	for _, program := range []string{"chmod", "chown", "cp", "date", "dd", "head", "mktemp", "mv", "rm", "sha256sum", "stat", "sync", "timeout"} {
		require.Contains(t, printedBy("readlink -f $(command -v "+program+")"), "coreutils", program)
		require.NotContains(t, printedBy(program+" --version"), "GNU")
	}
}

// TestSudoRSRefusesAUser checks the advice for a user without a rule in sudoers.
func TestSudoRSRefusesAUser(t *testing.T) {
	opt := startSSHD(t).Options()
	opt.User, opt.Sudo = hosttest.SudoUser(t, ""), host.SudoAuto
	require.NoError(t, os.Remove("/etc/sudoers.d/"+opt.User))
	_, err := host.Dial(t.Context(), opt)
	require.ErrorIs(t, err, host.ErrSudo)
	require.ErrorContains(t, err, `add "`+opt.User+` ALL=(root) NOPASSWD: ALL" to sudoers`)
}

// TestOnlyOneFileSystemIsSynced watches the system calls of a write. sync(2) would wait for a dead network mount.
func TestOnlyOneFileSystemIsSynced(t *testing.T) {
	needsDebian13(t)
	root := t.TempDir()
	program, err := exec.LookPath("sync")
	require.NoError(t, err)
	traced := "#!/bin/sh\nexec strace -A -o " + root + "/calls -e trace=/sync " + program + ` "$@"` + "\n"
	require.NoError(t, os.MkdirAll(root+"/usr/local/bin", 0o755))
	require.NoError(t, os.WriteFile(root+"/usr/local/bin/sync", []byte(traced), 0o755))
	require.NoError(t, os.WriteFile(root+"/file", []byte("old"), 0o600))
	h, err := host.Local(t.Context(), host.LocalOptions{Root: root})
	require.NoError(t, err)
	defer h.Close()

	require.NoError(t, h.WriteFile(t.Context(), "/file", []byte("new"), engine.FileOptions{Save: "/saved"}))
	calls, err := os.ReadFile(root + "/calls")
	require.NoError(t, err)
	require.NotContains(t, string(calls), "sync()")
	require.Regexp(t, `syncfs\(\d+\) += 0`, string(calls))
}
