package launch

import (
	"certbook/actions/certs/overview"
	"certbook/actions/status"
)

// ReportStopped adds to the result of a check the operation that this machine has left unfinished on the cluster,
// if there is one. Other commands then have to wait for it, as they do in the status.
//
// Deprecated: Use [Job.Diagnose].
func (j *Job) ReportStopped(r *Result) {
	runs, _ := j.cluster.runs().Runs() // 'certbook status' names logs that cannot be read
	overview.Diagnose(r.Report, status.Circumstances(runs, j.isOfCluster, j.Scope()))
}
