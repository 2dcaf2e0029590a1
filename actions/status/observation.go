package status

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"certbook/actions/certs"
	"certbook/actions/certs/overview"
	"certbook/actions/status/internal/identity"
	"certbook/actions/status/internal/threshold"
	"certbook/engine"
	"certbook/engine/report"
	"certbook/schema/advice"
)

// observation says when and how deeply a host was read. What was found there is in [Cluster.Hosts].
type observation struct {
	At        time.Time       `json:"at"`
	OnlyFiles bool            `json:"only_files,omitempty"` // Nothing has looked at its processes.
	Master    identity.Master `json:"master,omitzero"`
	Threshold threshold.Site  `json:"threshold,omitzero"`
}

// visit is what one run or check has done. It is not stored.
type visit struct {
	started   time.Time
	origin    threshold.Origin
	isRenewal bool

	members []string // These hosts belong to the cluster, even if it has not seen them.
	partial bool     // It does not know which hosts belong to the cluster.

	worked   []string // It has worked on these hosts.
	changed  []string // It has changed something on these.
	renewed  []string // It has renewed certificates on these.
	outdated []string // It may have replaced certificates on these after it has last read them.
	unread   []string // It has left out these masters, and has not read them.
}

// Of returns what a run or a plan found. in says how it was started.
func Of(rep *engine.Report, in *engine.Invocation, now time.Time) Cluster {
	c := newCluster(in, now)
	c.add(rep, in)
	return c
}

func (c *Cluster) add(rep *engine.Report, in *engine.Invocation) {
	c.Outcome, c.Hosts = rep.Outcome, overview.New(rep, c.Checked).Hosts
	c.Postponed = report.NotNow(rep, rep.Postponed())
	c.visit = visit{started: rep.Run.Started, origin: originOfThreshold(in), isRenewal: in.Playbook == advice.Renew, partial: in.Limit != ""}
	if rep.Err != nil {
		c.Error, c.Waits = report.Failures(rep), rep.AttentionOnly
	}
	for i, h := range c.Hosts {
		if due := rep.Hosts[h.Host].Due; len(h.Unchecked) > 0 && h.Expiry != nil && !due.IsZero() { // those may be due first
			h.Expiry.NextDue = min(h.Expiry.NextDue, due.UTC().Format(time.RFC3339))
		}
		if c.onlyWaits() { // The host could be checked, and the cluster's error says for what it waits.
			c.Hosts[i].Error = ""
		}
		c.Hosts[i].Host = c.hostName(h.Host)
		c.visit.worked = append(c.visit.worked, c.hostName(h.Host))
		c.memory.Observations[c.hostName(h.Host)] = observe(rep, h.Host, in, c.Checked)
	}
	c.addLeftOut(rep.LeftOut)
	if !rep.Run.Plan {
		c.addChanges(rep, in)
	}
}

// observe returns the observation of a host by a run that has ended at some time.
func observe(rep *engine.Report, host string, in *engine.Invocation, ended time.Time) observation {
	seen, steps := observation{At: ended, OnlyFiles: true}, rep.Steps[host]
	for _, step := range steps {
		switch out := step.Outputs.(type) {
		case certs.Expiry:
			seen.Master = identity.MasterOf(&out)
		case certs.Proofs:
			seen.OnlyFiles = in.Playbook == advice.CheckOnly && slices.Contains(in.Set, "verify_served=false")
		}
	}
	hasFailed := !rep.Run.Plan && rep.Outcome != engine.OutcomeOK
	if n := len(steps); hasFailed && n > 0 && steps[n-1].Started.Before(rep.Run.Started) { // Only an earlier attempt was there.
		seen.At = steps[n-1].Started
	}
	return seen
}

func originOfThreshold(in *engine.Invocation) threshold.Origin {
	isSet := slices.ContainsFunc(in.Set, threshold.IsSetBy)
	switch isCheck := in.Playbook == advice.CheckOnly; {
	case isSet, isCheck && len(in.Overlays)+len(in.Vars) > 0:
		return threshold.Flag
	case isCheck:
		return threshold.Check
	case in.Playbook == advice.Renew, filepath.IsAbs(in.Playbook):
		return threshold.Renewal
	}
	return threshold.Other
}

func (c *Cluster) addChanges(rep *engine.Report, in *engine.Invocation) {
	c.Run = &Run{ID: rep.Run.ID, Playbook: strings.TrimSuffix(filepath.Base(in.Playbook), ".yaml"), Ended: c.Checked, Outcome: rep.Outcome, Postponed: len(c.Postponed) > 0}
	c.Warnings = report.WarningLines(rep)
	for _, old := range report.ReplacedIn(rep) {
		old.Host = c.hostName(old.Host)
		c.Replaced = append(c.Replaced, old)
	}
	for _, host := range rep.Order {
		name, hasCertificates := c.hostName(host), false
		for _, s := range rep.Steps[host] {
			hasCertificates = hasCertificates || s.Outdated
			if s.Status != engine.StatusChanged {
				continue
			}
			c.Run.Changed, c.visit.changed = true, union(c.visit.changed, name)
			for _, change := range s.Done {
				if change.After["not_after"] != "" {
					c.Run.Renewed++
					hasCertificates, c.visit.renewed = true, union(c.visit.renewed, name)
				}
			}
		}
		if rep.Hosts[host].Outdated {
			c.visit.outdated = append(c.visit.outdated, name)
			if hasCertificates && c.host(name).Expiry == nil {
				c.Unchecked = append(c.Unchecked, name)
			}
		}
	}
}

// addLeftOut adds the masters that a run has left out, if it has looked at certificates at all. leftOut may be nil.
func (c *Cluster) addLeftOut(leftOut *engine.Report) {
	checked := slices.IndexFunc(c.Hosts, func(h overview.HostCheck) bool { return h.Expiry != nil })
	if leftOut == nil || checked < 0 {
		return
	}
	othersMayHaveTimers := c.Hosts[checked].Expiry.Trust.Unattended // Then it is no problem that this one cannot read them.
	for _, h := range overview.New(leftOut, c.Checked).Hosts {
		if h.Expiry != nil {
			h.FilesOnly = true
			c.Hosts = append(c.Hosts, h)
		} else if !othersMayHaveTimers {
			c.visit.unread = append(c.visit.unread, h.Host)
		}
	}
}

// SetMembers names the hosts that still belong to the cluster. What is known of them is kept if a run has not seen them.
func (c *Cluster) SetMembers(hosts []string) {
	c.visit.members, c.visit.partial = nil, false
	for _, host := range hosts {
		c.visit.members = append(c.visit.members, c.hostName(host))
	}
}

// observationOf returns the observation of one of the hosts. Releases up to 0.8.0 have stored only its result.
func (c Cluster) observationOf(h overview.HostCheck) observation {
	seen, exists := c.memory.Observations[h.Host]
	if !exists {
		seen = observation{At: c.Checked, OnlyFiles: h.FilesOnly, Threshold: threshold.Site{Before: c.memory.RenewBefore}}
		if h.Expiry != nil && h.Expiry.Trust.Unattended {
			seen.Threshold = threshold.Site{Before: threshold.Of(h.Expiry), TimerAt: c.Checked}
		}
	}
	if !seen.Master.IsKnown() {
		seen.Master = identity.MasterOf(h.Expiry)
	}
	return seen
}

// hostName returns the name of a host for people elsewhere. Without an inventory, the only host is
// called localhost, as on every other machine.
func (c Cluster) hostName(host string) string {
	if c.Inventory == "" {
		return cmp.Or(c.Machine, host)
	}
	return host
}
