// Package cluster runs a real kubeadm cluster on this machine. The control-plane nodes
// are containers, each with its own systemd, containerd, kubelet and sshd. They are
// joined by the real kubeadm, behind a load balancer with health checks. This requires
// root, Go and Debian's packages.
//
// A Lab keeps its state, logs and keys in one directory. Programs, images and the
// nodes' root file system, which take long to build, are in the cache directory of
// [binaries.Cache].
package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// Options define the cluster.
type Options struct {
	Version      string // of Kubernetes: one of Versions
	Masters      int    // 1 or 3
	Worker       bool   // an additional worker node, joined with kubeadm
	Life         bool   // a worker, kube-proxy, a pod that uses the API, and an aggregated API
	ExternalEtcd bool   // etcd runs on three nodes of its own, and the masters do not have the key of its CA
	SystemdEtcd  bool   // etcd is a systemd unit, as with Kubespray and KubeKey; on the masters, or with ExternalEtcd on its own nodes
	ExternalCA   bool   // no master has the key of a CA; the keys are in the lab's directory
	Disposable   bool   // no snapshot is made, so Reset does not work
	Aged         bool   // like a cluster after years of use

	SystemdComponents bool // the API server and the scheduler of each master are systemd units
}

// Node is one machine of the cluster.
type Node struct {
	Host    string // name of the container, and its host name
	Name    string // name of the node in Kubernetes, which is different
	Address string
}

// Lab is a cluster on this machine.
type Lab struct {
	Options
	Dir     string    // state, logs and keys
	Nodes   []Node    // the masters
	Workers []Node    // the worker nodes
	Etcd    []Node    // the nodes of an external etcd
	Out     io.Writer // progress, one line per step

	started time.Time
	docker  engine
}

// The lab is in a network that only exists on this machine. Another number in CERTBOOK_LAB
// gives a second checkout a lab of its own.
var (
	number   = cmp.Or(os.Getenv("CERTBOOK_LAB"), "0")
	network  = "certbook-lab" + strings.TrimPrefix(number, "0")
	prefix   = "172.30." + number + "."
	subnet   = prefix + "0/24"
	balancer = prefix + "10"

	// Gateway is this machine in that network.
	Gateway = prefix + "1"
)

// Open returns the lab whose state is in dir. It does not have to be running, or to
// exist.
func Open(dir string, opt Options, out io.Writer) (*Lab, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	if len(number) != 1 || !strings.Contains("0123456789", number) {
		return nil, fmt.Errorf("CERTBOOK_LAB=%s: want a digit", number)
	}
	if wanted := os.Getenv(versionVariable); wanted != "" && wanted != Versions()[0] {
		return nil, fmt.Errorf("%s=%s: a lab can have %q", versionVariable, wanted, Versions())
	}
	if opt.Version == "" {
		opt.Version = Versions()[0]
	}
	if opt.Masters == 0 {
		opt.Masters = 3
	}
	if !slices.ContainsFunc(allReleases(), func(r release) bool { return r.version == opt.Version }) {
		return nil, fmt.Errorf("version %s: a lab can have %q", opt.Version, Versions())
	}
	if opt.Masters != 1 && opt.Masters != 3 {
		return nil, fmt.Errorf("%d masters: a lab has 1 or 3", opt.Masters)
	}
	if opt.Aged && opt.Version != Versions()[0] {
		return nil, fmt.Errorf("an aged lab has version %s only", Versions()[0])
	}
	if opt.SystemdEtcd && (opt.Aged || opt.ExternalCA) {
		return nil, errors.New("a lab with etcd as a unit is neither aged, nor has it an external CA")
	}
	if opt.SystemdComponents && opt.Aged {
		return nil, errors.New("a lab with components as units is not aged")
	}
	l := &Lab{Options: opt, Dir: dir, Out: out, started: time.Now()}
	for i := 1; i <= opt.Masters; i++ {
		l.Nodes = append(l.Nodes, Node{Host: fmt.Sprintf("m%d", i), Name: fmt.Sprintf("node-%c", 'a'+i-1), Address: fmt.Sprint(prefix, 10+i)})
	}
	if opt.Worker || opt.Life {
		l.Workers = []Node{{Host: "w1", Name: "node-w", Address: prefix + "31"}}
	}
	if opt.ExternalEtcd {
		for i := 1; i <= 3; i++ {
			l.Etcd = append(l.Etcd, Node{Host: fmt.Sprintf("e%d", i), Name: fmt.Sprintf("etcd-%c", 'a'+i-1), Address: fmt.Sprint(prefix, 20+i)})
		}
	}
	l.docker, err = newEngine()
	return l, err
}

// all returns the machines of the cluster.
func (l *Lab) all() []Node { return slices.Concat(l.Etcd, l.Nodes, l.Workers) }

// Balancer returns the address of the load balancer, which is the cluster's
// controlPlaneEndpoint.
func (l *Lab) Balancer() string { return balancer + ":6443" }

// Path returns the path of a file of the lab's state.
func (l *Lab) Path(name string) string { return filepath.Join(l.Dir, name) }

// KeyFile returns the private key with which root and ops log in.
func (l *Lab) KeyFile() string { return l.Path("ssh/id_ed25519") }

// KnownHosts returns the known_hosts file of the masters.
func (l *Lab) KnownHosts() string { return l.Path("ssh/known_hosts") }

