//go:build full

package host_test

import (
	"context"
	"os"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/engine"
	"certbook/engine/host"
	"certbook/engine/host/hosttest"
)

func TestBackgroundProcessDoesNotHoldItsCommand(t *testing.T) {
	t.Parallel()
	user := hosttest.SudoUser(t, "")
	local, err := host.Local(t.Context(), host.LocalOptions{})
	require.NoError(t, err)
	logging := "Defaults log_input, log_output, iolog_dir=" + t.TempDir() + "\nUSER ALL=(ALL) NOPASSWD: ALL"
	hosts := map[string]*host.Host{
		"local":           local,
		"root":            dialled(t, hosttest.SSHD(t, hosttest.SSHDOptions{}).Options()),
		"sudo with a log": dialled(t, withSudoers(t, user, logging)),
	}
	for _, sh := range hosttest.Shells(t) {
		opt := hosttest.SSHD(t, hosttest.SSHDOptions{Binds: map[string]string{"/bin/sh": sh.Dir + "/sh"}}).Options()
		opt.User, opt.Sudo = user, host.SudoAuto
		hosts["sudo and "+sh.Name] = dialled(t, opt)
	}
	var all sync.WaitGroup // The cases mostly wait, so they run at once however few cores there are.
	for name, h := range hosts {
		for input, mask := range map[string][]string{"plain": nil, "secret": {"password"}} {
			all.Go(func() { t.Run(name+"/"+input, func(t *testing.T) { leaveProcess(t, h, mask) }) })
		}
	}
	all.Wait()
}

// leaveProcess checks that a command ends with its own output and status, and that its background process lives on.
func leaveProcess(t *testing.T, h *host.Host, mask []string) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	argv := []string{"sh", "-c", `cat; sleep 90 & printf %s $! >&2; exit 7`}
	out, _ := h.Exec(ctx, engine.Command{Argv: argv, Stdin: []byte("input"), Mask: mask, Confined: true})
	require.NoError(t, ctx.Err())
	require.Equal(t, 7, out.Code)
	require.Equal(t, "input", string(out.Stdout))
	pid, err := strconv.Atoi(string(out.Stderr))
	require.NoError(t, err)
	running, err := os.ReadFile("/proc/" + string(out.Stderr) + "/cmdline")
	require.NoError(t, err)
	require.Contains(t, string(running), "sleep")
	require.NoError(t, syscall.Kill(pid, syscall.SIGKILL))
}
