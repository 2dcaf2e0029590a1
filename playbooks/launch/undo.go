package launch

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"certbook/actions"
	"certbook/actions/kube"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/schema"
)

// undo returns what the engine needs to undo the steps of an operation that the playbook rollback
// does not know. Without the documents of the operation, these are only named.
func (c *Cluster) undo(ctx context.Context, past *history.Rollback) *engine.Undo {
	u := &engine.Undo{Past: past.Done, Files: "undo", Processes: "restart"}
	plan, err := c.planOf(ctx, past.Run)
	if u.Plan = plan; err != nil {
		reason, _, _ := strings.Cut(strings.TrimPrefix(err.Error(), "cannot resume run "+past.Run.ID+": "), "\n")
		u.Missing = fmt.Errorf("undo and finally need the documents of the run: %s", reason)
	}
	return u
}

// planOf compiles the documents of an earlier run, which must be unchanged.
func (c *Cluster) planOf(ctx context.Context, run *history.Run) (*engine.Plan, error) {
	o, in := c.opt, run.Origin.Invocation
	if slices.ContainsFunc(in.Set, func(set string) bool { return strings.Contains(set, "REDACTED") }) {
		return nil, errors.New("its log does not have the values of all --set flags")
	}
	o.Notices = io.Discard
	err := o.Repeat(run)
	if err != nil {
		return nil, err
	}
	j := &Job{cluster: c.with(o)}
	if j.docs, err = j.cluster.load(ctx, in.Playbook); err != nil {
		return nil, err
	}
	if err := j.useDocumentsOf(run); err != nil {
		return nil, err
	}
	j.docs.operation, j.docs.started = run.ID, run.Started
	return j.compile("", false)
}

// covered returns a function that reports whether the steps of the playbook rollback are enough to
// undo a step: they restore files, and restart the programs of Kubernetes.
func covered(rollback *engine.Plan) func(engine.Applied) bool {
	known := actions.Registry(actions.Context{})
	return func(step engine.Applied) bool {
		switch spec, ok := known[step.Action]; {
		case !ok, step.Action == "kube-object", step.Action == "publish-sans":
			return false
		case reloadsOthers(step.Action):
			return rollback.Hosts[step.Host].Vars["restart"] == "none"
		case step.Action == "restart-service":
			return restartsKubelet(step) || rollback.Hosts[step.Host].Vars["restart"] == "none"
		case step.Action == "restart-container":
			return !hasSubject(step, func(pod string) bool { return !slices.Contains(kube.Components(), pod) }) || rollback.Hosts[step.Host].Vars["restart"] == "none"
		default:
			return spec.Rollback() != engine.NotReverted
		}
	}
}

func restartsKubelet(step engine.Applied) bool {
	return hasSubject(step, func(unit string) bool { return strings.TrimSuffix(unit, ".service") == "kubelet" })
}

// hasSubject reports whether a step has changed something that matches.
func hasSubject(step engine.Applied, matches func(string) bool) bool {
	return slices.ContainsFunc(step.Attempts, func(a engine.Attempt) bool {
		return slices.ContainsFunc(a.Changes, func(c engine.Change) bool { return matches(c.Subject) })
	})
}

// otherHosts returns the hosts on which an operation had nothing to do with Kubernetes, such as a
// bastion that got a copy of a kubeconfig.
func otherHosts(past *history.Rollback, inventory *schema.Inventory) []string {
	clusterFile := regexp.MustCompile(`^/etc/kubernetes/|^/var/lib/kubelet/|\.(crt|key|pem)$`)
	nodes := map[string]bool{}
	for host, ran := range past.Actions {
		nodes[host] = slices.ContainsFunc(ran, func(action string) bool {
			return actions.NeedRoot(action) && !slices.Contains([]string{"undo-run", "repair-run", "kube-object"}, action)
		})
	}
	for _, step := range past.Done.Applied() {
		listed := slices.ContainsFunc(inventory.GroupsOf(step.Host), func(group string) bool { return group == "masters" || group == "workers" || group == "etcd" })
		for _, a := range step.Attempts {
			nodes[step.Host] = nodes[step.Host] || listed && slices.ContainsFunc(slices.Collect(maps.Keys(a.Replaced)), clusterFile.MatchString) || restartsKubelet(step)
		}
	}
	for _, host := range etcdHosts(past) { // a member that is no master needs no kubelet
		nodes[host] = slices.Contains(inventory.GroupsOf(host), "masters")
	}
	for _, host := range past.Hosts {
		if hasOnlyOthers(past, host) {
			nodes[host] = slices.Contains(inventory.GroupsOf(host), "masters")
		}
	}
	return slices.DeleteFunc(slices.Clone(past.Hosts), func(host string) bool { return nodes[host] })
}

// etcdHosts returns the hosts on which an operation has renewed the etcd of Kubespray or KubeKey.
func etcdHosts(past *history.Rollback) []string {
	return slices.DeleteFunc(slices.Clone(past.Hosts), func(host string) bool { return !slices.Contains(past.Actions[host], "renew-etcd-certs") })
}
