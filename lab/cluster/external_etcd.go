package cluster

import (
	"context"
	"fmt"
	"strings"
	"time"
)

// These are the files that a master has of an external etcd.
const (
	etcdCA         = pki + "etcd/ca.crt"
	etcdClientCert = pki + "apiserver-etcd-client.crt"
	etcdClientKey  = pki + "apiserver-etcd-client.key"
)

// etcdConfig returns the etcd section of the masters' ClusterConfiguration.
func (l *Lab) etcdConfig() string {
	if l.SystemdEtcd {
		return l.etcdUnitConfig()
	}
	if len(l.Etcd) == 0 {
		return fmt.Sprintf("etcd: {local: {imageTag: %s}}\n", l.tag("etcd"))
	}
	return fmt.Sprintf("etcd: {external: {endpoints: %s, caFile: %s, certFile: %s, keyFile: %s}}\n",
		etcdEndpoints(l.Etcd), etcdCA, etcdClientCert, etcdClientKey)
}

// etcdEndpoints returns the URLs for the clients of etcd's members, as a YAML list.
func etcdEndpoints(members []Node) string {
	var urls []string
	for _, n := range members {
		urls = append(urls, `"https://`+n.Address+`:2379"`)
	}
	return "[" + strings.Join(urls, ", ") + "]"
}

// memberConfig returns kubeadm's configuration for a member of an external etcd. It ends with the ClusterConfiguration.
func (l *Lab) memberConfig(n Node) string {
	var peers []string
	for _, member := range l.Etcd {
		peers = append(peers, member.Name+"=https://"+member.Address+":2380")
	}
	return fmt.Sprintf(`apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {advertiseAddress: %[1]s}
nodeRegistration: %[2]s
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: v%[3]s
imageRepository: registry.k8s.io
etcd:
  local:
    imageTag: %[6]s
    serverCertSANs: [%[1]s]
    peerCertSANs: [%[1]s]
    extraArgs:
    - {name: initial-cluster, value: %[5]q}
    - {name: initial-cluster-state, value: new}
    - {name: name, value: %[4]s}
    - {name: listen-peer-urls, value: "https://%[1]s:2380"}
    - {name: listen-client-urls, value: "https://%[1]s:2379"}
    - {name: advertise-client-urls, value: "https://%[1]s:2379"}
    - {name: initial-advertise-peer-urls, value: "https://%[1]s:2380"}
`, n.Address, l.registration(n), l.Version, n.Name, strings.Join(peers, ","), l.tag("etcd"))
}

// externalEtcd starts etcd on its nodes, as in "Set up a High Availability etcd Cluster with kubeadm" on kubernetes.io.
// Only the first member has the key of the CA. The first master gets the files that the API server needs as a client.
func (l *Lab) externalEtcd(ctx context.Context) error {
	if l.SystemdEtcd {
		return l.systemdEtcd(ctx)
	}
	if len(l.Etcd) == 0 {
		return nil
	}
	first := l.Etcd[0]
	if _, err := l.Pipe(ctx, first, strings.NewReader(l.memberConfig(first)), "kubeadm", "init", "phase", "certs", "etcd-ca", "--config", "/dev/stdin"); err != nil {
		return fmt.Errorf("%s: %w", first.Host, err)
	}
	if err := each(l.Etcd[1:], func(n Node) error { return l.Carry(ctx, first, n, etcdCA) }); err != nil {
		return err
	}
	err := each(l.Etcd, func(n Node) error {
		if err := l.issueToMember(ctx, n, 365*24*time.Hour); err != nil {
			return err
		}
		_, err := l.Pipe(ctx, n, strings.NewReader(l.memberConfig(n)), "sh", "-ec", etcdScript)
		return err
	})
	if err != nil {
		return err
	}
	l.say("etcd on %d nodes", len(l.Etcd))
	return l.Carry(ctx, first, l.Nodes[0], etcdCA, etcdClientCert, etcdClientKey)
}

// issueToMember gives a member of an external etcd new pairs with a remaining validity. The first member issues them.
func (l *Lab) issueToMember(ctx context.Context, n Node, validity time.Duration) error {
	config := fmt.Sprintf("%scertificateValidityPeriod: %s\n", l.memberConfig(n), validity)
	archive, err := l.Pipe(ctx, l.Etcd[0], strings.NewReader(config), "sh", "-ec", issueEtcdScript)
	if err != nil {
		return err
	}
	_, err = l.Pipe(ctx, n, strings.NewReader(archive), "tar", "-C", pki, "-xf", "-")
	return err
}