// say reports a completed step.
func (l *Lab) say(format string, args ...any) {
	fmt.Fprintf(l.Out, "%7.1fs  %s\n", time.Since(l.started).Seconds(), fmt.Sprintf(format, args...))
}

// each calls do for several nodes in parallel.
func each(nodes []Node, do func(Node) error) error {
	errs := make([]error, len(nodes))
	var group sync.WaitGroup
	for i, n := range nodes {
		group.Go(func() {
			if err := do(n); err != nil {
				errs[i] = fmt.Errorf("%s: %w", n.Host, err)
			}
		})
	}
	group.Wait()
	return errors.Join(errs...)
}

// Up creates the cluster, and a snapshot of it for Reset. If a healthy lab with the
// same options exists, it is not changed.
func (l *Lab) Up(ctx context.Context) error {
	l.started = time.Now()
	if err := l.docker.start(ctx, l.Out); err != nil {
		return err
	}
	if is, ok := l.noted(); ok && is == l.Options && l.settles(ctx) == nil {
		l.say("it is up already")
		return nil
	} else if ok && is != l.Options && l.same() && l.Reset(ctx) == nil { // Reset is sufficient
		return nil
	}
	made, err := l.prepare(ctx)
	if err != nil {
		return err
	}
	if err := l.down(ctx); err != nil {
		return err
	}
	if err := l.boot(ctx, made); err != nil {
		return err
	}
	if err := l.externalEtcd(ctx); err != nil {
		return err
	}
	if err := l.join(ctx); err != nil {
		return err
	}
	if !l.Disposable {
		if err := l.save(ctx, young); err != nil {
			return err
		}
	}
	if l.Aged {
		if err := l.grow(ctx); err != nil {
			return err
		}
	}
	if err := l.externalCA(ctx); err != nil {
		return err
	}
	return l.note()
}

// settles waits until a lab whose machines are running is healthy. The last status that
// a node reported before it was stopped counts until it reports a new one, so a cluster
// that has just become ready may become unready again.
func (l *Lab) settles(ctx context.Context) error {
	out, err := l.docker.run(ctx, nil, "ps", "-q", "--filter", "label="+network)
	if err != nil {
		return err
	}
	if n, want := len(fields(out)), len(l.all())+1; n < want { // one is the load balancer
		return fmt.Errorf("%d of %d machines run", n, want)
	}
	return l.await(ctx, 30*time.Second, l.Healthy)
}

// Fresh puts the lab in the state after Up, whatever its state was.
func (l *Lab) Fresh(ctx context.Context) error {
	if err := l.docker.start(ctx, l.Out); err != nil {
		return err
	}
	if l.same() && !l.Disposable {
		err := l.Reset(ctx)
		if err == nil {
			return nil
		}
		l.say("the reset has failed, so the lab is built again: %v", err)
	}
	if err := os.RemoveAll(l.Path("lab.json")); err != nil { // it is not healthy in any case
		return err
	}
	return l.Up(ctx)
}

// Down removes the cluster and the lab's directory, and stops the container engine if
// the lab started it.
func (l *Lab) Down(ctx context.Context) error {
	if l.docker.answers(ctx) {
		if err := l.down(ctx); err != nil {
			return err
		}
	}
	return errors.Join(l.docker.stop(ctx), os.RemoveAll(l.Dir))
}

// down removes the containers and the network.
func (l *Lab) down(ctx context.Context) error {
	out, err := l.docker.run(ctx, nil, "ps", "-aq", "--filter", "label="+network)
	if err != nil {
		return err
	}
	if ids := fields(out); len(ids) > 0 {
		if _, err := l.docker.run(ctx, nil, append([]string{"rm", "-fv"}, ids...)...); err != nil {
			return err
		}
	}
	if _, err := l.docker.run(ctx, nil, "network", "inspect", network); err != nil {
		return nil // no lab
	}
	_, err = l.docker.run(ctx, nil, "network", "rm", network)
	return err
}

// note saves the lab's options when it is complete.
func (l *Lab) note() error {
	text, err := json.Marshal(l.Options)
	if err != nil {
		return err
	}
	return os.WriteFile(l.Path("lab.json"), text, 0o644)
}

// noted returns the options of the lab in the directory, if it is complete.
func (l *Lab) noted() (Options, bool) {
	var is Options
	text, err := os.ReadFile(l.Path("lab.json"))
	return is, err == nil && json.Unmarshal(text, &is) == nil
}

// same reports whether the lab in the directory has these options. It ignores Aged and
// ExternalCA, because Reset can change them.
func (l *Lab) same() bool {
	is, ok := l.noted()
	is.Aged, is.ExternalCA = l.Aged, l.ExternalCA
	return ok && is == l.Options
}

// Connect finds the container engine of the lab.
func (l *Lab) Connect(ctx context.Context) error {
	if !l.docker.answers(ctx) {
		return errors.New("no container engine answers; is the lab up?")
	}
	return nil
}

// Select returns the nodes with the given names; without names, those of an external etcd and the masters.
func (l *Lab) Select(names ...string) ([]Node, error) {
	if len(names) == 0 {
		return slices.Concat(l.Etcd, l.Nodes), nil
	}
	var nodes []Node
	for _, h := range names {
		i := slices.IndexFunc(l.all(), func(n Node) bool { return n.Host == h })
		if i < 0 {
			return nil, fmt.Errorf("no host %q in the lab: it has %q", h, hosts(l.all()))
		}
		nodes = append(nodes, l.all()[i])
	}
	return nodes, nil
}
