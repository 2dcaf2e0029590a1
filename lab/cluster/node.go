package cluster

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// boot starts the nodes and the load balancer.
func (l *Lab) boot(ctx context.Context, m made) error {
	if err := l.write(m); err != nil {
		return err
	}
	if _, err := l.docker.run(ctx, nil, "network", "create", "--subnet", subnet, "--label", network, network); err != nil {
		return err
	}
	if _, err := l.docker.run(ctx, nil, "run", "-d", "--name", container("lb"), "--hostname", "lb", "--network", network, "--ip", balancer,
		"--init", "--label", network, "-v", l.Path("nodes")+":/etc/lab:ro", m.node, "haproxy", "-f", "/etc/lab/haproxy.cfg"); err != nil {
		return err
	}
	if err := each(l.all(), func(n Node) error { return l.start(ctx, n, m) }); err != nil {
		return err
	}
	if err := l.hostKeys(ctx); err != nil {
		return err
	}
	l.say("%d nodes and the load balancer", len(l.all()))
	err := each(l.all(), func(n Node) error {
		_, err := l.Run(ctx, n, append(l.release().runtime().load, "/opt/lab/images.tar")...)
		return err
	})
	l.say("images imported")
	return err
}

func container(host string) string { return network + "-" + host }

// start runs a node's container and waits for its services.
func (l *Lab) start(ctx context.Context, n Node, m made) error {
	args := []string{
		"run", "-d", "--name", container(n.Host), "--hostname", n.Host, "--network", network, "--ip", n.Address, "--label", network,
		// Everything that systemd, containerd and the kubelet need, without
		// --privileged, which requires capabilities that may be missing in a sandbox.
		"--cap-add=ALL", "--cap-drop=SYS_RESOURCE", "--security-opt", "seccomp=unconfined", "--security-opt", "apparmor=unconfined",
		"--security-opt", "systempaths=unconfined", "--device-cgroup-rule", "a *:* rwm", "--cgroupns=private",
		"--stop-signal", "SIGRTMIN+3", "--tmpfs", "/run", "--tmpfs", "/tmp", "--volume", "/var", "-e", "container=docker",
		// A kubelet without an API looks up its node's name before it starts each pod.
		"--add-host", n.Name + ":" + n.Address, "-v", l.Path("nodes/resolv.conf") + ":/etc/resolv.conf:ro",
		"-v", l.Path("nodes") + ":/etc/lab:ro", "-v", m.archive + ":/opt/lab/images.tar:ro",
	}
	for _, p := range l.systemPrograms(n) {
		file, err := find(m.programs, p)
		if err != nil {
			return err
		}
		args = append(args, "-v", file+":/usr/bin/"+p+":ro")
	}
	if slices.Contains(l.EtcdUnits(), n) {
		for _, p := range contents["etcd"] {
			file, err := find(m.programs, p)
			if err != nil {
				return err
			}
			args = append(args, "-v", file+":/usr/local/bin/"+p+":ro")
		}
	}
	for _, p := range l.ComponentUnits(n) {
		file, err := find(m.programs, p)
		if err != nil {
			return err
		}
		args = append(args, "-v", file+":/usr/local/bin/"+p+":ro")
	}
	args = append(args, "-v", m.reissue+":/opt/lab/kubeadm:ro")
	if _, err := l.docker.run(ctx, nil, append(args, m.node)...); err != nil {
		return err
	}
	return l.awaitServices(ctx, n)
}

// awaitServices waits until a node has booted.
func (l *Lab) awaitServices(ctx context.Context, n Node) error {
	return l.await(ctx, patience, func(ctx context.Context) error {
		_, err := l.Run(ctx, n, "systemctl", "is-active", "-q", l.release().runtime().service, "ssh")
		return err
	})
}

// hostKeys records the host keys of the masters.
func (l *Lab) hostKeys(ctx context.Context) error {
	var known strings.Builder
	for _, n := range l.all() {
		keys, err := l.Shell(ctx, n, "cat /etc/ssh/ssh_host_*_key.pub")
		if err != nil {
			return err
		}
		for line := range strings.Lines(keys) {
			fmt.Fprintf(&known, "%s %s", n.Address, line)
		}
	}
	return os.WriteFile(l.KnownHosts(), []byte(known.String()), 0o644)
}

// systemPrograms returns the programs that a node gets in /usr/bin. Only m1 has crictl. The others only have
// containerd's ctr, as with recent packages of kubeadm.
func (l *Lab) systemPrograms(n Node) []string {
	programs := []string{"kubeadm", "kubelet", "kubectl"}
	if n.Host == "m1" && !l.release().docker() {
		programs = append(programs, "crictl")
	}
	if l.release().containerd != "" {
		programs = append(programs, "containerd", "containerd-shim-runc-v2", "ctr")
	}
	return programs
}

