package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"

	"certbook/engine"
	"certbook/engine/system"
	"certbook/schema"
	"certbook/schema/display"
)

// LocalOptions describe the machine on which Certbook runs.
type LocalOptions struct {
	// Root is the directory that is used as "/"; it may be relative. "" and "/" are the
	// machine itself. With another root, every path of the Host is below it, and
	// commands run in it, with CERTBOOK_ROOT=ROOT in their environment, and
	// ROOT/usr/local/bin, ROOT/usr/bin, ROOT/bin and the corresponding sbin directories
	// first in PATH.
	Root string

	// Sudo says whether commands and files use sudo. With SudoNever, the zero value, they
	// run with the rights of the current user.
	Sudo SudoMode

	// SudoPassword is called if sudo requires a password. May be nil.
	SudoPassword func(ctx context.Context, host string) (string, error)

	// CommandTimeout is the time limit of a command; 0: 10 minutes, negative: none.
	CommandTimeout time.Duration

	// IsRunning is as in [SSHOptions]. May be nil.
	IsRunning func(run string) bool
}

// Local returns the machine on which Certbook runs. The call fails if Root is not
// a directory, if sudo does not work, or on Windows.
func Local(ctx context.Context, opt LocalOptions) (*Host, error) {
	if runtime.GOOS == "windows" {
		return nil, errors.New("this machine runs Windows; Certbook can only use it to reach others: name the masters with -i")
	}
	h := &Host{name: "localhost", timeout: cmp.Or(opt.CommandTimeout, schema.DefaultCommandTimeout)}
	h.isRunning = opt.IsRunning
	h.isRoot = os.Geteuid() == 0
	closeInheritedFiles()
	t := &local{path: os.Getenv("PATH") + ":" + extraPath}
	if opt.Root != "" && opt.Root != "/" {
		root, err := realDir(opt.Root)
		if err != nil {
			return nil, fmt.Errorf("root directory: %v", err)
		}
		if root != "/" {
			h.root, t.dir = root, root
			t.path = rootPath(root) + ":" + os.Getenv("PATH")
			h.env = []string{"CERTBOOK_ROOT=" + root}
		}
	}
	h.transport = t
	h.env = append(h.env, "LC_ALL=C", "LANG=C", "PATH="+t.path)
	isRootAlready := opt.Sudo == SudoAuto && h.isRoot
	if opt.Sudo == SudoNever || isRootAlready {
		h.direct = true
		return h, nil
	}
	s, err := probeSudo(ctx, h, opt.Sudo, "", opt.SudoPassword)
	if err != nil {
		return nil, err
	}
	h.sudo = s
	return h, nil
}

// passedVars are the environment variables that programs on this machine inherit from
// Certbook. Others could change the behaviour of openssl, a shell, kubeadm or kubectl
// (OPENSSL_CONF, BASH_ENV, KUBECONFIG, HTTPS_PROXY), or are irrelevant to them, such as
// cloud credentials.
var passedVars = []string{"PATH", "HOME", "USER", "LOGNAME", "TZ"}

func environment() []string {
	list := []string{} // For os/exec, nil would mean the whole environment.
	for _, name := range passedVars {
		if value, ok := os.LookupEnv(name); ok {
			list = append(list, name+"="+value)
		}
	}
	return list
}

// CurrentShell returns the shell that has started this process.
func CurrentShell() engine.Shell {
	dir, _ := os.Getwd() // It is "" if the directory is gone.
	return engine.Shell{Directory: dir, Kubeconfig: os.Getenv("KUBECONFIG")}
}

func realDir(dir string) (string, error) {
	abs, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	real, err := filepath.EvalSymlinks(abs)
	if err != nil {
		return "", err
	}
	fi, err := os.Stat(real)
	if err != nil {
		return "", err
	}
	if !fi.IsDir() {
		return "", fmt.Errorf("%s is not a directory", real)
	}
	return real, nil
}

func rootPath(root string) string {
	var dirs []string
	for _, d := range []string{"/usr/local/bin", "/usr/bin", "/bin", "/usr/local/sbin", "/usr/sbin", "/sbin"} {
		dirs = append(dirs, root+d)
	}
	return strings.Join(dirs, ":")
}

// errReadsTerminal is the error of a program that the kernel has stopped, because only Certbook is in the foreground.
var errReadsTerminal = display.WithFix(display.Errorf("it has tried to use the terminal, which a step cannot do"),
	display.Message("give it the answer in stdin, or log in before the run, as with sudo -v or ssh-add"))

// local is the transport for this machine.
type local struct {
	dir  string // working directory of programs; "" for the current one
	path string // where to look for programs
}

