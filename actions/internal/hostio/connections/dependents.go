package connections

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"certbook/actions/internal/hostio/clusterview"
	record "certbook/actions/internal/hostio/issue"
	"certbook/actions/internal/hostio/kubeapi"
	"certbook/actions/internal/hostio/secrets"
	"certbook/actions/internal/model/trust"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
)

// Dependents is what is known of the certificates in a cluster that no renewal replaces: those of the admission
// webhooks, and the copies in Secrets.
type Dependents struct {
	Findings []engine.Finding
	Warnings []string
	Untried  []trust.Untried
}

// clusterDependents has the results of the work that one master does for all of its cluster.
type clusterDependents struct {
	webhookLists atomic.Pointer[[]response]

	trial    sync.Once
	webhooks Dependents

	search    sync.Once
	copies    []secrets.Copy
	searchErr error
}

func (t *Trials) dependentsOf(h host, view trust.View) *clusterDependents {
	stored, _ := t.dependents.LoadOrStore(clusterview.ClusterKey(h.layout, h.found, view), &clusterDependents{})
	return stored.(*clusterDependents)
}

// TryDependents tries the webhooks in a check, or on a master with replaced certificates. Only on such a master it
// searches the Secrets, so a check does without that for most of the year.
func (t *Trials) TryDependents(ctx context.Context, p engine.Probe, l kube.Layout, view trust.View, now time.Time, isCheck bool) Dependents {
	client, err := kubeapi.Local(p, l)
	if err != nil || !view.Answered() {
		return Dependents{}
	}
	h := host{probe: p, layout: l, found: kube.Inventory(l, nil), now: now, seconds: usualSeconds}
	shared := t.dependentsOf(h, view)
	h.webhookLists = &shared.webhookLists
	readReplaced := sync.OnceValue(func() record.Replaced { return record.ReadReplaced(ctx, p, h.found, now) })

	var webhooks, copies Dependents
	_ = node.Parallel( // An error is something that was not tried.
		func() error {
			if isCheck || len(readReplaced()) > 0 {
				shared.trial.Do(func() { shared.webhooks = h.tryWebhooks(ctx) })
				webhooks = shared.webhooks
			}
			return nil
		},
		func() error {
			if len(readReplaced()) > 0 {
				shared.search.Do(func() { shared.copies, shared.searchErr = secrets.Search(ctx, client, h.found) })
				copies = shared.judgeCopies(readReplaced(), now, isCheck)
			}
			return nil
		},
	)
	return Dependents{copies.Findings, slices.Concat(webhooks.Warnings, copies.Warnings), slices.Concat(webhooks.Untried, copies.Untried)}
}

// judgeCopies leaves out the clients of etcd in a renewal, because its preflight has reported them.
func (c *clusterDependents) judgeCopies(replaced record.Replaced, now time.Time, isCheck bool) (d Dependents) {
	copies := c.copies
	if !isCheck {
		copies = slices.DeleteFunc(slices.Clone(copies), secrets.Copy.IsOfEtcd)
	}
	d.Findings, d.Warnings = secrets.Judge(copies, replaced, now)
	if c.searchErr != nil {
		why := display.Message("not all Secrets were searched for copies of certificates: %v", trust.Clip(c.searchErr.Error()))
		d.Untried = []trust.Untried{{What: display.Message("some Secrets"), Why: why}}
	}
	return d
}