// patience is how long the lab waits for something to happen. A busy machine takes many
// times as long as an idle one.
const patience = 3 * time.Minute

// await calls try until it returns no error.
func (l *Lab) await(ctx context.Context, limit time.Duration, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		began := time.Now()
		attempt, done := context.WithTimeout(ctx, 10*time.Second)
		err := try(attempt)
		done()
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("not within %s: %w", limit, err)
		case <-time.After(Pause(began)):
		}
	}
}

// Pause returns how long to wait after a failed attempt that began at a time. One that starts kubectl
// would otherwise take a whole core from the cluster that it waits for.
func Pause(began time.Time) time.Duration {
	return min(max(8*time.Since(began), 250*time.Millisecond), 2*time.Second)
}

// Run runs a command on a node and returns its output.
func (l *Lab) Run(ctx context.Context, n Node, argv ...string) (string, error) {
	return l.Pipe(ctx, n, nil, argv...)
}

// Shell runs a script on a node and returns its output.
func (l *Lab) Shell(ctx context.Context, n Node, script string) (string, error) {
	return l.Pipe(ctx, n, nil, "sh", "-ec", script)
}

// Pipe is Run with standard input.
func (l *Lab) Pipe(ctx context.Context, n Node, stdin io.Reader, argv ...string) (string, error) {
	args := []string{"exec", container(n.Host)}
	if stdin != nil {
		args = []string{"exec", "-i", container(n.Host)}
	}
	out, err := l.docker.run(ctx, stdin, append(args, argv...)...)
	return string(out), err
}

// write writes the lab's files, including the login key. The nodes see the files in
// nodes as /etc/lab.
func (l *Lab) write(m made) error {
	for dir, mode := range map[string]os.FileMode{"ssh": 0o700, "nodes": 0o755} {
		if err := os.MkdirAll(l.Path(dir), mode); err != nil {
			return err
		}
	}
	if _, err := os.Stat(l.KeyFile()); err != nil {
		if out, err := exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "lab", "-f", l.KeyFile()).CombinedOutput(); err != nil {
			return fmt.Errorf("ssh-keygen: %w: %s", err, out)
		}
	}
	public, err := os.ReadFile(l.KeyFile() + ".pub")
	if err != nil {
		return err
	}
	files := map[string]string{
		"nodes/authorized_keys": string(public),
		"nodes/haproxy.cfg":     l.haproxy(),
		"nodes/resolv.conf":     "nameserver 127.0.0.1\n", // there is none, so that a question fails at once
		"inventory.yaml":        l.inventory(),
		"programs":              strings.Join(m.programs, "\n"),
	}
	for i, n := range l.members() {
		if i == 0 {
			files["nodes/kubeadm-"+n.Host+".yaml"] = l.initConfig(n)
		} else {
			files["nodes/kubeadm-"+n.Host+".yaml"] = l.joinConfig(n)
		}
	}
	for name, text := range files {
		if err := os.WriteFile(l.Path(name), []byte(text), 0o644); err != nil {
			return err
		}
	}
	return os.RemoveAll(l.Path("lab.json")) // it is incomplete now
}

// Program returns the path of one of the lab's programs on this machine.
func (l *Lab) Program(name string) (string, error) {
	text, err := os.ReadFile(l.Path("programs"))
	if err != nil {
		return "", err
	}
	return find(strings.Split(string(text), "\n"), name)
}

// Kubectl runs kubectl on this machine with the cluster's admin.conf, through the load
// balancer.
func (l *Lab) Kubectl(ctx context.Context, args ...string) (string, error) {
	program, err := l.Program("kubectl")
	if err != nil {
		return "", err
	}
	cmd := exec.CommandContext(ctx, program, append([]string{"--kubeconfig", l.Path("admin.conf")}, args...)...)
	var out, problem bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &problem
	if err := cmd.Run(); err != nil {
		return out.String(), fmt.Errorf("kubectl %s: %w: %s", strings.Join(args[:min(3, len(args))], " "), err, tail(problem.String()))
	}
	return out.String(), nil
}

// members returns the nodes of Kubernetes, starting with the first master.
func (l *Lab) members() []Node { return slices.Concat(l.Nodes, l.Workers) }

