package workloads

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"certbook/actions/internal/kubeapi"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
)

// workload is what owns pods.
type workload struct{ namespace, kind, name string }

func (w workload) String() string { return w.kind + " " + w.namespace + "/" + w.name }

// command returns a command of kubectl for the workload.
func (w workload) command(p engine.Probe, args ...string) engine.Command {
	target := []string{"--namespace=" + w.namespace, "--", strings.ToLower(w.kind) + "/" + w.name}
	return kubeapi.Admin(p).Command(slices.Concat(args, target)...)
}

// pod is what decides whether a pod has to be replaced.
type pod struct {
	name, node  string
	owner       workload
	created     string   // Like all times here, this is RFC 3339 in UTC, so times compare as texts.
	started     []string // This has a time for each container that runs.
	terminating bool
	usesAPI     bool // It mounts its service account.
}

func (p pod) runs() bool { return len(p.started) > 0 && !p.terminating }

// listPods returns the pods of all namespaces.
func listPods(ctx context.Context, p engine.Probe) (pods []pod, err error) {
	rows, err := kubeapi.Admin(p).Fields(ctx, kubeapi.Selection{Kinds: "pods"},
		".metadata.namespace",
		".metadata.name",
		".metadata.ownerReferences[*].kind",
		".metadata.ownerReferences[*].name",
		".metadata.labels.pod-template-hash",
		".metadata.deletionTimestamp",
		".status.containerStatuses[*].state.running.startedAt",
		`.spec.containers[*].volumeMounts[?(@.mountPath=="/var/run/secrets/kubernetes.io/serviceaccount")].name`,
		".metadata.creationTimestamp",
		".spec.nodeName",
	)
	for _, row := range rows {
		owner := workload{namespace: row[0], kind: row[2], name: row[3]}
		if hash := row[4]; owner.kind == "ReplicaSet" && hash != "" { // A Deployment names its ReplicaSets NAME-HASH.
			owner.kind = "Deployment"
			owner.name = strings.TrimSuffix(owner.name, "-"+hash)
		}
		pods = append(pods, pod{
			name:        row[1],
			owner:       owner,
			terminating: row[5] != "",
			started:     strings.Fields(row[6]),
			usesAPI:     row[7] != "",
			created:     row[8],
			node:        row[9],
		})
	}
	return pods, err
}

// patterns are the items of an argument such as leave_out. In each, * stands for any text without a slash.
type patterns []string

// validate returns an error for a pattern that is not well-formed.
func (list patterns) validate(argument string) error {
	for _, pattern := range list {
		if _, err := path.Match(pattern, ""); err != nil {
			return fmt.Errorf("%s: %q: %w", argument, pattern, err)
		}
	}
	return nil
}

func (list patterns) match(name string) bool {
	return slices.ContainsFunc(list, func(pattern string) bool {
		matches, _ := path.Match(pattern, name) // validate has refused bad patterns.
		return matches
	})
}

// podChoice says which pods have to be replaced.
type podChoice struct {
	// olderThan returns the time of the change that a pod has missed, or "" if it has missed none.
	olderThan func(pod) string
	mayRoll   func(workload) bool
	leaveOut  patterns // These name pods as NAMESPACE/POD, or nodes.
}

// rolling replaces old pods, one workload after the other.
type rolling struct {
	old     map[workload][]string // These are the names of the old pods, by their owner.
	since   map[workload]string   // This is the time of the last change that they have missed.
	evicted map[workload]bool     // The pods of these are evicted one by one, and not replaced by a rollout.
	todo    []workload            // These are to be rolled.
	stuck   []engine.Finding      // These say which workloads with old pods can never finish rolling, and why.

	rolled []workload
}

// plan finds the old pods, and the workloads that can replace them. None is rolled twice.
func (r *rolling) plan(ctx context.Context, p engine.Probe, choice podChoice) error {
	*r = rolling{old: map[workload][]string{}, since: map[workload]string{}, evicted: map[workload]bool{}, rolled: r.rolled}
	pods, err := listPods(ctx, p)
	if err != nil {
		return err
	}
	for _, one := range pods {
		if choice.leaveOut.match(one.owner.namespace+"/"+one.name) || slices.Contains(choice.leaveOut, one.node) {
			r.evicted[one.owner] = true // A rollout would wait for this pod, perhaps for ever.
		} else if since := choice.olderThan(one); since != "" && one.runs() {
			r.old[one.owner] = append(r.old[one.owner], one.name)
			r.since[one.owner] = max(r.since[one.owner], since)
		}
	}
	rows, err := kubeapi.Admin(p).Fields(ctx, kubeapi.Selection{Kinds: "daemonsets,deployments,statefulsets"},
		".metadata.namespace", ".kind", ".metadata.name", ".spec.updateStrategy.type", ".spec.paused")
	if err != nil {
		return err
	}
	budgets := budgetsByNamespace{}
	for _, row := range rows {
		w := workload{namespace: row[0], kind: row[1], name: row[2]}
		switch strategy, paused := row[3], row[4]; {
		case len(r.old[w]) == 0 || slices.Contains(r.rolled, w):
		case paused == "true":
			r.stuck = append(r.stuck, engine.Finding{
				What: display.Message("%s cannot be rolled, because it is paused", w.String()),
				Cure: display.Message("resume it with 'kubectl -n %s rollout resume deployment/%s'", w.namespace, w.name),
			})
		case strategy == "OnDelete":
			r.stuck = append(r.stuck, engine.Finding{
				What: display.Message("%s cannot be rolled, because it has the strategy OnDelete", w.String()),
				Cure: display.Message("delete its pods yourself, one at a time"),
			})
		case choice.mayRoll(w):
			if err := r.add(ctx, p, w, budgets); err != nil {
				return err
			}
		}
	}
	return nil
}

