package launch

import (
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/engine"
)

func TestTimerOnlyStartsARunForWorkThatMayBeDone(t *testing.T) {
	const freeze = "{id: freeze, action: postpone, with: {reason: frozen}}"
	const nothing = "{id: fine, action: assert, with: {that: true}}"
	for name, c := range map[string]struct {
		steps  []string
		want   Outcome
		logs   int
		notice string
	}{
		"work":                         {steps: []string{firstChange}, want: Changed, logs: 1},
		"no work":                      {steps: []string{nothing}, want: NotDue},
		"work behind a closed gate":    {steps: []string{freeze, firstChange}, want: Postponed, notice: "not now: "},
		"no work behind a closed gate": {steps: []string{freeze, nothing}, want: NotDue},
		"a failure of the dry run":     {steps: []string{lookAtHost, firstChange}, want: Failed},
	} {
		var notices strings.Builder
		o := newOutage(t, c.steps...)
		o.opt.Notices = &notices
		r, err := o.job().Unattended(t.Context(), 0, Control{})
		require.NoError(t, err, name)
		assert.Equal(t, c.want, r.Outcome, name)
		assert.Len(t, New(o.opt).allRuns(), c.logs, name)
		assert.Contains(t, notices.String(), c.notice, name)
	}
}

func TestTimerLeavesNoLogWhileAnotherRunWorks(t *testing.T) {
	o := newOutage(t, firstChange)
	var timer *Result
	_, err := o.job().Run(t.Context(), Control{Events: func(e engine.Event) {
		if e.Kind == engine.PlayStarted {
			timer, _ = o.job().Unattended(t.Context(), 0, Control{})
		}
	}})
	require.NoError(t, err)
	require.NotNil(t, timer)
	assert.Equal(t, Busy, timer.Outcome)
	assert.Len(t, New(o.opt).allRuns(), 1)
}

func TestOnlyWorkersMayFailInATimersDryRun(t *testing.T) {
	for name, c := range map[string]struct {
		playbook, failed string
		outcome          Outcome
		status           engine.Status
		want             bool
	}{
		"a worker is off":      {"kubelets", "lb1", Offline, engine.StatusPlanned, true},
		"a worker fails":       {"kubelets", "lb1", Failed, engine.StatusPlanned, true},
		"a master fails too":   {"kubelets", "lb1 m1", Failed, engine.StatusPlanned, false},
		"no host has an error": {"kubelets", "", Failed, engine.StatusPlanned, false},
		"nothing is due":       {"kubelets", "lb1", Failed, engine.StatusOK, false},
		"it was interrupted":   {"kubelets", "lb1", Interrupted, engine.StatusPlanned, false},
		"it changes no worker": {"renew", "lb1", Failed, engine.StatusPlanned, false},
	} {
		rep := &engine.Report{
			Order: []string{"m1", "lb1"},
			Hosts: map[string]*engine.HostReport{"m1": {}, "lb1": {}},
			Steps: map[string][]*engine.StepReport{"m1": {{Status: c.status}}},
		}
		for host := range strings.FieldsSeq(c.failed) {
			rep.Hosts[host].Err = errors.New("it is off")
		}
		job := loadOffline(t, siteFiles(t, ""), c.playbook)
		assert.Equal(t, c.want, job.onlyWorkersFail(&Result{Outcome: c.outcome, Report: rep}), name)
	}
}

func TestOnlyTheDryRunOfARenewalCanEndARollout(t *testing.T) {
	o := siteFiles(t, "")
	assert.False(t, loadOffline(t, o, "renew").endsRollout(&Result{Outcome: NotDue}))
	o.Fleet = "all"
	assert.False(t, loadOffline(t, o, "prune").endsRollout(&Result{Outcome: NotDue}))
	renewal := loadOffline(t, o, "renew")
	for outcome, want := range map[Outcome]bool{NotDue: true, Postponed: true, Due: false, Failed: false} {
		assert.Equal(t, want, renewal.endsRollout(&Result{Outcome: outcome}), outcome)
	}
}
