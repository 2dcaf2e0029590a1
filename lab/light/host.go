//go:build linux

package light

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/lab/binaries"
	"certbook/lab/kubeadm"
)

// Options define a host. The zero value is a master with ECDSA keys and no controlPlaneEndpoint.
type Options struct {
	Endpoint      string // A name for controlPlaneEndpoint, without a port. It resolves to the host itself.
	ServiceSubnet string // The default is 10.96.0.0/12.
	RSA           bool   // RSA keys take more time.

	// Kubernetes and Etcd choose other versions than the usual ones. The package kubeadm must know that of Kubernetes.
	Kubernetes, Etcd string

	// FewControllers leaves kube-controller-manager only the controllers for certificates and tokens, so no workload
	// gets pods. Its restarts then cost the API server much less.
	FewControllers bool

	// Prepare may change the files before anything is started.
	Prepare func(kubeadm.Tree)
}

// Host is a running master. Its Tree gives access to its files from outside: Path("/etc/kubernetes/admin.conf").
type Host struct {
	kubeadm.Tree

	pid  int // of the first process in its namespaces
	pods *staticPods
}

// patience limits every wait. It is long because tests share their machine.
const patience = 3 * time.Minute

// Start returns a healthy master, which runs until the test ends. It has the programs certbook (built from this
// checkout), kubeadm, kubectl, etcdctl and etcdutl, and those of this machine, such as openssl.
func Start(tb testing.TB, opt Options) *Host {
	tb.Helper()
	opt.Kubernetes = cmp.Or(opt.Kubernetes, binaries.UsualKubernetes)
	opt.Etcd = cmp.Or(opt.Etcd, binaries.UsualEtcd)
	layout := kubeadm.Options{Version: opt.Kubernetes, ECDSA: !opt.RSA, Endpoint: "-", ServiceSubnet: opt.ServiceSubnet}
	if opt.Endpoint != "" {
		layout.Endpoint = opt.Endpoint + ":6443"
	}
	h := &Host{Tree: kubeadm.Layout(tb, layout)}
	h.addSystemFiles(tb, opt)
	h.buildCertbook(tb)
	if opt.Prepare != nil {
		opt.Prepare(h.Tree)
	}
	h.boot(tb, opt)
	h.Must(tb, "systemctl restart kubelet")
	h.serveKubeletHealth(tb)
	h.pods = runStaticPods(tb, h, opt)
	h.AwaitHealthy(tb)
	h.initCluster(tb)
	return h
}

// addSystemFiles adds what a machine has beside the files of kubeadm.
func (h *Host) addSystemFiles(tb testing.TB, opt Options) {
	tb.Helper()
	for _, dir := range []string{"/run/light", "/run/containerd", "/home", "/var/backups", "/var/log", "/var/tmp", "/usr/local/bin"} {
		require.NoError(tb, os.MkdirAll(h.Path(dir), 0o755))
	}
	h.Write(tb, "/etc/hostname", []byte(h.Node+"\n"))
	h.Write(tb, "/etc/hosts", fmt.Appendf(nil, "127.0.0.1 localhost\n%s %s %s\n", h.Address, h.Node, opt.Endpoint))
	// Without these two files no kubelet could start a container, so Certbook would refuse each restart.
	h.Write(tb, "/etc/resolv.conf", []byte("nameserver 127.0.0.1\n"))
	h.Write(tb, "/run/containerd/containerd.sock", nil)
	// kubeadm has run under another host name. On this host it would not have set the flag.
	const flags = "/var/lib/kubelet/kubeadm-flags.env"
	h.Write(tb, flags, bytes.ReplaceAll(h.Read(tb, flags), []byte("--hostname-override="+h.Node), nil))
	for name, text := range map[string]string{"crictl": crictlScript, "systemctl": systemctlScript} {
		require.NoError(tb, os.WriteFile(h.Path("/usr/local/bin/"+name), []byte("#!/bin/sh\n"+text), 0o755))
	}
}

// buildCertbook installs the program of this checkout, or the one that $CERTBOOK_PROGRAM names.
func (h *Host) buildCertbook(tb testing.TB) {
	tb.Helper()
	target := h.Path("/usr/local/bin/certbook")
	cmd := exec.CommandContext(tb.Context(), "go", "build", "-o", target, "certbook/cmd/certbook")
	if program := os.Getenv("CERTBOOK_PROGRAM"); program != "" {
		cmd = exec.CommandContext(tb.Context(), "cp", program, target)
	}
	out, err := cmd.CombinedOutput()
	require.NoError(tb, err, "%s", out)
}

