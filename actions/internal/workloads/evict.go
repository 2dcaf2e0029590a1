package workloads

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"certbook/actions/internal/kubeapi"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
)

// selector is a label selector of the API.
type selector struct {
	MatchLabels      map[string]string
	MatchExpressions []struct {
		Key, Operator string
		Values        []string
	}
}

// String returns the selector as kubectl takes it.
func (s selector) String() string {
	var terms []string
	for _, key := range slices.Sorted(maps.Keys(s.MatchLabels)) {
		terms = append(terms, key+"="+s.MatchLabels[key])
	}
	for _, e := range s.MatchExpressions {
		switch e.Operator {
		case "Exists":
			terms = append(terms, e.Key)
		case "DoesNotExist":
			terms = append(terms, "!"+e.Key)
		default:
			terms = append(terms, fmt.Sprintf("%s %s (%s)", e.Key, strings.ToLower(e.Operator), strings.Join(e.Values, ",")))
		}
	}
	return strings.Join(terms, ",")
}

// budget is a disruption budget.
type budget struct {
	Metadata struct{ Name string }
	Spec     struct{ Selector *selector }
	Status   struct{ ExpectedPods, DesiredHealthy int }

	pods []string // It covers these, each as pod/NAME.
}

// budgetsByNamespace has the budgets that have been read so far.
type budgetsByNamespace map[string][]budget

// of returns the budgets of a namespace.
func (known budgetsByNamespace) of(ctx context.Context, p engine.Probe, namespace string) ([]budget, error) {
	if list, ok := known[namespace]; ok {
		return list, nil
	}
	out, err := p.Query(ctx, kubeapi.Admin(p).Command("get", "poddisruptionbudgets", "--namespace="+namespace, "-o", "json"))
	if err != nil {
		return nil, err
	}
	var budgets struct{ Items []budget }
	if err := json.Unmarshal(out.Stdout, &budgets); err != nil {
		return nil, fmt.Errorf("the disruption budgets of %s: %w", namespace, err)
	}
	for i, b := range budgets.Items {
		if b.Spec.Selector == nil { // Such a budget covers no pod.
			continue
		}
		selected := "--selector=" + b.Spec.Selector.String()
		out, err := p.Query(ctx, kubeapi.Admin(p).Command("get", "pods", "--namespace="+namespace, selected, "-o", "name"))
		if err != nil {
			return nil, err
		}
		budgets.Items[i].pods = strings.Fields(string(out.Stdout))
	}
	known[namespace] = budgets.Items
	return budgets.Items, nil
}

// forbidsEviction reports whether the budgets that cover a pod refuse its eviction even while all pods are healthy.
func forbidsEviction(w workload, covering []budget) (why engine.Finding, forbids bool) {
	if len(covering) == 0 {
		return engine.Finding{}, false
	}
	first := covering[0]
	if len(covering) > 1 { // The API server evicts no pod that has several budgets.
		return engine.Finding{
			What: display.Message("%s cannot be rolled, because the disruption budgets %s and %s cover the same pod",
				w.String(), first.Metadata.Name, covering[1].Metadata.Name),
			Cure: display.Message("remove one of them, or replace the pods yourself"),
		}, true
	}
	needsAllPods := first.Status.ExpectedPods > 0 && first.Status.DesiredHealthy >= first.Status.ExpectedPods
	return engine.Finding{
		What: display.Message("%s cannot be rolled, because the disruption budget %s allows no eviction", w.String(), first.Metadata.Name),
		Cure: display.Message("loosen it with 'kubectl -n %s edit pdb %s', or replace the pods yourself", w.namespace, first.Metadata.Name),
	}, needsAllPods
}

// replacePods evicts pods of a workload one by one. Each may take as long as patience.
func replacePods(ctx context.Context, h engine.Host, w workload, names []string, patience time.Duration) error {
	for i, name := range names {
		progress := display.Message("%s: %d of %d pods are replaced", w.String(), i, len(names))
		onePod, cancel := context.WithTimeout(ctx, patience)
		err := replacePod(onePod, h, w, name, progress)
		cancel()
		if err != nil {
			return err
		}
	}
	return nil
}

// replacePod evicts a pod, and waits until its workload has as many ready pods as before.
func replacePod(ctx context.Context, h engine.Host, w workload, name, progress string) error {
	before, err := countReady(ctx, h, w)
	if err != nil {
		return err
	}
	if err := evict(ctx, h, w.namespace, name, progress); err != nil {
		return err
	}
	return node.Poll(ctx, time.Second, func(ctx context.Context) (bool, string, error) {
		ready, err := countReady(ctx, h, w)
		missing := display.Message("the successor of the pod %s is not ready", name)
		return err == nil && ready >= before, display.Message("%s; %s", progress, missing), err
	})
}

// evict has the API server remove a pod as soon as its disruption budget allows that.
func evict(ctx context.Context, h engine.Host, namespace, name, progress string) error {
	body := fmt.Appendf(nil, `{"apiVersion":"policy/v1beta1","kind":"Eviction","metadata":{"name":%q}}`, name) // Every version accepts v1beta1 here.
	path := "/api/v1/namespaces/" + url.PathEscape(namespace) + "/pods/" + url.PathEscape(name) + "/eviction"
	return node.Poll(ctx, 2*time.Second, func(ctx context.Context) (bool, string, error) {
		_, err := kubeapi.Admin(h).Create(ctx, h, path, body)
		if err == nil || kubeapi.IsNotFound(err) {
			return true, "", nil
		}
		return false, display.Message("%s; %s", progress, name+": "+err.Error()), nil
	})
}

// countReady returns how many pods of a workload are ready and not terminating.
func countReady(ctx context.Context, p engine.Probe, w workload) (int, error) {
	// The time of a deletion directly follows the status, so that only a pod that stays has "True" there.
	const format = `jsonpath={range .items[*]}{.metadata.name} ` +
		`{.status.conditions[?(@.type=="Ready")].status}{.metadata.deletionTimestamp}{"\n"}{end}`
	out, err := p.Query(ctx, kubeapi.Admin(p).Command("get", "pods", "--namespace="+w.namespace, "-o", format))
	ready := 0
	for line := range strings.Lines(string(out.Stdout)) {
		name, status, _ := strings.Cut(strings.TrimSpace(line), " ")
		if strings.HasPrefix(name, w.name+"-") && status == "True" {
			ready++
		}
	}
	return ready, err
}
