package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"certbook/lab/kubeadm"
)

// Expire replaces the nodes' certificates by ones with the given remaining validity; if
// it is negative, they have expired. kubeadm sets the beginning five minutes in the
// past, so the minimum is -5m. The certificate of a worker is issued on the first
// master, and those of an external etcd's member on the first member.
func (l *Lab) Expire(ctx context.Context, validity time.Duration, nodes ...Node) error {
	if validity <= -5*time.Minute {
		return fmt.Errorf("%s: such certificates would end before they begin; more than -5m", validity)
	}
	return each(nodes, func(n Node) error {
		if l.bare(n) {
			return errors.New("the certificates of etcd as a unit only expire together, with expire-etcd")
		}
		if slices.Contains(l.Etcd, n) {
			return l.issueToMember(ctx, n, validity)
		}
		config := fmt.Sprintf(`apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {advertiseAddress: %s}
nodeRegistration: %s
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: v%s
controlPlaneEndpoint: %s
certificateValidityPeriod: %s
%s`, n.Address, l.registration(n), kubeadm.Usual, l.Balancer(), validity, l.etcdConfig())
		issuer, whose := n, "own"
		if slices.Contains(l.Workers, n) {
			issuer, whose = l.Nodes[0], "another's"
		}
		conf, err := l.Pipe(ctx, issuer, strings.NewReader(config), "sh", "-ec", issueScript, "sh", whose)
		if err != nil {
			return err
		}
		_, err = l.Pipe(ctx, n, strings.NewReader(conf), "sh", "-ec", clientScript)
		return err
	})
}

// ExpireEtcd does the same for all members of an etcd that is external or a unit, and for the masters' client
// certificates for it. With a stacked etcd it does nothing.
func (l *Lab) ExpireEtcd(ctx context.Context, validity time.Duration) error {
	if l.SystemdEtcd {
		return l.ExpireEtcdUnits(ctx, validity, 0)
	}
	if !l.ExternalEtcd {
		return nil
	}
	if err := l.Expire(ctx, validity, l.Etcd...); err != nil {
		return err
	}
	return each(l.Nodes, func(n Node) error { return l.Carry(ctx, l.Etcd[0], n, etcdClientCert, etcdClientKey) })
}

// ExpireAll does the same for the masters, and for an external etcd.
func (l *Lab) ExpireAll(ctx context.Context, validity time.Duration) error {
	if err := l.Expire(ctx, validity, l.Nodes...); err != nil || !l.ExternalEtcd {
		return err
	}
	return l.ExpireEtcd(ctx, validity)
}

// RestartAll restarts the kubelets and all static pods at once, like a power failure.
func (l *Lab) RestartAll(ctx context.Context, nodes ...Node) error {
	if err := l.Halt(ctx, nodes...); err != nil {
		return err
	}
	return l.wake(ctx, nodes...)
}
