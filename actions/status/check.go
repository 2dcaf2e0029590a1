package status

import (
	"errors"
	"slices"
	"strings"
	"time"

	"certbook/actions/certs"
	"certbook/actions/certs/overview"
	"certbook/actions/internal/model/codes"
	"certbook/actions/kube"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/schema"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// A check knows the hosts, and nothing of timers, locks or channels. So it replaces what the status says of the hosts,
// and leaves the rest. A check sends no notification, so it marks no problem as reported. The next run that has
// notification channels will report the problems that the check has found.

// SaveCheck adds the result of a check to the clusters that are known already, from this store or from runs. With
// create, it also adds an unknown cluster.
func (s Store) SaveCheck(check Cluster, runs history.Runs, create bool) error {
	check.Hosts = slices.Clone(check.Hosts)
	for i, h := range check.Hosts { // The logs know better which runs are unfinished.
		check.Hosts[i].Findings = slices.DeleteFunc(slices.Clone(h.Findings), func(f engine.Finding) bool { return f.Code == codes.RunUnfinished })
	}
	stored, _ := s.files() // 'certbook status' names the files that cannot be read.
	isStored := slices.ContainsFunc(stored, func(f file) bool { return f.key() == check.key() })
	if !isStored && (create || check.lastRun(runs) != nil) {
		stored = append(stored, file{Cluster: Cluster{Given: check.Given, Inventory: check.Inventory, Root: check.Root}})
	}
	var errs []error
	for _, f := range stored {
		found := check.about(f.Cluster)
		hasReadAllMasters := f.within(check) // Each master in the file is also among the hosts of the check.
		if check.hasInventoryOf(f.Cluster) || hasReadAllMasters {
			f.MarkedElsewhere = nil
		} else {
			found.Hosts = f.acceptFromElsewhere(found.Hosts)
		}
		last := f.lastRun(runs)
		runKnowsBetter := last != nil && last.Running || f.Checked.After(check.started)
		if len(found.Hosts) == 0 || runKnowsBetter {
			continue
		}
		if last != nil && f.hasMissed(last) {
			f.catchUp(last)
		}
		f.addCheck(found)
		errs = append(errs, s.write(f))
	}
	return errors.Join(errs...)
}

// lastRun returns the newest run on the cluster, or nil.
func (c Cluster) lastRun(runs history.Runs) *history.Run {
	for _, r := range slices.Backward(runs) {
		if in := r.Origin.Invocation; countsForStatus(in) && keyOf(in) == c.key() {
			return r
		}
	}
	return nil
}

// about returns what a check has found out about a known cluster, under the names that the status has for it. If the
// check has used another inventory, or none, a master is recognized by the name of its node and by its CAs.
func (c Cluster) about(known Cluster) Cluster {
	found := c
	found.Given, found.Inventory, found.Root = known.Given, known.Inventory, known.Root
	found.Hosts = slices.Clone(c.Hosts)
	if c.hasInventoryOf(known) {
		return found
	}
	found.Hosts, found.unread, found.partial = nil, nil, true
	found.Outcome, found.Error = engine.OutcomeOK, ""
	for _, h := range c.Hosts {
		i := slices.IndexFunc(known.Hosts, func(k overview.HostCheck) bool { return masterOf(k) == masterOf(h) })
		if i >= 0 && masterOf(h) != (master{}) {
			h.Host = known.Hosts[i].Host
			found.Hosts = append(found.Hosts, h)
		}
	}
	return found
}

func (c Cluster) hasInventoryOf(other Cluster) bool {
	return c.Inventory == other.Inventory && c.Root == other.Root
}

// acceptFromElsewhere returns the results that count of a check which has read only some of the masters, and has not
// used the cluster's inventory. Such a check may add problems. It may only clear a master that was healthy until such a
// check, so that a single host cannot hide what a look at the whole cluster has found.
func (f *file) acceptFromElsewhere(results []overview.HostCheck) (accepted []overview.HostCheck) {
	for _, h := range results {
		if hasProblem(h) {
			if !hasProblem(f.Hosts[f.indexOf(h.Host)]) {
				f.MarkedElsewhere = append(f.MarkedElsewhere, h.Host)
			}
			accepted = append(accepted, withoutHostFlags(h))
		} else if i := slices.Index(f.MarkedElsewhere, h.Host); i >= 0 {
			f.MarkedElsewhere = slices.Delete(f.MarkedElsewhere, i, i+1)
			accepted = append(accepted, h)
		}
	}
	return accepted
}

func hasProblem(h overview.HostCheck) bool {
	return h.Error != "" || overview.Overview{Hosts: []overview.HostCheck{h}}.Urgency() != certs.Fine
}

// withoutHostFlags returns a result whose commands have no flags, so that the status adds those of its own inventory.
// A run with the flags of the check would fix the problem, but would leave it in the status.
func withoutHostFlags(h overview.HostCheck) overview.HostCheck {
	bare := func(a advice.Advice) advice.Advice {
		a.Flags, a.Limit, a.Masters = "", "", ""
		return a
	}
	h.Findings = slices.Clone(h.Findings)
	for i, f := range h.Findings {
		f.Own = bare(f.Own)
		h.Findings[i] = f.With(bare(f.Advised()))
	}
	return h
}

// addCheck replaces what a file says about the hosts of a check.
func (f *file) addCheck(check Cluster) {
	old := f.Cluster
	if !old.ByCheck {
		f.RenewBefore = old.renewBefore()
	}
	for i, h := range check.Hosts {
		check.Hosts[i] = dueNoLater(h, f.RenewBefore, check.Checked)
	}
	check.ByCheck, check.Next = true, nil
	check.Locks, check.Faults, check.Postponed = old.Locks, old.Faults, old.Postponed
	if old.hasFailedToStart() {
		check.Faults = append(check.Faults, display.Message("the last run could not start: %s", display.Short(display.Line(old.Error), maxLine)))
	}
	check.with(old)
	f.Cluster, f.Phrases = check, check.phrases()
}

// hasFailedToStart reports whether the last result is that of a timer that has not got as far as a run. The reason may
// be one that no check sees, such as a mistake in its command line.
func (c Cluster) hasFailedToStart() bool {
	isErrorOfRun := c.Run != nil && c.Run.Outcome != engine.OutcomeOK && !c.Checked.After(c.Run.Ended)
	return c.Error != "" && !c.ByCheck && !c.Waits && !isErrorOfRun
}

// usualRenewBefore is the default of the variable renew_before.
const usualRenewBefore = 30 * 24 * time.Hour

// renewBefore returns how long before their end the site renews certificates, or 0 if no run has told that. A person
// may have set a long time only to force one renewal, so more than the default counts only for a timer.
func (c Cluster) renewBefore() time.Duration {
	for _, h := range c.Hosts {
		switch {
		case h.Expiry == nil:
		case h.Expiry.Trust.Unattended:
			return threshold(h.Expiry)
		default:
			return min(threshold(h.Expiry), usualRenewBefore)
		}
	}
	return 0
}

func threshold(e *certs.Expiry) time.Duration {
	before, _ := schema.ParseDuration(e.DueWithin) // It is 0 in the results of the first releases.
	return before.Std()
}

// dueNoLater returns the result of a check with a renewal that is due no later than the site has set. Otherwise
// 'certbook check --warn 1d' would make an overdue renewal disappear.
func dueNoLater(h overview.HostCheck, renewBefore time.Duration, now time.Time) overview.HostCheck {
	if h.Expiry == nil || threshold(h.Expiry) >= renewBefore {
		return h
	}
	corrected := *h.Expiry
	var overdue []string
	for _, c := range corrected.Certificates {
		end, err := time.Parse(time.RFC3339, c.NotAfter)
		if err != nil || !c.Renewable || c.State != string(kube.OK) {
			continue
		}
		due := end.Add(-renewBefore)
		corrected.NextDue = min(corrected.NextDue, due.Format(time.RFC3339))
		if due.Before(now) {
			overdue = append(overdue, c.Name)
		}
	}
	h.Expiry = &corrected
	if len(overdue) > 0 {
		what := display.Message("due to be renewed: %s", strings.Join(overdue, ", "))
		due := engine.Finding{Code: codes.CertificateDue, What: what, Renewal: true, OnlyDue: true}
		h.Findings = append(h.Findings, due.With(advice.Run(advice.Renew)))
	}
	return h
}
