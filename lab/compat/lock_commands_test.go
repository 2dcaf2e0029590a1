//go:build compat

package compat

import (
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestCommandsOfALock has a release lose its lock during a command. Today's program ends that when it takes the lock.
func TestCommandsOfALock(t *testing.T) {
	eachReleaseSince(t, "0.12.0", func(u *upgrade) {
		u.emptyHosts("")
		u.playbook("{id: long, action: run-command, with: {argv: [flock, run/busy, sh, -c, 'touch run/began; sleep 300']}}")
		old := u.command(u.old, runOwn)
		require.NoError(u, old.Start())
		u.Cleanup(func() {
			_ = old.Process.Kill()
			_ = old.Wait()
		})
		require.Eventually(u, func() bool { _, err := os.Stat(u.path("m1/run/began")); return err == nil }, time.Minute, 50*time.Millisecond)

		list := read(u, glob(u, u.dir, "m1/var/lib/certbook/commands-*")[0])
		holder, _, _ := strings.Cut(strings.TrimPrefix(list, "lock "), "/")
		pid, err := strconv.Atoi(holder)
		require.NoError(u, err)
		require.NoError(u, syscall.Kill(pid, syscall.SIGKILL))
		hasEnded := func() bool { return exec.Command("flock", "-n", u.path("m1/run/busy"), "true").Run() == nil }
		require.False(u, hasEnded())

		u.playbook("{id: note, action: write-file, with: {dest: /run/note, text: new}}")
		u.want(0, u.now, "run ./own.yaml --yes --limit m1 --break-lock --run-dir other"+hosts)
		require.True(u, hasEnded())
	})
}
