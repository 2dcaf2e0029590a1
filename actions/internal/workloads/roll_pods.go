package workloads

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"certbook/actions/internal/ca"
	"certbook/actions/internal/kubeapi"
	"certbook/actions/internal/pki"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
)

// rollPods replaces pods that have read the CA before it was extended.
type rollPods struct {
	Namespaces []string        `yaml:"namespaces" default:"[kube-system]" doc:"where workloads are rolled; pods elsewhere are reported"`
	Wait       schema.Duration `yaml:"wait" default:"10m" doc:"how long each workload may take"`
	Rotated    []string        `yaml:"rotated" examples:"[[ca]]" doc:"the pairs of a rotation; then the pods are those from before publish-rotation, not publish-ca"`
	Require    bool            `yaml:"require" doc:"fail if such pods remain, except those in leave_out"`
	Ahead      bool            `yaml:"ahead" doc:"before a rotation begins: roll nothing, and fail if pods would remain"`
	LeaveOut   []string        `yaml:"leave_out" examples:"[[shop/db-0, \"batch/*\", node-w]]" doc:"pods that may remain: NAMESPACE/POD, with * for any text, or the name of their node"`

	// Check sets these for Apply.
	since  string                // New pods get the present keys since this time, which is RFC 3339 in UTC.
	pods   map[workload][]string // These are the names of the older pods, by their owner.
	todo   []workload            // These are to be rolled.
	partly []workload            // Some pods of these are left out, so a rollout might never end.

	rolled []workload
}

// RollPodsSpec describes the action roll-pods.
func RollPodsSpec() engine.Spec {
	return engine.Spec{
		New:     func(engine.Workspace) engine.Action { return &rollPods{} },
		Verb:    "restart",
		Object:  "object",
		Summary: "roll workloads whose pods are older than the extended CA",
		Doc: `Most programs read the CA of their service account only at startup. This action finds
the pods that mount it and were started before publish-ca. It rolls their DaemonSets,
Deployments and StatefulSets as 'kubectl rollout restart' does, one at a time, kube-proxy
first, and stops at the first that does not become ready. None is rolled twice. The
remaining pods are a finding: those of other namespaces and owners, and of workloads
that are paused or have the strategy OnDelete.

Pods that a disruption budget covers are evicted instead, as fast as that allows.`,
		Example: `- id: pods
  action: roll-pods
  once: true
  with: {namespaces: [kube-system, ingress]}
  timeout: 1h`,
	}
}

var _ engine.Applier = (*rollPods)(nil)

// workload is what owns pods.
type workload struct{ namespace, kind, name string }

func (w workload) String() string { return w.kind + " " + w.namespace + "/" + w.name }

// pod is what decides whether a pod has to be replaced.
type pod struct {
	name, node  string
	owner       workload
	created     string   // Like all times here, this is RFC 3339 in UTC, so times compare as texts.
	started     []string // This has a time for each container that runs.
	terminating bool
	usesAPI     bool // It mounts its service account.
}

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

// isLeftOut reports whether leave_out names a pod or its node.
func (a *rollPods) isLeftOut(p pod) bool {
	return slices.ContainsFunc(a.LeaveOut, func(pattern string) bool {
		matches, _ := path.Match(pattern, p.owner.namespace+"/"+p.name) // Validate has refused bad patterns.
		return matches || pattern == p.node
	})
}

// isOld reports whether a pod may still use the CA or the token from before the change.
func (a *rollPods) isOld(p pod) bool {
	runs := len(p.started) > 0 && !p.terminating
	if !runs || !p.usesAPI {
		return false
	}
	if len(a.Rotated) > 0 { // A restarted container may still find its pod's old token, so the pod's age counts.
		return p.created < a.since
	}
	return slices.Min(p.started) < a.since
}

// findOldPods sets a.pods and a.partly.
func (a *rollPods) findOldPods(ctx context.Context, p engine.Probe) error {
	all, err := listPods(ctx, p)
	a.pods = map[workload][]string{}
	a.partly = nil
	for _, one := range all {
		switch {
		case a.isLeftOut(one):
			a.partly = append(a.partly, one.owner)
		case a.isOld(one):
			a.pods[one.owner] = append(a.pods[one.owner], one.name)
		}
	}
	return err
}

// findWorkloads sets a.todo to the workloads that have old pods and may be rolled. kube-proxy comes first,
// because other pods reach the API through it.
func (a *rollPods) findWorkloads(ctx context.Context, p engine.Probe) error {
	rows, err := kubeapi.Admin(p).Fields(ctx, kubeapi.Selection{Kinds: "daemonsets,deployments,statefulsets"},
		".metadata.namespace", ".kind", ".metadata.name", ".spec.updateStrategy.type", ".spec.paused")
	a.todo = nil
	for _, row := range rows {
		w := workload{namespace: row[0], kind: row[1], name: row[2]}
		isRolledByHand := row[3] == "OnDelete" || row[4] == "true"
		mayRoll := slices.Contains(a.Namespaces, w.namespace) && !isRolledByHand
		isDue := len(a.pods[w]) > 0 && !slices.Contains(a.rolled, w)
		switch {
		case !mayRoll || !isDue:
		case w.name == "kube-proxy":
			a.todo = slices.Insert(a.todo, 0, w)
		default:
			a.todo = append(a.todo, w)
		}
	}
	return err
}

// Validate implements engine.Validator.
func (a *rollPods) Validate() error {
	for _, pattern := range a.LeaveOut {
		if _, err := path.Match(pattern, ""); err != nil {
			return fmt.Errorf("leave_out: %q: %w", pattern, err)
		}
	}
	return nil
}

