package launch

import (
	"testing"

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
