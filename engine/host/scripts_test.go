//go:build full

package host_test

import (
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/engine"
	"certbook/engine/host"
	"certbook/engine/host/hosttest"
	"certbook/engine/script"
)

// TestEachShell runs every script with each shell as the host's sh: over SSH, with
// sudo, and without TCP forwarding.
func TestEachShell(t *testing.T) {
	t.Parallel()
	user, pkg := hosttest.SudoUser(t, ""), os.DirFS(".")
	for _, sh := range hosttest.Shells(t) {
		t.Run(sh.Name, func(t *testing.T) {
			t.Parallel()
			s := hosttest.SSHD(t, hosttest.SSHDOptions{
				Config: []string{"AllowTcpForwarding no"},
				Binds:  map[string]string{"/bin/sh": sh.Dir + "/sh"},
			})
			hosttest.Run(t, func(t *testing.T) (engine.Machine, string) {
				opt := s.Options()
				opt.User, opt.Sudo = user, host.SudoAuto
				return dialled(t, opt), scratch(t)
			})
			t.Run("check of the host", func(t *testing.T) {
				opt := s.Options()
				opt.User, opt.Sudo = user, host.SudoAuto
				require.NoError(t, dialled(t, opt).CheckFit(t.Context()))
			})
			t.Run("first command without a shell", func(t *testing.T) {
				opt := s.Options()
				opt.User, opt.Sudo = user, host.SudoDoas // is not installed
				_, err := host.Dial(t.Context(), opt)
				require.ErrorContains(t, err, "may not use doas without a password")
			})
			t.Run("end a command of this machine", func(t *testing.T) {
				cmd := exec.Command("sleep", "600")
				cmd.Env = []string{"CERTBOOK_COMMAND=" + t.Name()}
				cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
				require.NoError(t, cmd.Start())
				end := exec.Command(sh.Dir+"/sh", "-c", script.Read(pkg, "end-local.sh"), "sh", strconv.Itoa(cmd.Process.Pid))
				end.Env = append(os.Environ(), "mark="+t.Name())
				out, err := end.CombinedOutput()
				require.ErrorContains(t, cmd.Wait(), "terminated", "%v: %s", err, out)
			})
			t.Run("a dead session", func(t *testing.T) {
				opt := s.Options()
				opt.User, opt.Sudo = user, host.SudoAuto
				requireCommandsEndWithTheirLock(t, dialled(t, opt), dialled(t, opt))
			})
			t.Run("what a command has left", func(t *testing.T) {
				opt := s.Options()
				opt.User, opt.Sudo = user, host.SudoAuto
				requireNotesTellLeftovers(t, dialled(t, opt), scratch(t))
			})
			t.Run("a script in the environment", func(t *testing.T) {
				cmd := exec.Command(sh.Dir+"/sh", "-c", script.Read(pkg, "from-environment.sh"))
				cmd.Env = append(os.Environ(), "script=exit 7")
				require.EqualError(t, cmd.Run(), "exit status 7")
			})
			t.Run("an orphan", func(t *testing.T) {
				cmd := exec.Command("sleep", "100")
				cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
				require.NoError(t, cmd.Start())
				watcher := exec.Command(sh.Dir+"/sh", "-c", script.Read(pkg, "orphans.sh"))
				watcher.Stdin = strings.NewReader(t.Name() + " " + strconv.Itoa(cmd.Process.Pid) + "\n")
				require.NoError(t, watcher.Run())
				require.ErrorContains(t, cmd.Wait(), "signal: ")
			})
			sh.HasRunAll(t, pkg)
		})
	}
}
