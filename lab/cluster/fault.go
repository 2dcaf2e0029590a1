package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
)

// Faults returns the faults that can be injected into a node, by name, with the script
// that does it there. Reset removes them. "paused" and "killed" affect the whole node.
func Faults() map[string]string {
	return map[string]string{
		"paused":         "", // like a lost connection
		"killed":         "", // like a power failure
		"etcd-away":      "mv /etc/kubernetes/manifests/etcd.yaml /root/etcd.yaml",
		"apiserver-sick": "sed -i s/--secure-port=6443/--secure-port=broken/ /etc/kubernetes/manifests/kube-apiserver.yaml",
		"kubelet-down":   "systemctl stop kubelet",
		"left-parked": `mkdir -p -m 700 /var/lib/certbook/parked/died
mv /etc/kubernetes/manifests/kube-scheduler.yaml /var/lib/certbook/parked/died/etc@kubernetes@manifests@kube-scheduler.yaml`,
		"renewed-by-hand": "kubeadm certs renew all", // without restarts
	}
}

// Unpause ends the fault "paused".
func (l *Lab) Unpause(ctx context.Context, n Node) error {
	_, err := l.docker.run(ctx, nil, "unpause", container(n.Host))
	return err
}

// SwitchOn ends the fault "killed", and waits for the node's sshd.
func (l *Lab) SwitchOn(ctx context.Context, n Node) error {
	if _, err := l.docker.run(ctx, nil, "start", container(n.Host)); err != nil {
		return err
	}
	return l.awaitServices(ctx, n)
}

// Fault injects a fault into a node.
func (l *Lab) Fault(ctx context.Context, name string, n Node) error {
	script, ok := Faults()[name]
	if !ok {
		return fmt.Errorf("no fault %q; there are %q", name, slices.Sorted(maps.Keys(Faults())))
	}
	var err error
	switch name {
	case "paused":
		_, err = l.docker.run(ctx, nil, "pause", container(n.Host))
	case "killed":
		_, err = l.docker.run(ctx, nil, "kill", container(n.Host))
	default:
		_, err = l.Shell(ctx, n, script)
	}
	return err
}
