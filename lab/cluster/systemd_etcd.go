package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// EtcdDir is where Kubespray, and KubeKey up to 3, keep etcd's certificates.
const EtcdDir = "/etc/ssl/etcd/ssl/"

// EtcdUnits returns the nodes on which etcd is a systemd unit.
func (l *Lab) EtcdUnits() []Node {
	switch {
	case !l.SystemdEtcd:
		return nil
	case l.ExternalEtcd:
		return l.Etcd
	}
	return l.Nodes
}

// bare reports whether a machine has only such a unit, and no kubelet.
func (l *Lab) bare(n Node) bool { return l.SystemdEtcd && slices.Contains(l.Etcd, n) }

// etcdUnitConfig returns the etcd section of the ClusterConfiguration. There is only one for all
// masters, so they all name the client pair of the first.
func (l *Lab) etcdUnitConfig() string {
	return fmt.Sprintf("etcd: {external: {endpoints: %s, caFile: %[2]sca.pem, certFile: %[2]snode-%[3]s.pem, keyFile: %[2]snode-%[3]s-key.pem}}\n",
		etcdEndpoints(l.EtcdUnits()), EtcdDir, l.Nodes[0].Host)
}

// systemdEtcd installs and starts these units.
func (l *Lab) systemdEtcd(ctx context.Context) error {
	const century = 36500 * 24 * time.Hour
	if err := l.ExpireEtcdUnits(ctx, century, century); err != nil {
		return err
	}
	var peers []string
	for _, n := range l.EtcdUnits() {
		peers = append(peers, n.Host+"=https://"+n.Address+":2380")
	}
	err := each(l.EtcdUnits(), func(n Node) error {
		_, err := l.Run(ctx, n, "sh", "-ec", etcdUnitScript, "sh", n.Host, n.Address, strings.Join(peers, ","))
		return err
	})
	l.say("etcd as a unit")
	return err
}

// ExpireEtcdUnits issues all certificates in EtcdDir with a remaining validity, and unless ca is 0,
// that of their CA too. As with Kubespray, each member gets all files, the CA's key included; another
// master gets the CA's certificate and its own pair, to which the names of the others are links.
func (l *Lab) ExpireEtcdUnits(ctx context.Context, validity, ca time.Duration) error {
	members := l.EtcdUnits()
	sans, names := "DNS:localhost,IP:127.0.0.1,IP:::1", []string{}
	for _, n := range members {
		sans, names = sans+",DNS:"+n.Host+",IP:"+n.Address, append(names, "member-"+n.Host, "admin-"+n.Host)
	}
	for _, n := range l.Nodes {
		names = append(names, "node-"+n.Host)
	}
	end := func(d time.Duration) string {
		if d == 0 {
			return ""
		}
		return time.Now().Add(d).UTC().Format("20060102150405Z")
	}
	archive, err := l.Run(ctx, members[0], append([]string{"sh", "-ec", etcdCertsScript, "sh", end(validity), end(ca), sans}, names...)...)
	if err != nil {
		return err
	}
	return each(slices.Concat(l.Etcd, l.Nodes), func(n Node) error {
		argv := []string{"sh", "-ec", etcdCopiesScript, "sh"}
		if !slices.Contains(members, n) {
			argv = slices.Concat(argv, []string{n.Host}, hosts(l.Nodes))
		}
		_, err := l.Pipe(ctx, n, strings.NewReader(archive), argv...)
		return err
	})
}

// etcdUnit starts or stops the unit of a node that has one. A start does not wait for a quorum.
func (l *Lab) etcdUnit(ctx context.Context, n Node, verb ...string) error {
	if !slices.Contains(l.EtcdUnits(), n) {
		return nil
	}
	_, err := l.Run(ctx, n, slices.Concat([]string{"systemctl"}, verb, []string{"etcd"})...)
	return err
}
