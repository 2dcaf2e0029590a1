package rollback

import (
	"maps"
	"regexp"
	"slices"

	"certbook/actions"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/schema"
)

// Variables returns the variables that tell the playbook rollback what to undo, and which kind of host each is.
func Variables(runs history.Dir, past *history.Rollback, inventory *schema.Inventory) map[string]schema.Value {
	source := "the log of run " + past.Run.ID
	vars := map[string]schema.Value{}
	maps.Copy(vars, past.Variables())
	first := firstUndone(runs, past)
	vars["other_hosts"] = schema.Literal(otherHosts(first, inventory), source)
	vars["etcd_hosts"] = schema.Literal(etcdHosts(first), source)
	return vars
}

// firstUndone returns the operation at the beginning of a chain of rollbacks, as far as the logs go back. The steps of
// a rollback do not tell what kind of host they have run on.
func firstUndone(runs history.Dir, past *history.Rollback) *history.Rollback {
	seen := map[string]bool{"": true}
	for !seen[past.Run.Origin.Undoes] {
		seen[past.Run.Origin.Undoes] = true
		if undone, err := runs.Rollback(past.Run.Origin.Undoes); err == nil {
			past = undone
		}
	}
	return past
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

// hasOnlyOthers reports whether an operation has had to do with listed certificates on a host, and has changed
// nothing of Kubernetes there.
func hasOnlyOthers(past *history.Rollback, host string) bool {
	known := actions.Registry(actions.Context{})
	for _, step := range past.Done.Applied() {
		spec, builtIn := known[step.Action]
		changesKubernetes := builtIn && (spec.Scope == engine.ScopeNode || spec.Scope == engine.ScopeEtcd)
		if step.Host == host && (changesKubernetes || restartsKubelet(step)) {
			return false
		}
	}
	reloadsSiteService := func(action string) bool {
		return known[action].Scope == engine.ScopeSiteService && isFollower(known[action])
	}
	return slices.ContainsFunc(past.Actions[host], reloadsSiteService)
}
