package status

import (
	"slices"
	"time"

	"certbook/actions/certs"
	"certbook/actions/certs/overview"
	"certbook/actions/internal/model/codes"
	"certbook/engine"
	"certbook/engine/report"
	"certbook/schema/display"
)

// A run sees only a part of a cluster. This file joins that part with what was known before, so that a problem leaves
// the status only when somebody has looked at it again.

// SetMembers names the hosts that still belong to the cluster. What is known of them is kept if a run has not seen them.
func (c *Cluster) SetMembers(hosts []string) {
	c.members, c.partial = nil, false
	for _, host := range hosts {
		c.members = append(c.members, c.hostName(host))
	}
}

// with completes c with what was known before: about hosts that were not checked this time.
func (c *Cluster) with(old Cluster) {
	if c.Run == nil {
		c.Run = old.Run
	}
	for _, known := range old.Hosts {
		c.addKnown(known, old.Checked)
	}
	for _, host := range c.unread {
		if c.indexOf(host) < 0 {
			c.Hosts = append(c.Hosts, overview.HostCheck{Host: host, Error: display.Message("no run has read its certificates")})
		}
	}
	isKnown := func(r report.Replaced) bool { return slices.Contains(c.Replaced, r) } // A resume has it again.
	c.Replaced = slices.Concat(slices.DeleteFunc(slices.Clone(old.Replaced), isKnown), c.Replaced)
	c.Replaced = c.replacedAt(c.Checked)
	c.NextDue, c.Unchecked = time.Time{}, nil
	for i, h := range c.Hosts {
		c.Hosts[i].Unchecked = slices.DeleteFunc(slices.Clone(h.Unchecked), c.hasRecordOf)
		if h.Expiry == nil {
			if slices.Contains(c.changed, h.Host) && slices.Contains(c.holders, h.Host) || slices.Contains(old.Unchecked, h.Host) {
				c.Unchecked = append(c.Unchecked, h.Host)
			}
			continue
		}
		if due, err := time.Parse(time.RFC3339, h.Expiry.NextDue); err == nil && (c.NextDue.IsZero() || due.Before(c.NextDue)) {
			c.NextDue = due
		}
	}
}

// replacedAt returns the replaced certificates that have not expired by some time, and that no rollback has brought back.
func (c Cluster) replacedAt(now time.Time) []report.Replaced {
	return slices.DeleteFunc(slices.Clone(c.Replaced), func(old report.Replaced) bool {
		isOld := func(present certs.Certificate) bool { return "X509SHA256="+present.SHA256 == old.CredentialID }
		hasItAgain := func(h overview.HostCheck) bool {
			return h.Host == old.Host && h.Expiry != nil && slices.ContainsFunc(h.Expiry.Certificates, isOld)
		}
		return old.NotAfter.Before(now) || slices.ContainsFunc(c.Hosts, hasItAgain)
	})
}

func (c Cluster) indexOf(host string) int {
	return slices.IndexFunc(c.Hosts, func(h overview.HostCheck) bool { return h.Host == host })
}

// hasRecordOf reports whether the certificates of a master are known. It may be named by its node. An earlier record
// does not count for a master that this run or check has left out and not read.
func (c Cluster) hasRecordOf(master string) bool {
	return slices.ContainsFunc(c.Hosts, func(h overview.HostCheck) bool {
		return h.Expiry != nil && (h.Host == master || h.Expiry.Node == master) && !slices.Contains(c.unread, h.Host)
	})
}

// addKnown adds what was known of a host at some time, as far as the run has found out nothing better.
func (c *Cluster) addKnown(known overview.HostCheck, knownAt time.Time) {
	if known.Expiry != nil {
		c.holders = append(c.holders, known.Host)
	}
	i := c.indexOf(known.Host)
	if i < 0 {
		c.addUnseen(known)
		return
	}
	seen := &c.Hosts[i]
	workedAt, isOfEarlierAttempt := c.earlier[known.Host]
	mayBeRolledBack := isOfEarlierAttempt && c.Outcome != engine.OutcomeOK && knownAt.After(workedAt)
	isUnreadAndUnchanged := seen.Expiry == nil && known.Expiry != nil && !slices.Contains(c.changed, known.Host)
	hasOnlyReadFiles := slices.Contains(c.surveyed, known.Host) && len(seen.Uses) == 0
	switch {
	case mayBeRolledBack, isUnreadAndUnchanged:
		known.Error, known.Unreachable = seen.Error, seen.Unreachable
		known.Findings = withOlder(seen.Findings, known.Findings) // Otherwise nobody would hear of the new ones.
		*seen = known
	case hasOnlyReadFiles && len(known.Uses) > 0 && haveSameCertificates(seen.Expiry, known.Expiry):
		used := seen.Expiry.WithUses(known.Uses)
		seen.Expiry, seen.Uses, seen.Cluster = &used, known.Uses, known.Cluster
		namesDamagedFiles := slices.ContainsFunc(seen.Findings, isAboutDamagedFile)
		isJudgedAgain := func(f engine.Finding) bool { return f.OnlyDue || namesDamagedFiles && isAboutDamagedFile(f) }
		seen.Findings = withOlder(seen.Findings, slices.DeleteFunc(slices.Clone(known.Findings), isJudgedAgain))
	}
}

// isAboutDamagedFile reports whether a finding is about an expired, missing or damaged certificate that a renewal replaces.
func isAboutDamagedFile(f engine.Finding) bool {
	return f.Renewal && slices.Contains([]string{codes.CertificateExpired, codes.CertificateBroken, codes.CertificateUnreadable}, f.Code)
}

// addUnseen keeps the record of a host that the run does not list, if that still belongs to the cluster.
func (c *Cluster) addUnseen(known overview.HostCheck) {
	isWorkerThatIsDown := slices.ContainsFunc(c.Hosts, func(h overview.HostCheck) bool { return h.UncheckedWorkers[known.Host] != "" })
	if isWorkerThatIsDown { // It is only named, as in a check.
		known.Error = ""
	}
	isMember := c.partial || slices.Contains(c.members, known.Host)
	if isMember && (known.Expiry != nil || !isWorkerThatIsDown) {
		c.Hosts = append(c.Hosts, known)
	}
}

// withOlder returns the findings of a run, and then the older ones of those kinds that the run has not reported.
func withOlder(findings, older []engine.Finding) []engine.Finding {
	isReportedAgain := func(old engine.Finding) bool {
		return slices.ContainsFunc(findings, func(f engine.Finding) bool { return kindOf(f) == kindOf(old) })
	}
	return slices.Concat(findings, slices.DeleteFunc(slices.Clone(older), isReportedAgain))
}

// haveSameCertificates reports whether no certificate was replaced between two checks, which may be nil.
func haveSameCertificates(a, b *certs.Expiry) bool {
	isReplaced := func(old certs.Certificate) bool {
		return slices.ContainsFunc(a.Certificates, func(now certs.Certificate) bool { return now.Name == old.Name && now.SHA256 != old.SHA256 })
	}
	return a != nil && b != nil && !slices.ContainsFunc(b.Certificates, isReplaced)
}
