package ca

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
)

// rollPods replaces pods that have read the CA before it was extended.
type rollPods struct {
	Namespaces []string        `yaml:"namespaces" default:"[kube-system]" doc:"where workloads are rolled; pods elsewhere are reported"`
	Wait       schema.Duration `yaml:"wait" default:"10m" doc:"how long each workload may take"`

	since  string     // see publishedAt
	todo   []workload // as Check found them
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
that are paused or have the strategy OnDelete.`,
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

// list returns some fields of all objects of some kinds. The rest of them stays on the host.
func list(ctx context.Context, p engine.Probe, kinds string, fields ...string) (rows [][]string, err error) {
	get := kubectl(p, "get", kinds, "--all-namespaces", "-o", `jsonpath={range .items[*]}{`+strings.Join(fields, `}{"\t"}{`)+`}{"\n"}{end}`)
	get.Purpose = "list " + kinds
	out, err := p.Query(ctx, get)
	for line := range strings.Lines(string(out.Stdout)) {
		if row := strings.Split(strings.TrimSuffix(line, "\n"), "\t"); len(row) == len(fields) {
			rows = append(rows, row)
		}
	}
	return rows, err
}

// oldPods returns the names of the pods that have the old CA, by their owner.
func (a *rollPods) oldPods(ctx context.Context, p engine.Probe) (map[workload][]string, error) {
	rows, err := list(ctx, p, "pods", ".metadata.namespace", ".metadata.name", ".metadata.ownerReferences[*].kind", ".metadata.ownerReferences[*].name",
		".metadata.labels.pod-template-hash", ".metadata.deletionTimestamp", ".status.containerStatuses[*].state.running.startedAt",
		`.spec.containers[*].volumeMounts[?(@.mountPath=="/var/run/secrets/kubernetes.io/serviceaccount")].name`)
	pods := map[workload][]string{}
	for _, row := range rows {
		owner, name, hash, deleted, started, mounts := workload{row[0], row[2], row[3]}, row[1], row[4], row[5], strings.Fields(row[6]), row[7]
		if deleted != "" || mounts == "" || len(started) == 0 || slices.Min(started) >= a.since { // all are RFC 3339 in UTC
			continue
		}
		if owner.kind == "ReplicaSet" && hash != "" {
			owner.kind, owner.name = "Deployment", strings.TrimSuffix(owner.name, "-"+hash)
		}
		pods[owner] = append(pods[owner], owner.namespace+"/"+name)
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

// Check implements engine.Action.
func (a *rollPods) Check(ctx context.Context, p engine.Probe) (res engine.Result, err error) {
	if noCluster(p) {
		return res, nil
	}
	info, err := getConfigMap(ctx, p, "kube-public", "cluster-info")
	if a.since = info.Metadata.Annotations[publishedAt]; err != nil || a.since == "" {
		return res, err
	}
	pods, err := a.oldPods(ctx, p)
	if err != nil {
		return res, err
	}
	if a.todo, err = a.rollable(ctx, p); err != nil {
		return res, err
	}
	a.todo = slices.DeleteFunc(a.todo, func(w workload) bool { return len(pods[w]) == 0 })
	for _, w := range a.todo {
		res.Changes = append(res.Changes, engine.Change{Subject: w.String(), From: "older than the CA", To: "rolled"})
		delete(pods, w)
	}
	for _, w := range a.rolled {
		res.Done = append(res.Done, engine.Change{Subject: w.String(), To: "rolled"})
	}
	var left []string
	for _, names := range pods {
		left = append(left, names...)
	}
	if slices.Sort(left); len(left) > 0 {
		res.Findings = []engine.Finding{{
			What: display.Message("pods that were started before %s may lose the API when the old certificate of the CA ends: %s", a.since, display.Names(left, node.MaxNamed)),
			Cure: display.Message("restart them, or add their namespaces to roll_namespaces and run extend-ca again"),
		}}
	}
	return res, nil
}

// Apply implements engine.Applier. The same patch a second time changes nothing.
func (a *rollPods) Apply(ctx context.Context, h engine.Host) error {
	patch := fmt.Sprintf(`{"spec":{"template":{"metadata":{"annotations":{%q:%q}}}}}`, publishedAt, a.since)
	for _, w := range a.todo {
		object := []string{"--namespace=" + w.namespace, "--", strings.ToLower(w.kind) + "/" + w.name}
		engine.Waiting(ctx, w.String())
		for _, args := range [][]string{{"patch", "--patch", patch}, {"rollout", "status", "--request-timeout=0", "--timeout=" + a.Wait.Std().String()}} {
			if _, err := h.Exec(ctx, kubectl(h, append(args, object...)...)); err != nil {
				return display.Errorf("%s is not rolled: %w; fix its pods or their nodes, and run again", w, err)
			}
		}
		a.rolled = append(a.rolled, w)
	}
	return nil
}