// join creates the cluster with kubeadm. Its preflight would pull images, and look for the
// kernel's configuration, which a container does not have.
func (l *Lab) join(ctx context.Context) error {
	for i, n := range l.members() {
		argv := []string{"kubeadm", "join", "--config", "/etc/lab/kubeadm-" + n.Host + ".yaml", "--skip-phases=preflight"}
		if i == 0 {
			argv = []string{"kubeadm", "init", "--config", "/etc/lab/kubeadm-" + n.Host + ".yaml", "--upload-certs", "--skip-phases=preflight,addon"}
		}
		out, err := l.Run(ctx, n, argv...)
		if writeErr := os.WriteFile(l.Path(filepath.Base("kubeadm-"+n.Host+".log")), []byte(out), 0o644); writeErr != nil {
			return writeErr
		}
		if err != nil && strings.Contains(err.Error(), "phase control-plane-join/update-status") {
			err = l.finishJoin(ctx, n)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", n.Host, err)
		}
		l.say("%s: %s %s", n.Host, argv[0], argv[1])
	}
	if err := l.makeComponentUnits(ctx); err != nil {
		return err
	}
	if l.Life {
		// An API server of 1.20 may not see new services after the joins. Saving the lab restarts it, and then waits.
		if err := l.populate(ctx); err != nil || !l.Disposable {
			return err
		}
	}
	return l.ready(ctx)
}

// finishJoin repeats the last phases of a master. etcd has no quorum while its second member starts,
// and an old kubeadm does not wait until the load balancer has noticed the end of that.
func (l *Lab) finishJoin(ctx context.Context, n Node) error {
	return l.await(ctx, patience, func(ctx context.Context) error {
		_, err := l.Shell(ctx, n, "for p in update-status mark-control-plane; do kubeadm join phase control-plane-join $p --config /etc/lab/kubeadm-"+n.Host+".yaml; done")
		return err
	})
}

// ready waits until the whole cluster is healthy and accepts pods. Pods need a service
// account, which the leading kube-controller-manager creates.
func (l *Lab) ready(ctx context.Context) error {
	if err := l.admin(ctx); err != nil {
		return err
	}
	if err := l.await(ctx, patience, l.Healthy); err != nil {
		return err
	}
	account := func(ctx context.Context) error {
		_, err := l.Kubectl(ctx, "get", "serviceaccount", "default", "--request-timeout=5s")
		return err
	}
	if err := l.await(ctx, patience, account); err != nil {
		return err
	}
	if l.Life {
		if err := l.await(ctx, patience, l.Alive); err != nil {
			return err
		}
	}
	l.say("all nodes are ready")
	return nil
}

// admin copies the entries of the cluster in admin.conf from the first node.
func (l *Lab) admin(ctx context.Context) error {
	text, err := l.Run(ctx, l.Nodes[0], "kubectl", "--kubeconfig", "/etc/kubernetes/admin.conf", "config", "view", "--raw", "--minify")
	if err != nil {
		return err
	}
	return os.WriteFile(l.Path("admin.conf"), []byte(text), 0o600)
}

// Healthy returns nil if the API responds through the load balancer, and every API
// server and every node with all its static pods is ready.
func (l *Lab) Healthy(ctx context.Context) error {
	nodes, err := l.Kubectl(ctx, "get", "nodes", "--no-headers", "--request-timeout=5s")
	if err != nil {
		return err
	}
	if n := strings.Count(nodes, " Ready "); n != len(l.members()) {
		return fmt.Errorf("%d of %d nodes are ready:\n%s", n, len(l.members()), nodes)
	}
	pods, err := l.Kubectl(ctx, "get", "pods", "-n", "kube-system", "-l", "tier=control-plane", "--no-headers", "--request-timeout=5s")
	if err != nil {
		return err
	}
	want := 4 * len(l.Nodes)
	if l.ExternalEtcd || l.SystemdEtcd {
		want = 3 * len(l.Nodes)
	}
	want -= len(l.ComponentUnits(l.Nodes[0])) * len(l.Nodes)
	ready := " 1/1 "
	if l.Version < "1.21" { // that kubelet can take minutes to report that a startup probe has succeeded
		ready = " Running "
	}
	if n := strings.Count(pods, ready); n != want {
		return fmt.Errorf("%d of %d static pods are ready:\n%s", n, want, pods)
	}
	scheduler := "https://127.0.0.1:10259/healthz"
	if l.Version >= "1.31" { // Only /readyz says whether the scheduler has filled its caches, and Certbook waits for that.
		scheduler = "https://127.0.0.1:10259/readyz"
	}
	return each(l.Nodes, func(n Node) error {
		_, err := l.Run(ctx, n, "curl", "-sSfk", "-m", "5", "--fail-early", "https://"+n.Address+":6443/readyz", "https://127.0.0.1:10257/healthz", scheduler)
		return err
	})
}
