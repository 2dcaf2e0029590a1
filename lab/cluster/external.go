package cluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// Files on a master for an external etcd.
var etcdClient = []string{"etcd/ca.crt", "apiserver-etcd-client.crt", "apiserver-etcd-client.key"}

const pki = "/etc/kubernetes/pki/"

// etcdConfig returns the etcd section of the ClusterConfiguration.
func (l *Lab) etcdConfig() string {
	if l.SystemdEtcd {
		return l.etcdUnitConfig()
	}
	if len(l.Etcd) == 0 {
		return fmt.Sprintf("etcd: {local: {imageTag: %s}}\n", l.tag("etcd"))
	}
	var endpoints []string
	for _, n := range l.Etcd {
		endpoints = append(endpoints, "https://"+n.Address+":2379")
	}
	return fmt.Sprintf("etcd: {external: {endpoints: [%q], caFile: %[2]s%[3]s, certFile: %[2]s%[4]s, keyFile: %[2]s%[5]s}}\n",
		strings.Join(endpoints, `", "`), pki, etcdClient[0], etcdClient[1], etcdClient[2])
}

// externalEtcd starts etcd on its nodes, and copies the files that the API server needs
// as a client to the first master.
func (l *Lab) externalEtcd(ctx context.Context) error {
	if l.SystemdEtcd {
		return l.systemdEtcd(ctx)
	}
	for _, n := range l.Etcd {
		config := fmt.Sprintf(`apiVersion: kubeadm.k8s.io/v1beta4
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
    serverCertSANs: [%[1]s]
    peerCertSANs: [%[1]s]
    extraArgs:
    - {name: initial-cluster, value: "%[4]s=https://%[1]s:2380"}
    - {name: initial-cluster-state, value: new}
    - {name: name, value: %[4]s}
    - {name: listen-peer-urls, value: "https://%[1]s:2380"}
    - {name: listen-client-urls, value: "https://%[1]s:2379,https://127.0.0.1:2379"}
    - {name: advertise-client-urls, value: "https://%[1]s:2379"}
    - {name: initial-advertise-peer-urls, value: "https://%[1]s:2380"}
`, n.Address, l.registration(n), l.Version, n.Name)
		if _, err := l.Pipe(ctx, n, strings.NewReader(config), "sh", "-ec", etcdScript); err != nil {
			return fmt.Errorf("%s: %w", n.Host, err)
		}
		for _, file := range etcdClient {
			if err := l.Carry(ctx, n, l.Nodes[0], pki+file); err != nil {
				return err
			}
		}
		l.say("%s: etcd", n.Host)
	}
	return nil
}

// Carry copies a file from one node to another.
func (l *Lab) Carry(ctx context.Context, from, to Node, file string) error {
	text, err := l.Run(ctx, from, "cat", file)
	if err != nil {
		return err
	}
	return l.put(ctx, to, file, text)
}

// put writes a file on a node that only root can read.
func (l *Lab) put(ctx context.Context, n Node, file, text string) error {
	_, err := l.Pipe(ctx, n, strings.NewReader(text), "sh", "-ec", `mkdir -p "${1%/*}"; umask 077; cat >"$1"`, "sh", file)
	return err
}

// externalCA removes the CAs' keys from the masters. They remain in the lab's
// directory, which acts as the CA.
func (l *Lab) externalCA(ctx context.Context) error {
	if !l.ExternalCA {
		return nil
	}
	for _, ca := range []string{"ca", "front-proxy-ca", "etcd/ca"} {
		for _, suffix := range []string{".crt", ".key"} {
			text, err := l.Run(ctx, l.Nodes[0], "cat", pki+ca+suffix)
			if err != nil {
				return err
			}
			file := l.Path("ca/" + ca + suffix)
			if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
				return err
			}
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				return err
			}
		}
	}
	err := each(l.Nodes, func(n Node) error { // kubeadm would also configure the controller manager without signing
		_, err := l.Shell(ctx, n, noSigningScript)
		return err
	})
	if err == nil {
		err = l.TakeAway(ctx, l.Nodes...)
	}
	if err != nil {
		return err
	}
	l.say("the CAs' keys are away")
	return l.ready(ctx)
}

// TakeAway removes the keys of the CAs from masters. They remain in the lab's
// directory.
func (l *Lab) TakeAway(ctx context.Context, nodes ...Node) error {
	return each(nodes, func(n Node) error {
		_, err := l.Shell(ctx, n, "rm -f "+pki+"ca.key "+pki+"front-proxy-ca.key "+pki+"etcd/ca.key")
		return err
	})
}

// Return copies the keys back to a master, to issue certificates there.
func (l *Lab) Return(ctx context.Context, n Node) error {
	for _, ca := range []string{"ca", "front-proxy-ca", "etcd/ca"} {
		key, err := os.ReadFile(l.Path("ca/" + ca + ".key"))
		if err != nil {
			return err
		}
		if err := l.put(ctx, n, pki+ca+".key", string(key)); err != nil {
			return err
		}
	}
	return nil
}
