package work

import (
	"regexp"

	"certbook/playbooks/launch"
)

// stageAdvice matches the advice with which a finding names the next stage of a rotation. Its groups are
// the playbook and the stage.
var stageAdvice = regexp.MustCompile(`certbook run (rotate-ca|rotate-sa-key) --set stage=(sign|drop)\b`)

// nextStage returns the stage before which a run or a plan of a rotation has stopped, or "". The rollout of
// another playbook has none, even if it finds a rotation under way.
func nextStage(r *launch.Result) string {
	for _, host := range r.Report.Order {
		for _, finding := range r.Report.Hosts[host].Findings {
			if parts := stageAdvice.FindStringSubmatch(finding.Cure); parts != nil && parts[1] == r.Origin.Playbook {
				return parts[2]
			}
		}
	}
	return ""
}
