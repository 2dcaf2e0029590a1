package nextstep

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"certbook/actions/certs"
	"certbook/engine"
	"certbook/schema/advice"
)

func TestWhichFailuresAreFollowedByACheck(t *testing.T) {
	reading := func(cas string) *engine.Report {
		rep := ended(engine.OutcomeUnchanged, &engine.StepReport{Outputs: certs.Expiry{CAs: cas}})
		rep.Order = []string{"m2"}
		return rep
	}
	unreachable := reading("ours")
	unreachable.Hosts["m2"].Unreachable = true
	for name, c := range map[string]struct {
		failure Failure
		want    bool
	}{
		"a renewal":                 {Failure{Playbook: "renew", Report: reading("ours")}, true},
		"a check":                   {Failure{Playbook: "check", Report: reading("ours")}, false},
		"an unrelated playbook":     {Failure{Playbook: "ours", Report: reading("ours")}, false},
		"no host can be reached":    {Failure{Playbook: "renew", Report: unreachable}, false},
		"a master waits for its CA": {Failure{Playbook: "renew", Report: reading("ours"), Waits: true}, false},
		"a worker seems to wait":    {Failure{Playbook: "renew", Report: reading(""), Waits: true}, true},
	} {
		assert.Equal(t, c.want, c.failure.NeedsCheck(), name)
	}
}

func TestWhichAdviceRepeatsTheRunOfACopy(t *testing.T) {
	in := &engine.Invocation{Playbook: "/srv/ours.yaml", BasedOn: "renew", Set: []string{"force=true"}}
	a, rep := Adviser{Origin: engine.Origin{Invocation: in}}, ended(engine.OutcomeUnchanged)
	assert.True(t, a.repeats(advice.Run("renew", "force=true", "restart_anyway=true"), rep))
	assert.True(t, a.repeats(advice.Resume(rep.Run.ID), rep))
	assert.False(t, a.repeats(advice.Resume("other"), rep))
	assert.False(t, a.repeats(advice.Run("renew", "names=[apiserver]"), rep))
	assert.False(t, a.repeats(advice.Run("recover"), rep))

	narrower := advice.Run("renew")
	narrower.Limit = "!m2"
	assert.False(t, a.repeats(narrower, rep))
	rep.Hosts["m2"].Unreachable = true
	assert.True(t, a.repeats(narrower, rep))
}

func TestProblemOfARunIsReportedWhereverTheCheckFindsIt(t *testing.T) {
	problem, other := engine.Finding{What: "a file is damaged"}, engine.Finding{What: "a clock is wrong"}
	run, check := changed(), changed()
	run.Hosts["m1"].Findings = []engine.Finding{problem}
	check.Hosts["m1"].Findings, check.Hosts["m2"].Findings = []engine.Finding{problem}, []engine.Finding{other, problem}
	Adviser{}.ShareCheck(Ending{Report: run, Check: check})
	assert.Equal(t, []engine.Finding{problem}, run.Hosts["m1"].Findings)
	assert.Equal(t, []engine.Finding{problem}, run.Hosts["m2"].Findings)
}

func TestProblemThatARunWouldFixIsGoneIfTheCheckDoesNotSeeIt(t *testing.T) {
	kept := []engine.Finding{{What: "a hook has failed"}, {What: "a worker is due", Advice: advice.Run(advice.Kubelets)}}
	run := ended(engine.OutcomeReverted)
	run.Hosts["m1"].Findings = append([]engine.Finding{{What: "a master is due", Advice: advice.Run(advice.Renew)}}, kept...)
	newSite(t).adviser("renew").ShareCheck(Ending{Report: run, Check: ended(engine.OutcomeOK), NeedsAdvice: true})
	assert.Equal(t, kept, run.Hosts["m1"].Findings)
}
