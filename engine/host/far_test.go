//go:build full

package host_test

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/engine"
	"certbook/engine/host"
	"certbook/engine/host/hosttest"
)

// shellUser creates a user who may use sudo, with a login shell and a startup file.
func shellUser(t *testing.T, shell, bashrc string) string {
	t.Helper()
	user, home := hosttest.SudoUser(t, ""), t.TempDir()
	for dir := home; dir != "/tmp" && dir != "/"; dir = filepath.Dir(dir) {
		require.NoError(t, os.Chmod(dir, 0o755))
	}
	require.NoError(t, os.WriteFile(home+"/.bashrc", []byte(bashrc), 0o644))
	out, err := exec.Command("usermod", "-s", shell, "-d", home, user).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return user
}

// TestStartupFiles: output of a login shell before a command is not part of the
// command's output, and a shell that never runs the command is ended with a reason.
func TestStartupFiles(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ bashrc, want string }{
		"prints":        {"echo welcome; echo news >&2\n", ""},
		"prints a lot":  {"head -c 60000 /dev/zero; head -c 60000 /dev/zero >&2\n", ""},
		"is slow":       {"sleep 2\n", ""},
		"reads":         {"read -r line\n", "accepts the login of user USER, but runs no command within 5s"},
		"never returns": {"sleep 1000\n", "accepts the login of user USER, but runs no command within 5s"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			user := shellUser(t, "/bin/bash", c.bashrc)
			s := hosttest.SSHD(t, hosttest.SSHDOptions{})
			opt := s.Options()
			opt.User, opt.Sudo = user, host.SudoAuto
			if c.want != "" {
				opt.ConnectTimeout = 5 * time.Second
				within(t, func() {
					_, err := host.Dial(t.Context(), opt)
					require.ErrorContains(t, err, replaceUser(c.want, user))
				})
				return
			}
			h := dialled(t, opt)
			file := filepath.Join(t.TempDir(), "f")
			require.NoError(t, h.WriteFile(t.Context(), file, []byte("content"), engine.FileOptions{}))
			for _, run := range []func() (engine.Output, error){
				func() (engine.Output, error) { return h.Exec(t.Context(), engine.Command{Argv: []string{"cat", file}}) },
				func() (engine.Output, error) {
					return h.Query(t.Context(), engine.Command{Argv: []string{"cat", file}})
				},
			} {
				out, err := run()
				require.NoError(t, err)
				require.Equal(t, "content", string(out.Stdout))
				require.Empty(t, string(out.Stderr))
			}
			held, err := h.Lock(t.Context(), engine.Holder{}, nil)
			require.NoError(t, err)
			require.NoError(t, held.Release(t.Context()))
		})
	}
}

func replaceUser(text, user string) string {
	return strings.ReplaceAll(text, "USER", user)
}

// TestNoCommands: if a server accepts the login but does not run our commands, the
// error says why. TestCompareOpenSSH has more cases.
func TestNoCommands(t *testing.T) {
	for name, c := range map[string]struct {
		shell, config, want string
	}{
		"false":         {"/bin/false", "", "the login shell runs no commands (exit status 1)"},
		"internal-sftp": {"/bin/sh", "ForceCommand internal-sftp", "This service allows sftp connections only."},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			user := shellUser(t, c.shell, "")
			opts := hosttest.SSHDOptions{}
			if c.config != "" {
				opts.Config = []string{c.config}
			}
			opt := hosttest.SSHD(t, opts).Options()
			opt.User, opt.Sudo, opt.ConnectTimeout = user, host.SudoAuto, 8*time.Second
			_, err := host.Dial(t.Context(), opt)
			require.ErrorContains(t, err, c.want)
		})
	}
}

// TestForcedCommandOfACloudImage has a command that names the right user, and ends later or sooner than the login may take.
func TestForcedCommandOfACloudImage(t *testing.T) {
	const answer = "Please log in as ubuntu."
	for _, ending := range []string{"cat >/dev/null", "exit 142", "exit 0"} {
		t.Run(ending, func(t *testing.T) {
			t.Parallel()
			server := hosttest.SSHD(t, hosttest.SSHDOptions{Config: []string{"ForceCommand echo " + answer + "; echo; " + ending}})
			for _, user := range []string{"root", shellUser(t, "/bin/sh", "")} {
				opt := server.Options()
				opt.User, opt.Sudo, opt.ConnectTimeout = user, host.SudoAuto, 5*time.Second
				_, err := host.Dial(t.Context(), opt)
				require.ErrorContains(t, err, answer, user)
			}
		})
	}
}

