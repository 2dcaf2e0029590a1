//go:build compat && linux

package compat

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/engine"
	"certbook/engine/host/hosttest"
)

// TestExitCodesOfALock has a release lose its connection before it hears that its command has ended. Today's program
// resumes with the exit code that the host has kept. Without that, a command with creates would run again.
func TestExitCodesOfALock(t *testing.T) {
	eachReleaseSince(t, "0.13.0", func(u *upgrade) {
		u.write("locks/.keep", "")
		server := hosttest.SSHD(u.T, hosttest.SSHDOptions{HostKeys: []string{"ed25519"}, Binds: map[string]string{engine.LockDir: u.path("locks")}})
		u.write("inventory.yaml", fmt.Sprintf(`version: 1
groups: {masters: {hosts: [m1]}}
hosts: {m1: {address: 127.0.0.1}}
ssh: {user: root, reconnect: 0s, port: %d, identity: [%s], known_hosts: [%s]}
`, server.Port, server.Identity, server.KnownHosts))
		u.write("job", "#!/bin/sh\ncd "+u.dir+"\necho ran >>effect\nuntil [ -e go-on ]; do sleep 0.1; done\nexit 7\n")
		u.playbook(
			"{id: job, action: run-command, with: {argv: ["+u.path("job")+"], creates: "+u.path("effect")+", failed_when: rc != 7}}",
			"{id: next, action: run-command, with: {argv: [touch, "+u.path("next")+"]}}")

		old := u.command(u.old, runOwn+" --ssh-config none")
		require.NoError(u, old.Start())
		u.Cleanup(func() {
			_ = old.Process.Kill()
			_ = old.Wait()
		})
		require.Eventually(u, func() bool { _, err := os.Stat(u.path("effect")); return err == nil }, time.Minute, 50*time.Millisecond)
		list := glob(u, u.dir, "locks/commands-*")[0]
		connection := sshdOfLock(u, list)
		require.NoError(u, syscall.Kill(connection, syscall.SIGSTOP))
		u.write("go-on", "")
		require.Eventually(u, func() bool {
			text, _ := os.ReadFile(list)
			return strings.Contains(string(text), "\ncode ")
		}, time.Minute, 50*time.Millisecond)
		require.NoError(u, syscall.Kill(connection, syscall.SIGKILL))
		require.Error(u, old.Wait())

		u.want(0, u.now, "resume --yes --ssh-config none"+logs)
		require.Equal(u, "ran\n", read(u, u.path("effect")))
		require.FileExists(u, u.path("next"))
	})
}

// sshdOfLock returns the process that serves the connection of a run. It is the parent of the lock's holder, which the
// list of commands names.
func sshdOfLock(u *upgrade, list string) int {
	holder, _, _ := strings.Cut(strings.TrimPrefix(read(u, list), "lock "), "/")
	parent := strings.Fields(read(u, "/proc", holder, "stat"))[3]
	require.Contains(u, read(u, "/proc", parent, "comm"), "sshd")
	pid, err := strconv.Atoi(parent)
	require.NoError(u, err)
	return pid
}
