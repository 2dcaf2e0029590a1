package report

import (
	"testing"
	"time"

	"certbook/engine"

	"github.com/stretchr/testify/assert"
)

func TestOverlayStepsInSummary(t *testing.T) {
	step := func(id string, status engine.Status) *engine.StepReport {
		return &engine.StepReport{ID: id, Status: status, Effect: engine.Waits, FromOverlay: true, Finally: id == "uncordon"}
	}
	drained := step("drain", engine.StatusChanged)
	for name, c := range map[string]struct {
		outcome engine.Outcome
		steps   []*engine.StepReport
		want    []Line
	}{
		"success": {engine.OutcomeOK, []*engine.StepReport{drained, step("uncordon", engine.StatusChanged)},
			[]Line{{"hooks", "drain on m1; uncordon on m1"}}},
		"cleaned up after a failure": {engine.OutcomeReverted, []*engine.StepReport{drained, step("uncordon", engine.StatusChanged)},
			[]Line{{"hooks", "drain on m1; uncordon on m1"}}},
		"the clean-up has failed": {engine.OutcomePartial, []*engine.StepReport{drained, step("uncordon", engine.StatusFailed)},
			[]Line{{"not undone", "drain on m1"}}},
		"a message has failed with on_error: warn": {engine.OutcomePartial, []*engine.StepReport{drained, step("uncordon", engine.StatusChanged),
			{ID: "tell", Status: engine.StatusFailed, Effect: engine.Waits, FromOverlay: true, Finally: true, Tolerated: true}},
			[]Line{{"hooks", "drain on m1; uncordon on m1"}}},
		"a harmless step has failed": {engine.OutcomeUnchanged, []*engine.StepReport{step("snapshot", engine.StatusFailed)}, nil},
		"rolled back after a harmless step": {engine.OutcomeReverted, []*engine.StepReport{step("snapshot", engine.StatusChanged)},
			[]Line{{"hooks", "snapshot on m1"}}},
		"stopped before the clean-up": {engine.OutcomeInterrupted, []*engine.StepReport{drained}, []Line{{"not undone", "drain on m1"}}},
		"rolled back":                 {engine.OutcomeReverted, []*engine.StepReport{step("drain", engine.StatusReverted)}, nil},
	} {
		rep := &engine.Report{
			Outcome: c.outcome, Order: []string{"m1"},
			Hosts: map[string]*engine.HostReport{"m1": {Outcome: c.outcome}},
			Steps: map[string][]*engine.StepReport{"m1": c.steps},
		}
		assert.Equal(t, c.want, overlayLines(rep, Style{}), name)
	}
}

// plannedChange returns the report of a plan in which each play makes a change on three masters.
func plannedChange(change engine.Change, plays ...engine.PlayReport) *engine.Report {
	rep := &engine.Report{Order: []string{"m1", "m2", "m3"}, Plays: plays, Hosts: map[string]*engine.HostReport{}, Steps: map[string][]*engine.StepReport{}}
	for _, host := range rep.Order {
		rep.Hosts[host] = &engine.HostReport{}
		for _, play := range plays {
			step := &engine.StepReport{ID: play.Name, Play: play.Name, Status: engine.StatusPlanned, Effect: engine.Changes, Verb: "remove", Object: "old backup"}
			step.Changes = []engine.Change{{Subject: "other", Cost: engine.Cost{Takes: time.Second}}}
			if play.Name != "other" {
				step.Changes = []engine.Change{change}
			}
			rep.Steps[host] = append(rep.Steps[host], step)
		}
	}
	return rep
}

func TestOutageFollowsThePlayThatCausesIt(t *testing.T) {
	restart := engine.Change{Subject: "kube-apiserver", Cost: engine.Cost{Stops: "API", Takes: 30 * time.Second}}
	oneByOne, allAtOnce := [][]string{{"m1"}, {"m2"}, {"m3"}}, [][]string{{"m1", "m2", "m3"}}
	play := func(name string, batches [][]string) engine.PlayReport {
		return engine.PlayReport{Name: name, Group: "masters", Batches: batches}
	}
	summary, _ := Planned(plannedChange(restart, play("other", allAtOnce), play("trust", oneByOne), play("sign", oneByOne)))
	assert.Contains(t, summary, "The API is down on one master at a time, for about 30 seconds.")
	summary, _ = Planned(plannedChange(restart, play("recover", allAtOnce)))
	assert.Contains(t, summary, "The API on m1, m2, m3 is down for about 30 seconds.")
}

func TestChangeNamesItsObject(t *testing.T) {
	prune := engine.PlayReport{Name: "prune", Batches: [][]string{{"m1", "m2", "m3"}}}
	summary, _ := Planned(plannedChange(engine.Change{Subject: "/var/backups/certbook/20261226T085009Z-532a6a/kubernetes/pki/front-proxy-ca.key.of-the-rotation", Object: "revoked key"}, prune))
	assert.NotContains(t, summary, "old backup")
	assert.Contains(t, summary, "revoked key")
}
