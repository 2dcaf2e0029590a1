package procedure

import (
	"slices"
	"strings"
	"time"
)

// This file lets the hosts decide whether a renewal is still pending. It does not matter who has renewed them.

// Host is what a check or a run has read on a host that needs no repair.
type Host struct {
	Read         time.Time
	Certificates []Certificate // A renewal replaces these.
}

// Certificate has the dates of a certificate.
type Certificate struct {
	Name                string
	NotBefore, NotAfter time.Time
	BeginsWithCA        bool // kubeadm up to 1.30 gives each certificate the NotBefore of its CA.
}

// issued returns when the certificate was signed. Its validity is a number of whole hours, and the rest is backdating.
func (c Certificate) issued() time.Time {
	if c.BeginsWithCA {
		return c.NotAfter.Add(-usualValidity)
	}
	return c.NotBefore.Add(c.NotAfter.Sub(c.NotBefore) % time.Hour)
}

// Settled returns the record without the renewals that the hosts show to be done. If nothing is due on the whole
// cluster, the last renewal is finished too.
func (r Record) Settled(hosts map[string]Host, isNothingDue bool) Record {
	r = r.Dismissing(func(w Work) bool {
		onlyRenews := renews(w.Playbook) && len(without(w.Asks, "force=true")) == 0
		return onlyRenews && !slices.ContainsFunc(w.Hosts, func(name string) bool { return w.isLeftOn(hosts[name]) })
	})
	r.Procedures = mapped(r.Procedures, func(p Procedure) Procedure {
		if isNothingDue && renews(p.Playbook) { // Pending work has a copy of its own ticket.
			p.IsFinished, p.Waits = true, false
		}
		return p
	})
	return r
}

// isLeftOn reports whether a renewal may still have something to do on a host.
func (w Work) isLeftOn(h Host) bool {
	stamp, _, _ := strings.Cut(w.Run, "-")
	requested, _ := time.Parse("20060102T150405Z", stamp) // Each ID begins with its time.
	isLeft := func(c Certificate) bool {
		isChosen := len(w.Names) == 0 || slices.Contains(w.Names, c.Name)
		isNewer := c.issued().After(requested) && c.issued().Before(h.Read.Add(time.Hour))
		hasOtherValidity := w.Validity != 0 && c.NotAfter.Sub(c.issued()) != w.Validity
		isWanted := len(w.Asks) > 0 || hasOtherValidity || c.NotAfter.Before(h.Read.Add(w.Before))
		return isChosen && isWanted && !isNewer
	}
	return h.Read.Before(requested) || slices.ContainsFunc(h.Certificates, isLeft)
}
