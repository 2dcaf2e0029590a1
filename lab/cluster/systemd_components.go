package cluster

import (
	"context"
	"slices"
)

// ComponentUnits returns the components that are systemd units on a node, and not static pods.
func (l *Lab) ComponentUnits(n Node) []string {
	if !l.SystemdComponents || !slices.Contains(l.Nodes, n) {
		return nil
	}
	return []string{"kube-apiserver", "kube-scheduler"}
}

// makeComponentUnits replaces those static pods by units. kubeadm needs the pods while the masters join.
func (l *Lab) makeComponentUnits(ctx context.Context) error {
	if !l.SystemdComponents {
		return nil
	}
	err := each(l.Nodes, func(n Node) error {
		_, err := l.Run(ctx, n, append([]string{"sh", "-ec", componentUnitScript, "sh"}, l.ComponentUnits(n)...)...)
		return err
	})
	l.say("API servers and schedulers as units")
	return err
}

// controlComponentUnits starts or stops these units on a node that has some.
func (l *Lab) controlComponentUnits(ctx context.Context, n Node, verb string) error {
	units := l.ComponentUnits(n)
	if len(units) == 0 {
		return nil
	}
	_, err := l.Run(ctx, n, append([]string{"systemctl", verb}, units...)...)
	return err
}
