package workloads

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"certbook/actions/internal/ca"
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

	pods   map[workload][]string // as Check found them
	since  string                // see publishedAt
	todo   []workload            // as Check found them
	partly []workload            // some of their pods are left out, so a rollout might never end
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

// oldPods returns the names of the pods that have the old CA, by their owner.
func (a *rollPods) oldPods(ctx context.Context, p engine.Probe) (map[workload][]string, error) {
	rows, err := list(ctx, p, "pods", ".metadata.namespace", ".metadata.name", ".metadata.ownerReferences[*].kind", ".metadata.ownerReferences[*].name",
		".metadata.labels.pod-template-hash", ".metadata.deletionTimestamp", ".status.containerStatuses[*].state.running.startedAt",
		`.spec.containers[*].volumeMounts[?(@.mountPath=="/var/run/secrets/kubernetes.io/serviceaccount")].name`, ".metadata.creationTimestamp", ".spec.nodeName")
	pods := map[workload][]string{}
	a.partly = nil
	for _, row := range rows {
		owner, name, hash, deleted, started, mounts := workload{row[0], row[2], row[3]}, row[1], row[4], row[5], strings.Fields(row[6]), row[7]
		if owner.kind == "ReplicaSet" && hash != "" {
			owner.kind, owner.name = "Deployment", strings.TrimSuffix(owner.name, "-"+hash)
		}
		if len(a.Rotated) > 0 && len(started) > 0 { // a new container may still find the old token
			started = []string{row[8]}
		}
		if slices.ContainsFunc(a.LeaveOut, func(pattern string) bool {
			matches, _ := path.Match(pattern, owner.namespace+"/"+name) // see Validate
			return matches || pattern == row[9]
		}) {
			a.partly = append(a.partly, owner)
		} else if deleted == "" && mounts != "" && len(started) > 0 && slices.Min(started) < a.since { // all are RFC 3339 in UTC
			pods[owner] = append(pods[owner], name)
		}
	}
	return pods, err
}

// rollable returns the workloads that may be rolled. Those that make the network come first.
func (a *rollPods) rollable(ctx context.Context, p engine.Probe) (found []workload, err error) {
	rows, err := list(ctx, p, "daemonsets,deployments,statefulsets", ".metadata.namespace", ".kind", ".metadata.name", ".spec.updateStrategy.type", ".spec.paused")
	for _, row := range rows {
		switch w := (workload{row[0], row[1], row[2]}); {
		case !slices.Contains(a.Namespaces, w.namespace), row[3] == "OnDelete", row[4] == "true", slices.Contains(a.rolled, w):
		case w.name == "kube-proxy":
			found = slices.Insert(found, 0, w)
		default:
			found = append(found, w)
		}
	}
	return found, err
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

// published returns since when new pods get the present CA or key, or "". In a plan that has yet to
// change them, that is now.
func (a *rollPods) published(ctx context.Context, p engine.Probe) (string, error) {
	if len(a.Rotated) == 0 {
		info, err := getConfigMap(ctx, p, "kube-public", "cluster-info")
		return info.Metadata.Annotations[publishedAt], err
	}
	if slices.Equal(a.Rotated, []string{pki.EtcdCA}) {
		return "", nil
	}
	layout, pairs, err := ca.Survey(ctx, p)
	if err != nil {
		return "", err
	}
	for _, name := range a.Rotated {
		if f, _ := layout.File(pairs[name].File); (f.Pending || a.Ahead) && name != pki.EtcdCA {
			now, err := p.Now(ctx)
			return now.UTC().Format(time.RFC3339), err
		}
	}
	m, err := getConfigMap(ctx, p, "kube-system", record)
	return m.Data[sinceOf(a.Rotated[0])], err
}

// Check implements engine.Action.
func (a *rollPods) Check(ctx context.Context, p engine.Probe) (res engine.Result, err error) {
	if noCluster(p) {
		return res, nil
	}
	if a.since, err = a.published(ctx, p); err != nil || a.since == "" {
		return res, err
	}
	if a.pods, err = a.oldPods(ctx, p); err != nil {
		return res, err
	}
	if a.todo, err = a.rollable(ctx, p); err != nil {
		return res, err
	}
	a.todo = slices.DeleteFunc(a.todo, func(w workload) bool { return len(a.pods[w]) == 0 })
	for _, w := range a.todo {
		if !a.Ahead {
			res.Changes = append(res.Changes, engine.Change{Subject: w.String(), From: "older than the CA", To: "rolled"})
		}
	}
	for _, w := range a.rolled {
		res.Done = append(res.Done, engine.Change{Subject: w.String(), To: "rolled"})
	}
	var left, namespaces []string
	for w, names := range a.pods {
		if slices.Contains(a.todo, w) {
			continue
		}
		namespaces = append(namespaces, w.namespace)
		for _, name := range names {
			left = append(left, w.namespace+"/"+name)
		}
	}
	slices.Sort(left)
	switch pods := display.Names(left, node.MaxNamed); {
	case len(left) == 0:
	case len(a.Rotated) == 0:
		res.Findings = []engine.Finding{{
			What: display.Message("pods that were started before %s may lose the API when the old certificate of the CA ends: %s", a.since, pods),
			Cure: display.Message("restart them, or add their namespaces to roll_namespaces and run extend-ca again"),
		}}
	default:
		all := strings.Join(slices.Compact(slices.Sorted(slices.Values(append(namespaces, a.Namespaces...)))), ",")
		f := engine.Finding{What: display.Message("these pods are older than the cluster's present keys: %s", pods),
			Cure: display.Message("replace them, or name them in leave_out, or have their workloads rolled with --set 'roll_namespaces=[%s]', and run this again", all)}
		if a.Ahead {
			return res, display.Errorf("these pods would not trust the new CA: %s; have their workloads rolled with --set 'roll_namespaces=[%s]', name them in leave_out, or use --set stage=trust and replace them yourself", pods, all)
		}
		if a.Require && len(a.todo) == 0 {
			return res, display.Errorf("%s; %s", f.What, f.Cure)
		}
		res.Findings = []engine.Finding{f}
	}
	return res, nil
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

// roll replaces the old pods of a workload. The same patch a second time changes nothing.
func (a *rollPods) roll(ctx context.Context, h engine.Host, w workload) error {
	ctx, cancel := context.WithTimeout(ctx, a.Wait.Std())
	defer cancel()
	run := func(args ...string) error {
		_, err := h.Exec(ctx, kubectl(h, append(args, "--namespace="+w.namespace, "--", strings.ToLower(w.kind)+"/"+w.name)...))
		return err
	}
	singly, err := budgeted(ctx, h, w.namespace, a.pods[w])
	if err != nil {
		return err
	}
	if !singly && !slices.Contains(a.partly, w) {
		if err := run("patch", "--patch", fmt.Sprintf(`{"spec":{"template":{"metadata":{"annotations":{%q:%q}}}}}`, publishedAt, a.since)); err != nil {
			return err
		}
		return run("rollout", "status", "--request-timeout=0")
	}
	for _, pod := range a.pods[w] {
		if err := replace(ctx, h, w, pod); err != nil {
			return err
		}
	}
	return nil
}
