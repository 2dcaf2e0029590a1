package cluster

import (
	"context"
	_ "embed"
	"fmt"
	"strings"
)

//go:embed life.yaml
var lifeManifest string

// Names of what gives the cluster life, in the namespace default.
const (
	Client     = "deployment/client"      // prints its requests, failures and refusals, its pod's name and the last error
	Aggregated = "/apis/life.certbook/v1" // the path of the aggregated API
)

// populate starts kube-proxy on all nodes, and on the worker a pod that uses the API with
// its service account, and an aggregated API.
func (l *Lab) populate(ctx context.Context) error {
	first := l.Nodes[0]
	if _, err := l.Run(ctx, first, "kubeadm", "init", "phase", "addon", "kube-proxy", "--config", "/etc/lab/kubeadm-"+first.Host+".yaml"); err != nil {
		return err
	}
	manifest := strings.NewReplacer("IMAGE", l.Image("life"), "WORKER", l.Workers[0].Name).Replace(lifeManifest)
	create := func(objects string) error {
		_, err := l.Pipe(ctx, first, strings.NewReader(objects), "kubectl", "--kubeconfig", "/etc/kubernetes/admin.conf", "create", "-f", "-")
		return err
	}
	last := strings.LastIndex(manifest, "---\n")
	if err := create(manifest[:last]); err != nil {
		return err
	}
	// API servers that disagree whether the aggregated API answers overwrite its status in a busy loop.
	err := l.await(ctx, patience, func(ctx context.Context) error {
		return each(l.Nodes, func(n Node) error {
			_, err := l.Shell(ctx, n, "curl -sSk -m 3 https://10.96.0.100/ | grep 'no client certificate'")
			return err
		})
	})
	if err == nil {
		err = create(manifest[last:])
	}
	if err != nil {
		return err
	}
	l.say("kube-proxy, a client and an aggregated API")
	return nil
}

// Alive returns nil if each API server reaches the aggregated API and the client's pod,
// and that pod has reached the API.
func (l *Lab) Alive(ctx context.Context) error {
	return each(l.Nodes, func(n Node) error {
		server := "--server=https://" + n.Address + ":6443"
		if _, err := l.Kubectl(ctx, "get", "--raw", Aggregated, server); err != nil {
			return err
		}
		out, err := l.Kubectl(ctx, "logs", Client, "--tail=2", server)
		if err != nil {
			return err
		}
		lines := strings.Split(strings.TrimSpace(out), "\n")
		before, after := strings.Fields(lines[0]), strings.Fields(lines[len(lines)-1])
		if len(lines) != 2 || len(before) < 2 || len(after) < 2 || before[1] != after[1] {
			return fmt.Errorf("the client's last request has failed: %s", out)
		}
		return nil
	})
}
