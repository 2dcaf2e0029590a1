package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"certbook/lab/apt"
	"certbook/lab/binaries"
)

// engine is the container engine: one that is already running, or one that the lab
// starts, with its data in the cache.
type engine struct {
	dir  string // directory of the lab's own engine
	host string // DOCKER_HOST; "" for the default
}

func newEngine() (engine, error) {
	cache, err := binaries.Cache()
	return engine{dir: filepath.Join(cache, "docker")}, err
}

func (e engine) socket() string { return "unix://" + filepath.Join(e.dir, "docker.sock") }

// packages are the packages that are needed to run the engine and to build images.
var packages = map[string]string{
	"dockerd": "docker.io", "containerd": "containerd", "iptables": "iptables", "ip": "iproute2",
	"debootstrap": "debootstrap", "ssh-keygen": "openssh-client",
}

// start makes sure that an engine is running. If there is none, it installs and starts
// the lab's own.
func (e *engine) start(ctx context.Context, progress io.Writer) error {
	if os.Getuid() != 0 {
		return fmt.Errorf("the lab needs root")
	}
	if err := install(ctx, progress); err != nil {
		return err
	}
	if e.answers(ctx) {
		return nil
	}
	if err := os.MkdirAll(e.dir, 0o711); err != nil {
		return err
	}
	if err := e.remember(ctx); err != nil {
		return err
	}
	log, err := os.Create(filepath.Join(e.dir, "dockerd.log"))
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command("dockerd", "--data-root", filepath.Join(e.dir, "data"), "--exec-root", filepath.Join(e.dir, "exec"),
		"-H", e.socket(), "--pidfile", filepath.Join(e.dir, "pid"),
		"--bridge", "none") // the nodes have a network of their own
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // it continues after this process exits
	if err := cmd.Start(); err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	deadline := time.After(patience)
	for !e.answers(ctx) {
		select {
		case err := <-ended:
			return fmt.Errorf("dockerd ended: %v; see %s", err, log.Name())
		case <-deadline:
			return fmt.Errorf("dockerd does not answer; see %s", log.Name())
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(100 * time.Millisecond):
		}
	}
	return nil
}

// install installs missing Debian packages.
func install(ctx context.Context, progress io.Writer) error {
	var missing []string
	for program, name := range packages {
		if _, err := exec.LookPath(program); err != nil {
			missing = append(missing, name)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	fmt.Fprintln(progress, "installing", strings.Join(missing, " "))
	return apt.Install(ctx, progress, missing...)
}

// answers finds the engine that is running.
func (e *engine) answers(ctx context.Context) bool {
	for _, host := range []string{"", e.socket()} {
		e.host = host
		if _, err := e.run(ctx, nil, "info", "--format", "{{.ServerVersion}}"); err == nil {
			return true
		}
	}
	return false
}

// stop stops the lab's own engine, if it is running and nobody else has a container in
// it.
func (e *engine) stop(ctx context.Context) error {
	text, err := os.ReadFile(filepath.Join(e.dir, "pid"))
	if err != nil {
		return nil // it is not running
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		return err
	}
	name, err := os.ReadFile(fmt.Sprintf("/proc/%d/comm", pid))
	if err != nil || strings.TrimSpace(string(name)) != "dockerd" {
		return nil // it has exited, and its process ID may have been reused
	}
	own := engine{dir: e.dir, host: e.socket()} // ignores DOCKER_HOST
	if others, err := own.run(ctx, nil, "ps", "-q"); err == nil && len(fields(others)) > 0 {
		return nil
	}
	if err := syscall.Kill(pid, syscall.SIGTERM); err != nil {
		return nil // it has exited
	}
	for syscall.Kill(pid, 0) == nil {
		select {
		case <-ctx.Done():
			return fmt.Errorf("dockerd, process %d, does not end: %w", pid, ctx.Err())
		case <-time.After(100 * time.Millisecond):
		}
	}
	other := engine{host: "unix:///var/run/docker.sock"}
	if _, err := other.run(ctx, nil, "info"); err == nil {
		return nil // it works with the same chains
	}
	return e.restore(ctx)
}

// before returns the file that contains the forwarding settings of this machine before
// the lab started its own engine. If it is missing, the chains belong to somebody else.
func (e *engine) before() string { return filepath.Join(e.dir, "before") }

// remember saves what dockerd changes on the machine and does not restore: the policy
// of FORWARD, net.ipv4.ip_forward and its chains.
func (e *engine) remember(ctx context.Context) error {
	out, err := exec.CommandContext(ctx, "sh", "-c", forwardingScript).Output()
	if err != nil {
		return fmt.Errorf("this machine's forwarding: %w", err)
	}
	if len(fields(out)) != 2 {
		return nil
	}
	return os.WriteFile(e.before(), out, 0o600)
}

// restore reverts what the lab's own engine has changed on the machine.
func (e *engine) restore(ctx context.Context) error {
	text, err := os.ReadFile(e.before())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	argv := append([]string{"-c", restoreForwardingScript, "sh"}, fields(text)...)
	if out, err := exec.CommandContext(ctx, "sh", argv...).CombinedOutput(); err != nil {
		return fmt.Errorf("this machine's forwarding: %w: %s", err, out)
	}
	return os.Remove(e.before())
}

// run runs the engine's command line program.
func (e *engine) run(ctx context.Context, stdin io.Reader, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, "docker", args...)
	cmd.Env = os.Environ()
	if e.host != "" {
		cmd.Env = append(cmd.Env, "DOCKER_HOST="+e.host)
	}
	cmd.Stdin = stdin
	cmd.WaitDelay = 5 * time.Second
	var out, problem bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &problem
	if err := cmd.Run(); err != nil {
		return out.Bytes(), fmt.Errorf("docker %s: %w: %s", strings.Join(args[:min(4, len(args))], " "), err, strings.TrimSpace(problem.String()+tail(out.String())))
	}
	return out.Bytes(), nil
}

// tail returns the last lines of a text.
func tail(s string) string {
	lines := strings.Split(strings.TrimSpace(s), "\n")
	return strings.Join(lines[max(0, len(lines)-20):], "\n")
}

func fields(b []byte) []string { return strings.Fields(string(b)) }
