package renew

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"certbook/actions/internal/hostio/issue"
	"certbook/actions/internal/model/pki"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
)

// Whoever has the certificate of a node can read the Secrets of its pods. So a worker's own files only suggest which
// node it is, and something that the worker cannot forge has to confirm that.

// confirmedNode returns the name of the worker's node, or an error that asks for it.
func (a *restoreWorker) confirmedNode(ctx context.Context, p engine.Probe, layout kube.Layout, found []kube.Found, m source) (string, error) {
	hasSignOfCluster := slices.ContainsFunc(found, m.isCAOf)
	var refusal error
	for _, name := range a.possibleNodes(layout) {
		isProven, err := holdsKeyOfNode(ctx, p, found, m, name)
		if err != nil {
			return "", err
		}
		if !isProven {
			addresses, exists := addressesOfNode(ctx, m, name)
			if !exists && !hasSignOfCluster {
				refusal = display.Errorf("the cluster has no node %q, or its API does not answer", name)
				continue
			}
			isProven = slices.ContainsFunc(addresses, pki.InventoryHost{Name: a.Host, Address: a.Address}.IsCalled)
		}
		refusal = pki.Nodes{Hosts: a.Hosts}.CheckNode(pki.InventoryHost{Name: a.Host, Address: a.Address, Node: name}, isProven)
		if refusal == nil {
			return name, nil
		}
	}
	return "", display.Errorf("cannot tell for which node this worker may get a certificate: %w; "+
		"find its node with 'kubectl get nodes -o wide', and give the host that name or that address in the inventory", refusal)
}

// possibleNodes returns the name that the worker's files have for its node. If they have none, it returns the names
// that a node usually has: that of the host in the inventory, and the one that the machine has for itself.
func (a *restoreWorker) possibleNodes(layout kube.Layout) []string {
	if layout.Node.Name != "" {
		return []string{layout.Node.Name}
	}
	names := []string{strings.ToLower(a.Host)}
	if hostname, exists := layout.File("/proc/sys/kernel/hostname"); exists {
		names = append(names, strings.ToLower(strings.TrimSpace(string(hostname.Data))))
	}
	return names
}

// holdsKeyOfNode reports whether the worker has the private key of a certificate that the master's CA has signed for a node.
func holdsKeyOfNode(ctx context.Context, p engine.Probe, found []kube.Found, m source, name string) (bool, error) {
	i := slices.IndexFunc(found, func(f kube.Found) bool {
		isUsable := kube.IsKubeletClient(f.Name) && m.isCAOf(f) && f.Fault != kube.OtherKey
		return isUsable && pki.NodeOf(f.Leaf().Subject) == name
	})
	if i < 0 {
		return false, nil
	}
	return issue.HoldsKeyOf(ctx, p, found[i])
}

// addressesOfNode returns the addresses that the cluster has for a node. Only the kubelet of that node has set them.
// exists is false if the cluster has no such node, or cannot be asked.
func addressesOfNode(ctx context.Context, m source, name string) (addresses []string, exists bool) {
	var nodes struct {
		Items []struct {
			Status struct{ Addresses []struct{ Address string } }
		}
	}
	answers, err := node.QueryCluster(ctx, m.probe, m.layout, kube.NodePath(name))
	if err != nil || json.Unmarshal(answers[0], &nodes) != nil || len(nodes.Items) != 1 {
		return nil, false
	}
	for _, a := range nodes.Items[0].Status.Addresses {
		addresses = append(addresses, a.Address)
	}
	return addresses, true
}
