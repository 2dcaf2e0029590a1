package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"certbook/lab/kubeadm"
)

// Expire replaces the nodes' certificates by ones with the given remaining validity; if
// it is negative, they have expired. kubeadm sets the beginning five minutes in the
// past, so the minimum is -5m. The certificate of a worker is issued on the first
// master.
func (l *Lab) Expire(ctx context.Context, validity time.Duration, nodes ...Node) error {
	if validity <= -5*time.Minute {
		return fmt.Errorf("%s: such certificates would end before they begin; more than -5m", validity)
	}
	return each(nodes, func(n Node) error {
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

// ExpireEtcd does the same for a node of an external etcd, and for its copy of the
// masters' client certificate.
func (l *Lab) ExpireEtcd(ctx context.Context, validity time.Duration, nodes ...Node) error {
	return each(nodes, func(n Node) error {
		_, err := l.Run(ctx, n, "sh", "-ec", expireEtcdScript, "sh", validity.String())
		return err
	})
}

// RestartAll restarts the kubelets and all static pods at once, like a power failure.
func (l *Lab) RestartAll(ctx context.Context, nodes ...Node) error {
	if err := l.Halt(ctx, nodes...); err != nil {
		return err
	}
	return l.wake(ctx, nodes...)
}
