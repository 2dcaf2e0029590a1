package engine

import "slices"

// A limit restricts what a run changes, and not what it knows: its guards also read the masters that it leaves out.
// Without those, a report would say of the whole cluster what is only true of some hosts.

// addLeftOut gives a report what is known of those of some hosts that it does not list. read returns that for one host.
func (rep *Report) addLeftOut(names []string, read func(name string) (*HostReport, []*StepReport)) {
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return rep.Hosts[name] != nil })
	if len(names) == 0 {
		return
	}
	rep.LeftOut = &Report{Order: names, Hosts: map[string]*HostReport{}, Steps: map[string][]*StepReport{}}
	for _, name := range names {
		rep.LeftOut.Hosts[name], rep.LeftOut.Steps[name] = read(name)
	}
}

// readLeftOut returns what the steps of a run have found on a host that it does not work on.
func (x *execution) readLeftOut(name string) (*HostReport, []*StepReport) {
	h := x.hosts[name]
	if h == nil {
		return &HostReport{}, nil
	}
	return &HostReport{Findings: h.openFindings(), Due: h.due}, h.reports
}

// readLeftOut is the same for an operation that is known from its logs.
func (r *Replay) readLeftOut(name string) (*HostReport, []*StepReport) {
	h := r.log.hosts[name]
	if h.dialErr != nil {
		return &HostReport{}, nil
	}
	return r.hostReport(name), h.stepReports()
}
