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
	"certbook/actions/restart"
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
		spec, ok := known[step.Action]
		if !ok || spec.ChangesObjects {
			return false
		}
		if isFollower(spec) {
			return rollback.Hosts[step.Host].Vars["restart"] == "none" || restartsKubernetes(spec, step)
		}
		return spec.Rollback() != engine.NotReverted
	}
}

// isFollower reports whether an action restarts or reloads a program, which a rollback has to do again.
func isFollower(spec engine.Spec) bool {
	_, follows := spec.New(engine.Workspace{}).(engine.Follower)
	return follows
}

// restartsKubernetes reports whether a step has restarted Kubernetes itself, as opposed to a site's own program.
func restartsKubernetes(spec engine.Spec, step engine.Applied) bool {
	return spec.RestartsKubernetes != nil && spec.RestartsKubernetes(changesOf(step))
}

// restartsKubelet reports whether a step has worked on the kubelet's unit, whatever its action is.
func restartsKubelet(step engine.Applied) bool {
	return restart.RestartServiceSpec().RestartsKubernetes(changesOf(step))
}

// changesOf returns what all attempts have set out to change with a step.
func changesOf(step engine.Applied) []engine.Change {
	var changes []engine.Change
	for _, attempt := range step.Attempts {
		changes = append(changes, attempt.Changes...)
	}
	return changes
}

// hostsInScope returns the hosts of an operation on which an action with one of these scopes has run.
func hostsInScope(past *history.Rollback, scopes ...engine.Scope) []string {
	known := actions.Registry(actions.Context{})
	inScope := func(action string) bool {
		spec, ok := known[action]
		return ok && slices.Contains(scopes, spec.Scope)
	}
	return slices.DeleteFunc(slices.Clone(past.Hosts), func(host string) bool { return !slices.ContainsFunc(past.Actions[host], inScope) })
}

// otherHosts returns the hosts on which an operation had nothing to do with Kubernetes, such as a
// bastion that got a copy of a kubeconfig.
func otherHosts(past *history.Rollback, inventory *schema.Inventory) []string {
	clusterFile := regexp.MustCompile(`^/etc/kubernetes/|^/var/lib/kubelet/|\.(crt|key|pem)$`)
	nodes := map[string]bool{}
	for _, host := range hostsInScope(past, engine.ScopeNode, engine.ScopeEtcd, engine.ScopeSiteService) {
		nodes[host] = true
	}
	for _, step := range past.Done.Applied() {
		isClusterGroup := func(group string) bool { return slices.Contains([]string{"masters", "workers", "etcd"}, group) }
		replacedClusterFile := func(a engine.Attempt) bool {
			return slices.ContainsFunc(slices.Collect(maps.Keys(a.Replaced)), clusterFile.MatchString)
		}
		inCluster := slices.ContainsFunc(inventory.GroupsOf(step.Host), isClusterGroup)
		if restartsKubelet(step) || inCluster && slices.ContainsFunc(step.Attempts, replacedClusterFile) {
			nodes[step.Host] = true
		}
	}
	for _, host := range etcdHosts(past) { // A member that is no node has no kubelet.
		groups := inventory.GroupsOf(host)
		nodes[host] = slices.Contains(groups, "masters") || slices.Contains(groups, "workers")
	}
	for _, host := range past.Hosts {
		if hasOnlyOthers(past, host) {
			nodes[host] = slices.Contains(inventory.GroupsOf(host), "masters")
		}
	}
	return slices.DeleteFunc(slices.Clone(past.Hosts), func(host string) bool { return nodes[host] })
}

// etcdHosts returns the hosts on which an operation has renewed or restarted the etcd of Kubespray or KubeKey.
func etcdHosts(past *history.Rollback) []string {
	return hostsInScope(past, engine.ScopeEtcd)
}