// publishedSince returns since when new pods get the present CA or key, or "" if that has never changed.
// For a change that is yet to be made, it returns the present time, because all pods will be older.
func (a *rollPods) publishedSince(ctx context.Context, p engine.Probe) (string, error) {
	if len(a.Rotated) == 0 {
		info, err := readClusterInfo(ctx, p)
		return info.Metadata.Annotations[publishedAt], err
	}
	names := slices.DeleteFunc(slices.Clone(a.Rotated), func(name string) bool { return name == pki.EtcdCA }) // No pod gets it.
	if len(names) == 0 {
		return "", nil
	}
	layout, pairs, err := ca.Survey(ctx, p)
	if err != nil {
		return "", err
	}
	for _, name := range names {
		if f, _ := layout.File(pairs[name].File); f.Pending || a.Ahead {
			now, err := p.Now(ctx)
			return now.UTC().Format(time.RFC3339), err
		}
	}
	record, err := kubeapi.Admin(p).ConfigMap(ctx, "kube-system", recordName)
	return record.Data[sinceKey(names[0])], err
}

// Check implements engine.Action.
func (a *rollPods) Check(ctx context.Context, p engine.Probe) (res engine.Result, err error) {
	if kubeapi.Simulated(p) {
		return res, nil
	}
	if a.since, err = a.publishedSince(ctx, p); err != nil || a.since == "" {
		return res, err
	}
	if err := a.findOldPods(ctx, p); err != nil {
		return res, err
	}
	if err := a.findWorkloads(ctx, p); err != nil {
		return res, err
	}
	if !a.Ahead {
		for _, w := range a.todo {
			res.Changes = append(res.Changes, engine.Change{Subject: w.String(), From: "older than the CA", To: "rolled"})
		}
	}
	for _, w := range a.rolled {
		res.Done = append(res.Done, engine.Change{Subject: w.String(), To: "rolled"})
	}
	res.Findings, err = a.judgeRemainingPods()
	return res, err
}

// judgeRemainingPods reports the old pods that this step does not replace. They are an error with Ahead,
// and with Require once everything else has been rolled.
func (a *rollPods) judgeRemainingPods() ([]engine.Finding, error) {
	var remaining []string
	namespaces := slices.Clone(a.Namespaces)
	for w, names := range a.pods {
		if slices.Contains(a.todo, w) {
			continue
		}
		namespaces = append(namespaces, w.namespace)
		for _, name := range names {
			remaining = append(remaining, w.namespace+"/"+name)
		}
	}
	if len(remaining) == 0 {
		return nil, nil
	}
	slices.Sort(remaining)
	pods := display.Names(remaining, node.MaxNamed)
	if len(a.Rotated) == 0 {
		return []engine.Finding{{
			What: display.Message("pods that were started before %s may lose the API when the old certificate of the CA ends: %s", a.since, pods),
			Cure: display.Message("restart them, or add their namespaces to roll_namespaces and run extend-ca again"),
		}}, nil
	}
	slices.Sort(namespaces)
	toRoll := strings.Join(slices.Compact(namespaces), ",")
	if a.Ahead {
		return nil, display.Errorf("these pods would not trust the new CA: %s; have their workloads rolled with --set 'roll_namespaces=[%s]', "+
			"name them in leave_out, or use --set stage=trust and replace them yourself", pods, toRoll)
	}
	finding := engine.Finding{
		What: display.Message("these pods are older than the cluster's present keys: %s", pods),
		Cure: display.Message("replace them, or name them in leave_out, "+
			"or have their workloads rolled with --set 'roll_namespaces=[%s]', and run this again", toRoll),
	}
	if a.Require && len(a.todo) == 0 {
		return nil, display.Errorf("%s; %s", finding.What, finding.Cure)
	}
	return []engine.Finding{finding}, nil
}

// Apply implements engine.Applier.
func (a *rollPods) Apply(ctx context.Context, h engine.Host) error {
	for _, w := range a.todo {
		engine.Waiting(ctx, w.String())
		if err := a.roll(ctx, h, w); err != nil {
			return display.Errorf("%s is not rolled: %w; fix its pods or their nodes, and run again", w, err)
		}
		a.rolled = append(a.rolled, w)
	}
	return nil
}

// roll replaces the old pods of a workload. A rollout ignores disruption budgets and replaces all pods, so
// the pods are evicted one by one if a budget covers them or if some are left out.
func (a *rollPods) roll(ctx context.Context, h engine.Host, w workload) error {
	ctx, cancel := context.WithTimeout(ctx, a.Wait.Std())
	defer cancel()
	hasBudget, err := budgeted(ctx, h, w.namespace, a.pods[w])
	if err != nil {
		return err
	}
	if !hasBudget && !slices.Contains(a.partly, w) {
		return a.restartRollout(ctx, h, w)
	}
	for _, name := range a.pods[w] {
		if err := replacePod(ctx, h, w, name); err != nil {
			return err
		}
	}
	return nil
}

// restartRollout rolls a workload by annotating its template, and waits for the end. The annotation has
// the time of the change and not the present one, so a resumed run starts no second rollout.
func (a *rollPods) restartRollout(ctx context.Context, h engine.Host, w workload) error {
	kubectl := func(args ...string) error {
		args = append(args, "--namespace="+w.namespace, "--", strings.ToLower(w.kind)+"/"+w.name)
		_, err := h.Exec(ctx, kubeapi.Admin(h).Command(args...))
		return err
	}
	patch := fmt.Sprintf(`{"spec":{"template":{"metadata":{"annotations":{%q:%q}}}}}`, publishedAt, a.since)
	if err := kubectl("patch", "--patch", patch); err != nil {
		return err
	}
	return kubectl("rollout", "status", "--request-timeout=0")
}
