package launch

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"certbook/actions/certs/overview"
	"certbook/schema/advice"
)

// defaultRequestDir is the default of the variable exchange. It is in the current directory, where a person finds it.
const defaultRequestDir = "certbook-requests"

// loadStep loads the run of a step. The requests that another host signs in the same run are kept in the run
// directory, unless the user has chosen a place for requests or has to have some signed.
func (r *repair) loadStep(ctx context.Context, run advice.Advice, o Options) (*Job, error) {
	job, err := r.site.loadAdvised(ctx, run, o)
	if err != nil || !run.Runs(advice.Kubelets, advice.Extend, advice.ExternalEtcd) || r.personHandlesRequests() {
		return job, err
	}
	plan, err := job.Compile()
	if err != nil {
		return nil, err
	}
	isChosen := func(host string) bool { return plan.Hosts[host].Vars["exchange"] != defaultRequestDir }
	if slices.ContainsFunc(plan.HostNames(), isChosen) {
		return job, nil
	}
	dir := filepath.Join(o.RunDir, "requests", o.Name)
	run.Set = advice.Join(append(run.Set.List(), "exchange="+strconv.Quote(dir))...)
	return r.site.loadAdvised(ctx, run, o)
}

// personHandlesRequests reports whether no master has the key of the cluster's CA, or the default directory is in use already.
func (r *repair) personHandlesRequests() bool {
	canSign := false
	for _, h := range overview.New(r.Check.Report, time.Now()).Hosts {
		if h.Expiry == nil {
			continue
		}
		for _, ca := range h.Expiry.Trust.Authorities {
			canSign = canSign || ca.Name == "ca" && ca.Private
		}
	}
	_, err := os.Stat(defaultRequestDir)
	return err == nil || !canSign
}
