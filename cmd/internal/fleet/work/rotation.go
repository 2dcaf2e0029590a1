package work

import (
	"certbook/playbooks/launch"
	"certbook/schema/advice"
)

// nextStage returns the stage before which a run or a plan of a rotation has stopped, or "". The rollout of
// another playbook has none, even if it finds a rotation under way.
func nextStage(r *launch.Result) string {
	for _, host := range r.Report.Order {
		for _, finding := range r.Report.Hosts[host].Findings {
			fix := finding.Advised()
			continues := fix.Runs(advice.RotateCA, advice.RotateSAKey) && fix.Playbook == r.Origin.Invocation.Identity()
			if stage := fix.Variable("stage"); continues && (stage == "sign" || stage == "drop") {
				return stage
			}
		}
	}
	return ""
}