// TestLoginShells sends every byte, and what shells treat specially, through each kind of login shell.
func TestLoginShells(t *testing.T) {
	t.Parallel()
	var everyByte []byte
	for b := range 255 {
		everyByte = append(everyByte, byte(b+1))
	}
	words := []string{`a\\b`, `a\'b`, `\`, "", "two\nlines\n", "!!", "%s", `\047`, "$HOME (id) `id` {a,b} ~ *", "인증서", string(everyByte)}
	c := engine.Command{Argv: append([]string{"printf", `%s\0`}, words...)}
	users := map[string]string{} // They outlive the server, so that no process has the ID of a deleted user.
	for _, shell := range []string{"fish", "tcsh", "zsh"} {
		hosttest.Needs(t, shell)
		users[shell] = shellUser(t, "/usr/bin/"+shell, "")
	}
	s := hosttest.SSHD(t, hosttest.SSHDOptions{HostKeys: []string{"ed25519"}, Config: []string{"AllowTcpForwarding no"}})
	for shell, user := range users {
		t.Run(shell, func(t *testing.T) {
			opt := s.Options()
			opt.User, opt.Sudo = user, host.SudoAuto
			h := dialled(t, opt)
			for _, run := range []func(context.Context, engine.Command) (engine.Output, error){h.Exec, h.Query} {
				out, err := run(t.Context(), c)
				require.NoError(t, err)
				require.Equal(t, strings.Join(words, "\x00")+"\x00", string(out.Stdout))
			}
			file := filepath.Join(t.TempDir(), "f")
			require.NoError(t, h.WriteFile(t.Context(), file, everyByte, engine.FileOptions{}))
			written, err := os.ReadFile(file)
			require.NoError(t, err)
			require.Equal(t, everyByte, written)
			held, err := h.Lock(t.Context(), engine.Holder{}, nil)
			require.NoError(t, err)
			require.NoError(t, held.Release(t.Context()))

			conn, err := h.Connect(t.Context(), fmt.Sprint("127.0.0.1:", s.Port))
			require.NoError(t, err)
			defer conn.Close()
			banner, err := bufio.NewReader(conn).ReadString('-')
			require.NoError(t, err)
			require.Equal(t, "SSH-", banner)
		})
	}
}

// TestCancelledBeforeItStarts: a command that is cancelled while the login shell reads
// its startup files never runs.
func TestCancelledBeforeItStarts(t *testing.T) {
	hosttest.Needs(t, "pgrep")
	block, made := filepath.Join(t.TempDir(), "block"), filepath.Join(t.TempDir(), "made")
	user := shellUser(t, "/bin/bash", "[ ! -e "+block+" ] || read -r line\n")
	opt := hosttest.SSHD(t, hosttest.SSHDOptions{}).Options()
	opt.User, opt.Sudo = user, host.SudoAuto
	h := dialled(t, opt)
	require.NoError(t, os.Chmod(filepath.Dir(filepath.Dir(block)), 0o755))
	require.NoError(t, os.Chmod(filepath.Dir(block), 0o755))
	require.NoError(t, os.WriteFile(block, nil, 0o644))
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { _, err := h.Exec(ctx, engine.Command{Argv: []string{"touch", made}}); done <- err }()
	waiting := func() bool { return exec.Command("pgrep", "-u", user, "-x", "bash").Run() == nil }
	eventually(t, "the shell does not start", waiting)
	cancel()
	require.ErrorIs(t, <-done, context.Canceled)
	eventually(t, "the shell still waits", func() bool { return !waiting() })
	require.NoFileExists(t, made)
}

// TestBusybox runs read-only commands on a host with busybox, and checks that changes
// are refused.
func TestBusybox(t *testing.T) {
	hosttest.Needs(t, "busybox")
	dir := t.TempDir()
	out, err := exec.Command("busybox", "--install", "-s", dir).CombinedOutput()
	require.NoError(t, err, "%s", out)
	s := hosttest.SSHD(t, hosttest.SSHDOptions{Config: []string{"SetEnv PATH=" + dir}})
	h := dialled(t, s.Options())
	require.NoError(t, os.Symlink(s.Identity+".pub", dir+"/link.pub"))
	files, err := h.ReadFiles(t.Context(), s.Dir+"/*.pub", dir+"/link.pub")
	require.NoError(t, err)
	require.Len(t, files, 5)
	require.Equal(t, s.Identity+".pub", files[4].Target)
	require.Equal(t, files[len(files)-1].Data, files[3].Data)
	now, err := h.Now(t.Context())
	require.NoError(t, err)
	require.WithinDuration(t, time.Now(), now, time.Minute)
	requireUnfit(t, h, "the host has only busybox's version of cp, date, find, ")
}

// TestMissingPrograms lists the packages to install before anything is changed.
func TestMissingPrograms(t *testing.T) {
	s := hosttest.SSHD(t, hosttest.SSHDOptions{Binds: map[string]string{"/usr/bin/openssl": "/dev/null", "/usr/bin/flock": "/dev/null"}})
	requireUnfit(t, dialled(t, s.Options()), "missing on the host: flock, openssl; install util-linux, openssl")
}

// TestSudoers uses common configurations of sudo.
func TestSudoers(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ defaults, dial, exec string }{
		"in a terminal of its own": {"use_pty,log_output", "", ""},
		"root's password":          {"targetpw,lecture=always", "", ""},
		"a mask for files":         {"umask=0777,umask_override", "", ""},
		"no programs by programs":  {"noexec", `sudo does not allow commands to start others; add "Defaults:USER !noexec" to sudoers`, ""},
		"little time":              {"command_timeout=1", "", `add "Defaults:USER command_timeout=0" there`},
	} {
		t.Run(name, func(t *testing.T) {
			user := hosttest.SudoUser(t, "")
			require.NoError(t, os.WriteFile("/etc/sudoers.d/"+user, []byte("Defaults:"+user+" "+c.defaults+"\n"+user+" ALL=(ALL:ALL) NOPASSWD: ALL\n"), 0o440))
			opt := hosttest.SSHD(t, hosttest.SSHDOptions{}).Options()
			opt.User, opt.Sudo = user, host.SudoAuto
			h, err := host.Dial(t.Context(), opt)
			if c.dial != "" {
				require.ErrorIs(t, err, host.ErrSudo)
				require.ErrorContains(t, err, strings.ReplaceAll(c.dial, "USER", user))
				return
			}
			require.NoError(t, err)
			defer h.Close()
			if c.exec != "" {
				_, err = h.Exec(t.Context(), engine.Command{Argv: []string{"sleep", "60"}})
				require.ErrorContains(t, err, strings.ReplaceAll(c.exec, "USER", user))
				return
			}
			file := filepath.Join(t.TempDir(), "f")
			require.NoError(t, h.WriteFile(t.Context(), file, []byte("content"), engine.FileOptions{Mode: 0o640}))
			info, err := os.Stat(file)
			require.NoError(t, err)
			require.EqualValues(t, 0o640, info.Mode().Perm())
			out, err := h.Exec(t.Context(), engine.Command{Argv: []string{"sh", "-c", "id -u; echo news >&2"}})
			require.NoError(t, err)
			require.Equal(t, "0\n", string(out.Stdout))
			require.Equal(t, "news\n", string(out.Stderr))
		})
	}
}

// TestOneSession uses a host that allows one session at a time, as far as that is
// possible.
func TestOneSession(t *testing.T) {
	h := dialled(t, hosttest.SSHD(t, hosttest.SSHDOptions{Config: []string{"MaxSessions 1"}}).Options())
	for range 3 {
		out, err := h.Exec(t.Context(), engine.Command{Argv: []string{"echo", "1"}})
		require.NoError(t, err)
		require.Equal(t, "1\n", string(out.Stdout))
		out, err = h.Query(t.Context(), engine.Command{Argv: []string{"echo", "2"}})
		require.NoError(t, err)
		require.Equal(t, "2\n", string(out.Stdout))
	}
	held, err := h.Lock(t.Context(), engine.Holder{}, nil)
	require.NoError(t, err)
	_, err = h.Exec(t.Context(), engine.Command{Argv: []string{"true"}})
	require.ErrorContains(t, err, "set MaxSessions in its sshd_config to 2 or more")
	require.NoError(t, held.Release(t.Context()))
}

// TestManyThroughABastion connects to six masters at once through a jump host with a
// low MaxStartups.
func TestManyThroughABastion(t *testing.T) {
	bastion := hosttest.SSHD(t, hosttest.SSHDOptions{Config: []string{"MaxStartups 2:100:2"}})
	far := hosttest.SSHD(t, hosttest.SSHDOptions{Config: []string{"MaxStartups 2:100:2"}})
	public, err := os.ReadFile(far.Identity + ".pub")
	require.NoError(t, err)
	bastion.Authorize(t, string(public))
	opt := far.Options()
	opt.KnownHosts, opt.Jump = []string{bastion.KnownHosts, far.KnownHosts}, []string{fmt.Sprintf("root@127.0.0.1:%d", bastion.Port)}
	var all sync.WaitGroup
	for range 40 {
		all.Go(func() {
			h, err := host.Dial(t.Context(), opt)
			if err != nil {
				t.Error(err)
				return
			}
			h.Close()
		})
	}
	all.Wait()
	log, err := os.ReadFile(bastion.Log)
	require.NoError(t, err)
	require.Regexp(t, "Max[Ss]tartups", string(log), "somebody was turned away")
}

// TestJumpHostHasItsOwnKey: the inventory contains the key for the machine, the ssh
// configuration that for the jump host.
func TestJumpHostHasItsOwnKey(t *testing.T) {
	bastion, far := hosttest.SSHD(t, hosttest.SSHDOptions{}), hosttest.SSHD(t, hosttest.SSHDOptions{})
	opt := far.Options()
	opt.KnownHosts, opt.Jump = []string{bastion.KnownHosts, far.KnownHosts}, []string{"bastion"}
	opt.ConfigFile = config(t, fmt.Sprintf("Host bastion\n HostName 127.0.0.1\n Port %d\n User root\n IdentityFile %s\n", bastion.Port, bastion.Identity))
	dialled(t, opt)
}

// TestJumpHostWithoutForwarding checks that the error says what to allow.
func TestJumpHostWithoutForwarding(t *testing.T) {
	s := hosttest.SSHD(t, hosttest.SSHDOptions{Config: []string{"AllowTcpForwarding no"}})
	opt := s.Options()
	opt.Jump = []string{fmt.Sprintf("root@127.0.0.1:%d", s.Port)}
	_, err := host.Dial(t.Context(), opt)
	require.ErrorContains(t, err, "does not allow forwarding; enable it in its sshd_config: AllowTcpForwarding yes")
}

// TestDoas becomes root with doas.
func TestDoas(t *testing.T) {
	hosttest.Needs(t, "doas")
	user := hosttest.SudoUser(t, "")
	opt := hosttest.SSHD(t, hosttest.SSHDOptions{}).Options()
	opt.User, opt.Sudo = user, host.SudoDoas
	conf, err := os.OpenFile("/etc/doas.conf", os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o400)
	require.NoError(t, err, "this machine's own is left alone")
	t.Cleanup(func() { os.Remove(conf.Name()) })
	_, err = fmt.Fprintln(conf, "permit", user)
	require.NoError(t, err)
	_, err = host.Dial(t.Context(), opt)
	require.ErrorIs(t, err, host.ErrSudo)
	require.ErrorContains(t, err, `may not use doas without a password; add "permit nopass `+user+`" to doas.conf`)

	_, err = fmt.Fprintln(conf, "permit nopass", user)
	require.NoError(t, err)
	require.NoError(t, conf.Close())
	out, err := dialled(t, opt).Exec(t.Context(), engine.Command{Argv: []string{"id", "-u"}})
	require.NoError(t, err)
	require.Equal(t, "0\n", string(out.Stdout))
}
