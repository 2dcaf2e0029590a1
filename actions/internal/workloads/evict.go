package workloads

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"certbook/actions/kube"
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

// String returns it as kubectl takes it.
func (s selector) String() string {
	var terms []string
	for key, value := range s.MatchLabels {
		terms = append(terms, key+"="+value)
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
	out, err := p.Query(ctx, kubectl(p, "get", "poddisruptionbudgets", "--namespace="+namespace, "-o", "json"))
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
		if b.Spec.Selector == nil {
			continue
		}
		out, err := p.Query(ctx, kubectl(p, "get", "pods", "--namespace="+namespace, "--selector="+b.Spec.Selector.String(), "-o", "name"))
		covered := strings.Fields(string(out.Stdout))
		if err != nil || slices.ContainsFunc(pods, func(pod string) bool { return slices.Contains(covered, "pod/"+pod) }) {
			return true, err
		}
	}
	return false, nil
}

// evict has the API server remove a pod as soon as its budget allows that. A rollout would ignore the
// budget.
func evict(ctx context.Context, h engine.Host, namespace, pod string) error {
	body := fmt.Appendf(nil, `{"apiVersion":"policy/v1beta1","kind":"Eviction","metadata":{"name":%q}}`, pod) // which all versions take
	path := "/api/v1/namespaces/" + url.PathEscape(namespace) + "/pods/" + url.PathEscape(pod) + "/eviction"
	return node.Poll(ctx, 2*time.Second, func(ctx context.Context) (bool, string, error) {
		_, err := h.Exec(ctx, node.Kubectl(h, kube.ConfigDir+"/admin.conf", "", "create", path, body))
		if err == nil || strings.Contains(err.Error(), "(NotFound)") {
			return true, "", nil
		}
		return false, namespace + "/" + pod + ": " + err.Error(), nil
	})
}

// replace evicts a pod, and waits until its workload has as many ready pods as before.
func replace(ctx context.Context, h engine.Host, w workload, pod string) error {
	ready := func(ctx context.Context) (n int, err error) {
		out, err := h.Query(ctx, kubectl(h, "get", "pods", "--namespace="+w.namespace, "-o", `jsonpath={range .items[*]}{.metadata.name} `+
			`{.status.conditions[?(@.type=="Ready")].status}{.metadata.deletionTimestamp}{"\n"}{end}`))
		for line := range strings.Lines(string(out.Stdout)) {
			if f := strings.Fields(line); len(f) == 2 && strings.HasPrefix(f[0], w.name+"-") && f[1] == "True" {
				n++
			}
		}
		return n, err
	}
	before, err := ready(ctx)
	if err == nil {
		err = evict(ctx, h, w.namespace, pod)
	}
	if err != nil {
		return err
	}
	return node.Poll(ctx, time.Second, func(ctx context.Context) (bool, string, error) {
		n, err := ready(ctx)
		return err == nil && n >= before, display.Message("the successor of the pod %s is not ready", pod), err
	})
}
