package launch

// ReportStopped adds to the result of a check the operation that this machine has left unfinished on the cluster,
// if there is one. Other commands then have to wait for it, as they do in the status.
//
// Deprecated: Use [Job.Diagnose].
func (j *Job) ReportStopped(r *Result) {
	j.adviser().Diagnose(r.Report, j.cluster.allRuns())
}