func (l *local) run(ctx context.Context, p process) (int, error) {
	name, err := l.lookPath(p.argv[0], p.env, p.dir)
	if err != nil {
		fmt.Fprintf(p.stderr, "%v\n", err)
		return 127, nil
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	cmd := l.command(ctx, name, p)
	start := cmd.Start
	if p.isolated {
		start = func() error { return withOwnKeys(cmd.Start) }
	}
	var w io.WriteCloser
	if p.feed != nil {
		if w, err = cmd.StdinPipe(); err != nil {
			return -1, err
		}
	}
	if p.endsWithCertbook {
		orphanWatcher() // If it started after the program, a kill in between would leave that running.
	}
	if err := start(); err != nil {
		return exitStatus(ctx, cmd, err)
	}
	stopWatching := watchTerminal(cmd.Process.Pid, func() {
		cancel(errReadsTerminal)
		if w != nil {
			w.Close() // This makes a wrapper end its program, which may belong to root.
		}
	})
	defer stopWatching()
	if p.commandList != "" {
		exited := listLocalCommand(p.commandList, p.mark, identifyProcess(cmd.Process.Pid), p.note)
		defer exited()
	}
	if p.endsWithCertbook {
		release := endWithCertbook(p.mark, identifyProcess(cmd.Process.Pid), p.note)
		defer release()
	}
	if p.note != "" {
		noteLocalStart(p.note, cmd.Process.Pid)
	}
	if p.feed == nil {
		return exitStatus(ctx, cmd, cmd.Wait())
	}
	done, fed := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(fed)
		p.writeStdin(ctx, w, done)
	}()
	err = cmd.Wait() // Wait closes w.
	close(done)
	<-fed
	return exitStatus(ctx, cmd, err)
}

// command prepares the program in the file name, and how it is ended when ctx ends.
func (l *local) command(ctx context.Context, name string, p process) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, p.argv[1:]...)
	cmd.Args[0] = p.argv[0]
	cmd.Dir = cmp.Or(p.dir, l.dir)
	cmd.Env = append(environment(), p.env...)
	cmd.Stdout, cmd.Stderr = p.stdout, p.stderr
	cmd.SysProcAttr = system.OwnGroup(p.isolated)
	cmd.Cancel = func() error { return system.SignalGroup(cmd.Process, syscall.SIGTERM) }
	if p.mark != "" {
		cmd.Env = append(cmd.Env, markName+"="+p.mark)
		cmd.Cancel = func() error { return endLocal(p.mark, cmd.Process.Pid, p.note, p.stderr) }
	}
	cmd.WaitDelay = grace
	return cmd
}

// exitStatus converts the result of a command to its exit status.
func exitStatus(ctx context.Context, cmd *exec.Cmd, err error) (int, error) {
	var exit *exec.ExitError
	switch {
	case err == nil:
		return 0, nil
	case errors.Is(err, exec.ErrWaitDelay):
		return 0, nil // The program has succeeded in time, and a child has kept the output open.
	case ctx.Err() != nil:
		if cmd.Process != nil {
			// The remaining processes of the group have ignored the first signal.
			_ = system.SignalGroup(cmd.Process, syscall.SIGKILL)
		}
		return -1, context.Cause(ctx)
	case errors.As(err, &exit):
		st, ok := exit.Sys().(syscall.WaitStatus)
		if ok && st.Signaled() {
			return 128 + int(st.Signal()), nil
		}
		return exit.ExitCode(), nil
	case errors.Is(err, fs.ErrNotExist):
		fmt.Fprintf(cmd.Stderr, "%s: command not found\n", cmd.Args[0])
		return 127, nil
	case errors.Is(err, fs.ErrPermission):
		fmt.Fprintf(cmd.Stderr, "%s: permission denied\n", cmd.Args[0])
		return 126, nil
	}
	return -1, err
}

// lookPath finds a program in the PATH among its variables, or else in the machine's PATH. workDir is the
// program's own working directory, or "".
func (l *local) lookPath(name string, env []string, workDir string) (string, error) {
	if strings.Contains(name, "/") {
		return name, nil
	}
	search := l.path
	for _, variable := range env {
		if own, isPath := strings.CutPrefix(variable, "PATH="); isPath && own != l.path {
			search = own + ":" + l.path
		}
	}
	if l.dir != "" && search != l.path { // With /usr/bin in its PATH, a simulated node must not get the real kubectl.
		search = rootPath(l.dir) + ":" + search
	}
	for _, dir := range filepath.SplitList(search) {
		if dir == "" {
			continue // An empty entry would run programs from the current directory.
		}
		if !filepath.IsAbs(dir) {
			dir = cmp.Or(workDir, l.dir, ".") + "/" + dir
		}
		file := dir + "/" + name // filepath.Join could leave a bare name, which os/exec would search for again.
		if isExecutable(file) {
			return file, nil
		}
	}
	return "", fmt.Errorf("%s: command not found in PATH=%s", name, search)
}

// hasOwnDate reports whether the root directory has a program date, which then says what time it is there.
func (l *local) hasOwnDate() bool {
	file, _ := l.lookPath("date", nil, "")
	return l.dir != "" && strings.HasPrefix(file, l.dir+"/")
}

func isExecutable(file string) bool {
	info, err := os.Stat(file)
	return err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0
}

func (l *local) dial(ctx context.Context, address string) (net.Conn, error) {
	var d net.Dialer
	return d.DialContext(ctx, "tcp", address)
}

func (l *local) close() error { return nil }
