package launch

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/engine"
	"certbook/schema/advice"
)

func TestCheckOfRepairAnswersWhatKubeconfigLeftUnproven(t *testing.T) {
	reportWith := func(findings ...engine.Finding) *engine.Report {
		return &engine.Report{Order: []string{"m1"}, Hosts: map[string]*engine.HostReport{"m1": {Findings: findings}}}
	}
	unproven := engine.Finding{What: "not proven that the API server accepts it"}.With(advice.Check())
	other := engine.Finding{What: "another context is left", Cure: "remove it"}
	update := TakenStep{advice.Step{Advice: advice.Advice{Verb: advice.VerbKubeconfig}}, &Result{Report: reportWith(unproven, other)}}

	check := reportWith()
	(&repair{Repaired: &Repaired{Steps: []TakenStep{update}}}).addFindingsOfRuns(check)
	require.Equal(t, []engine.Finding{other}, check.Hosts["m1"].Findings)
}

func TestLoadBalancerGetsTimeUnlessRunHasWaitedForIt(t *testing.T) {
	checkWith := func(code string, kind advice.Kind) *Result {
		fix := advice.Manual("look at it")
		hosts := map[string]*engine.HostReport{"m1": {}, "m2": {Findings: []engine.Finding{engine.Finding{Code: code}.With(fix)}}}
		return &Result{Report: &engine.Report{Order: []string{"m1", "m2"}, Hosts: hosts, Route: []advice.Step{{Kind: kind, Advice: fix}}}}
	}
	patience := func(check *Result, steps ...TakenStep) time.Duration {
		return (&repair{Repaired: &Repaired{Check: check, Steps: steps}}).patience()
	}
	balancer, swap := checkWith("balancer-down", advice.KindPerson), checkWith("swap", advice.KindPerson)
	require.Equal(t, startTime, patience(checkWith("process-down", advice.KindWait)))
	require.Equal(t, balancerTime, patience(balancer, TakenStep{Result: swap}))
	require.Zero(t, patience(balancer, TakenStep{Result: balancer}))
	require.Zero(t, patience(swap))
}
