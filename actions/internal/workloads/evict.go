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

// budgeted reports whether a disruption budget covers one of some pods of a namespace.
func budgeted(ctx context.Context, p engine.Probe, namespace string, pods []string) (bool, error) {
	out, err := p.Query(ctx, kubeapi.Admin(p).Command("get", "poddisruptionbudgets", "--namespace="+namespace, "-o", "json"))
	if err != nil {
		return false, err
	}
	var budgets struct {
		Items []struct{ Spec struct{ Selector *selector } }
	}
	if err := json.Unmarshal(out.Stdout, &budgets); err != nil {
		return false, fmt.Errorf("the disruption budgets of %s: %w", namespace, err)
	}
	for _, b := range budgets.Items {
		if b.Spec.Selector == nil { // Such a budget covers no pod.
			continue
		}
		out, err := p.Query(ctx, kubeapi.Admin(p).Command("get", "pods", "--namespace="+namespace, "--selector="+b.Spec.Selector.String(), "-o", "name"))
		if err != nil {
			return false, err
		}
		covered := strings.Fields(string(out.Stdout))
		if slices.ContainsFunc(pods, func(pod string) bool { return slices.Contains(covered, "pod/"+pod) }) {
			return true, nil
		}
	}
	return false, nil
}

// evict has the API server remove a pod as soon as its disruption budget allows that.
func evict(ctx context.Context, h engine.Host, namespace, name string) error {
	body := fmt.Appendf(nil, `{"apiVersion":"policy/v1beta1","kind":"Eviction","metadata":{"name":%q}}`, name) // Every version accepts v1beta1 here.
	path := "/api/v1/namespaces/" + url.PathEscape(namespace) + "/pods/" + url.PathEscape(name) + "/eviction"
	return node.Poll(ctx, 2*time.Second, func(ctx context.Context) (bool, string, error) {
		_, err := kubeapi.Admin(h).Create(ctx, h, path, body)
		if err == nil || kubeapi.IsNotFound(err) {
			return true, "", nil
		}
		return false, namespace + "/" + name + ": " + err.Error(), nil
	})
}

// replacePod evicts a pod, and waits until its workload has as many ready pods as before.
func replacePod(ctx context.Context, h engine.Host, w workload, name string) error {
	before, err := countReady(ctx, h, w)
	if err != nil {
		return err
	}
	if err := evict(ctx, h, w.namespace, name); err != nil {
		return err
	}
	return node.Poll(ctx, time.Second, func(ctx context.Context) (bool, string, error) {
		ready, err := countReady(ctx, h, w)
		return err == nil && ready >= before, display.Message("the successor of the pod %s is not ready", name), err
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