// programs returns the paths of the real programs, which are those of the lab.
func programs(tb testing.TB, opt Options) (paths []string) {
	tb.Helper()
	sources, err := binaries.Nodes(opt.Kubernetes, opt.Etcd)
	require.NoError(tb, err)
	wanted := map[string][]string{
		"kubernetes": {"kubeadm", "kubectl", "kube-apiserver", "kube-controller-manager", "kube-scheduler"},
		"etcd":       {"etcd", "etcdctl", "etcdutl"},
	}
	for _, source := range sources {
		for _, name := range wanted[source.Name] {
			dir, err := binaries.Build(tb.Context(), source, os.Stderr)
			require.NoError(tb, err)
			paths = append(paths, filepath.Join(dir, name))
		}
	}
	return paths
}

// boot creates the namespaces. They end with the test, also if its process is killed.
func (h *Host) boot(tb testing.TB, opt Options) {
	tb.Helper()
	var outside []string
	for _, kind := range []string{"mnt", "net", "uts"} {
		namespace, err := os.Readlink("/proc/thread-self/ns/" + kind)
		require.NoError(tb, err)
		outside = append(outside, namespace)
	}
	args := []string{"-c", bootScript, "boot.sh", strings.Join(outside, " "), h.Root, h.Node, h.Address}
	cmd := exec.Command("sh", append(args, programs(tb, opt)...)...)
	cmd.Env = environment()
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWNET | syscall.CLONE_NEWUTS | syscall.CLONE_NEWPID}
	var problems bytes.Buffer
	cmd.Stderr = &problems
	stdin, err := cmd.StdinPipe()
	require.NoError(tb, err)
	stdout, err := cmd.StdoutPipe()
	require.NoError(tb, err)
	require.NoError(tb, cmd.Start())
	if line, _ := bufio.NewReader(stdout).ReadString('\n'); line != "ready\n" {
		tb.Fatalf("the light host does not boot: %v: %s", cmd.Wait(), &problems)
	}
	h.pid = cmd.Process.Pid
	tb.Cleanup(func() {
		require.NoError(tb, stdin.Close())
		require.NoError(tb, cmd.Wait())
	})
}

func environment() []string {
	return []string{"PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "LANG=C.UTF-8"}
}

// Command returns a command that runs on the host as root, in /root.
func (h *Host) Command(ctx context.Context, argv ...string) *exec.Cmd {
	enter := []string{"--target", strconv.Itoa(h.pid), "--mount", "--net", "--uts", "--pid", "env", "--chdir=/root"}
	cmd := exec.CommandContext(ctx, "nsenter", append(enter, argv...)...)
	cmd.Env = environment()
	cmd.WaitDelay = time.Second
	return cmd
}

// Run runs a command line in a shell on the host. The caller must check the exit status.
func (h *Host) Run(tb testing.TB, line string) kubeadm.Output {
	tb.Helper()
	var stdout, stderr strings.Builder
	// timeout ends all processes of the line. If nsenter were killed, they would go on.
	const limit = 2 * patience
	cmd := h.Command(tb.Context(), "timeout", "--signal=KILL", strconv.Itoa(int(limit.Seconds())), "sh", "-c", line)
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	began := time.Now()
	if err := cmd.Run(); cmd.ProcessState == nil || time.Since(began) >= limit {
		tb.Fatalf("%s: %v after %s\n%s%s", line, err, time.Since(began), &stdout, &stderr)
	}
	return kubeadm.Output{Stdout: stdout.String(), Stderr: stderr.String(), Code: cmd.ProcessState.ExitCode()}
}

// Must is Run for a command that must succeed. It returns the standard output.
func (h *Host) Must(tb testing.TB, line string) string {
	tb.Helper()
	out := h.Run(tb, line)
	require.Zero(tb, out.Code, "%s\n%s%s", line, out.Stdout, out.Stderr)
	return out.Stdout
}

// Read returns the content of a file of the host.
func (h *Host) Read(tb testing.TB, file string) []byte {
	tb.Helper()
	data, err := os.ReadFile(h.Path(file))
	require.NoError(tb, err)
	return data
}

// Write writes a file of the host, and creates its directory.
func (h *Host) Write(tb testing.TB, file string, data []byte) {
	tb.Helper()
	require.NoError(tb, os.MkdirAll(filepath.Dir(h.Path(file)), 0o755))
	require.NoError(tb, os.WriteFile(h.Path(file), data, 0o600))
}