// add notes that a workload is to be rolled, unless its disruption budgets can never allow that.
func (r *rolling) add(ctx context.Context, p engine.Probe, w workload, budgets budgetsByNamespace) error {
	all, err := budgets.of(ctx, p, w.namespace)
	if err != nil {
		return err
	}
	for _, name := range r.old[w] {
		covering := slices.DeleteFunc(slices.Clone(all), func(b budget) bool { return !slices.Contains(b.pods, "pod/"+name) })
		if finding, isStuck := forbidsEviction(w, covering); isStuck {
			r.stuck = append(r.stuck, finding)
			return nil
		}
		if len(covering) > 0 { // A rollout would ignore the budget.
			r.evicted[w] = true
		}
	}
	if w.name == "kube-proxy" { // Other pods reach the API through it.
		r.todo = slices.Insert(r.todo, 0, w)
	} else {
		r.todo = append(r.todo, w)
	}
	return nil
}

// remaining returns the old pods that are not going to be replaced, as NAMESPACE/POD, and their namespaces.
func (r *rolling) remaining() (pods, namespaces []string) {
	for w, names := range r.old {
		if slices.Contains(r.todo, w) {
			continue
		}
		namespaces = append(namespaces, w.namespace)
		for _, name := range names {
			pods = append(pods, w.namespace+"/"+name)
		}
	}
	slices.Sort(pods)
	return pods, namespaces
}

// explain puts the workloads that can never finish before an error about remaining pods.
func (r *rolling) explain(err error) error {
	for _, f := range slices.Backward(r.stuck[:min(len(r.stuck), maxListed)]) {
		err = display.Errorf("%s: %s; %w", f.What, f.Cure, err)
	}
	return err
}

// changes returns the workloads that are to be rolled, and those that have been.
func (r *rolling) changes(from string) (todo, done []engine.Change) {
	for _, w := range r.todo {
		todo = append(todo, engine.Change{Subject: w.String(), From: from, To: "rolled"})
	}
	for _, w := range r.rolled {
		done = append(done, engine.Change{Subject: w.String(), To: "rolled"})
	}
	return todo, done
}

// roll rolls the workloads of the plan. It stops at the first that makes no progress for as long as patience.
func (r *rolling) roll(ctx context.Context, h engine.Host, patience time.Duration) (err error) {
	for _, w := range r.todo {
		if r.evicted[w] {
			err = replacePods(ctx, h, w, r.old[w], patience)
		} else {
			err = restartRollout(ctx, h, w, r.since[w], patience)
		}
		if err != nil {
			return display.Errorf("%s is not rolled: %w; fix its pods or their nodes, and run again", w, err)
		}
		r.rolled = append(r.rolled, w)
	}
	return nil
}

// restartRollout rolls a workload by annotating its template, and waits for the end. The annotation has
// the time of the change and not the present one, so a resumed run starts no second rollout.
func restartRollout(ctx context.Context, h engine.Host, w workload, since string, patience time.Duration) error {
	patch := fmt.Sprintf(`{"spec":{"template":{"metadata":{"annotations":{%q:%q}}}}}`, publishedAt, since)
	if _, err := h.Exec(ctx, w.command(h, "patch", "--patch", patch)); err != nil {
		return err
	}
	seen := map[string]bool{}
	for {
		finished, err := awaitProgress(ctx, h, w, seen, patience)
		if finished || err != nil {
			return err
		}
	}
}

// awaitProgress waits until a rollout has finished, or has reached a state that is not in seen. A pod that
// becomes ready and fails again only repeats earlier states, which is no progress.
func awaitProgress(ctx context.Context, h engine.Host, w workload, seen map[string]bool, patience time.Duration) (finished bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err = node.Poll(ctx, 2*time.Second, func(ctx context.Context) (bool, string, error) {
		state, err := rolloutState(ctx, h, w)
		if err != nil { // A rollout of the network's pods may interrupt the way to the API, so this is tried again.
			return false, err.Error(), nil
		}
		finished = state == ""
		isNew := !seen[state]
		seen[state] = true
		return finished || isNew, state, nil
	})
	return finished, err
}

// rolloutState says how far a rollout is, or returns "" if it has finished.
func rolloutState(ctx context.Context, h engine.Host, w workload) (string, error) {
	status, err := h.Exec(ctx, w.command(h, "rollout", "status", "--watch=false"))
	if err != nil || !strings.HasPrefix(strings.ToLower(string(status.Stdout)), "waiting") {
		return "", err
	}
	// For a StatefulSet, kubectl's own words stay the same while one pod after the other is replaced.
	format := "jsonpath={.status.updatedReplicas},{.spec.replicas},{.status.readyReplicas}"
	if w.kind == "DaemonSet" {
		format = "jsonpath={.status.updatedNumberScheduled},{.status.desiredNumberScheduled},{.status.numberReady}"
	}
	out, err := h.Query(ctx, w.command(h, "get", "-o", format))
	if err != nil {
		return "", err
	}
	updated, rest, _ := strings.Cut(string(out.Stdout), ",")
	wanted, ready, _ := strings.Cut(rest, ",")
	number := func(text string) int {
		n, _ := strconv.Atoi(text) // The API leaves out a number that is 0.
		return n
	}
	return display.Message("%s: %d of %d pods are new, and %d are ready", w.String(), number(updated), number(wanted), number(ready)), nil
}
