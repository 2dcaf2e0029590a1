package main

import (
	"cmp"
	"slices"
	"time"

	"certbook/cmd/internal/fleet"
	"certbook/cmd/internal/fleet/view"
	"certbook/engine/report"
	"certbook/schema/display"
)

// document returns a status in the form of 'certbook fleet status'. It has no paths, which only sites know.
func (s session) document(now state, phase fleet.Phase) *view.FleetDocument {
	r := view.Summary(now.Rollout, phase, now.Wake, s.command("start", now.startFlags()...))
	doc := &view.FleetDocument{APIVersion: report.APIVersion, Fleet: s.name, Command: view.Status, Time: time.Now().UTC(), Rollout: r}
	doc.Waves = view.Waves(now.Waves)
	for _, m := range now.Members {
		if !m.Outside || !m.Settled() {
			doc.Clusters = append(doc.Clusters, now.row(m))
		}
	}
	doc.Lacks = now.warnings()
	doc.ShowOutlook(now.Outlook(doc.Time))
	if r.Approve != "" {
		doc.ApproveCommand = s.command("approve", r.Approve, "--plans", now.PlansID(r.Approve))
	}
	return doc
}

func (s state) row(m fleet.Member) view.FleetCluster {
	site := cmp.Or(m.Site, fleet.DefaultSite)
	c := view.FleetCluster{Name: m.Name, Wave: s.Waves[m.Wave].Name, Labels: map[string]string{"site": site}, State: view.StateOf(s.Rollout, m),
		Attention: m.Attention, Urgent: m.Urgent, LastDays: m.LastDays, Expires: m.Expires, Run: m.Run,
		Canary: m.Changed && (m.StandIn || m.Outcome == fleet.Healthy)}
	explain := func(reason, next string) { c.Reason, c.Next = reason, []string{next} }
	failedItsRecheck := m.Health == fleet.Unhealthy || m.Health == fleet.Offline
	if m.Attention || failedItsRecheck || !slices.Contains([]fleet.Outcome{"", fleet.NotDue, fleet.Due, fleet.Changed, fleet.Healthy}, m.Outcome) {
		explain(display.Message("the reason stays at site %s", site), display.Message("read the output of its worker"))
	}
	switch {
	case slices.Contains(s.Silent, m.Name):
		explain(display.Message("the worker of site %s fell silent during the run, which counts as failed until it has a result", site), startWorker(site))
	case m.Outcome == fleet.Lost && s.Sites[site] == noWorker:
		explain(display.Message("the worker of site %s has not come back to this run", site), startWorker(site))
	case m.Outcome == fleet.Absent:
		explain(s.Sites[site].explain(site))
	case m.LeftOut:
		explain(view.LeftOutReason(), display.Message("list that cluster in the first wave of the fleet"))
	case m.Outcome == fleet.Attention && !m.Failed:
		explain(display.Message("its change was dismissed, so this rollout goes on without it"), display.Message("read the output of its worker"))
	}
	if c.State == view.Unapproved {
		c.Reason = s.planOf(m.Name)
	}
	return c
}

func startWorker(site string) string {
	return display.Message("start 'certbook-fleet worker' there, with --site %s", site)
}

func (r refusal) explain(site string) (reason, next string) {
	switch r {
	case noWorker, "":
		return display.Message("no worker of site %s has answered", site), startWorker(site)
	case otherDocument:
		return display.Message("site %s has another version of the document", site), display.Message("give it that of the rollout, or cancel and start again")
	case notAllowed:
		return display.Message("site %s does not allow this playbook", site), display.Message("name it in --playbook of its worker")
	case badVariable:
		return display.Message("site %s does not allow a variable of --set", site), display.Message("name it in --allow-set of its worker")
	case badDocument:
		return display.Message("the document or an inventory has an error at site %s", site), display.Message("read the output of its worker")
	default:
		return display.Message("the worker of site %s cannot begin its tasks", site), display.Message("read the output of its worker")
	}
}
