package certs

import (
	"context"

	"certbook/actions/internal/model/pki"
	"certbook/engine"
	"certbook/schema/advice"
)

// QuorumLost reports whether etcd's certificates fail on so many of n masters that they cannot be
// renewed one after the other. expiry returns nil for a master that was not checked.
//
// Deprecated: The route of a report has the playbook recover in that case.
func QuorumLost(n int, expiry func(i int) *Expiry) bool {
	var plane pki.ControlPlane
	for i := range n {
		if e := expiry(i); e == nil {
			plane.Etcd.Unchecked++
		} else if !e.OnlyOthers {
			plane.Add(e.EtcdExpired > 0, e.APIExpired > 0, e.EtcdDown)
		}
	}
	return !plane.HasQuorum()
}

// addFlags gives the advised runs the flags of [Controller.Flags], which only other programs set.
func (c Controller) addFlags(rep *engine.Report) {
	if c.Flags == nil {
		return
	}
	for _, h := range rep.Hosts {
		for i, f := range h.Findings {
			if run := f.Advised(); run.Verb == advice.VerbRun {
				flags, hasHosts := c.Flags(run.Playbook)
				scope := advice.Scope{Access: advice.Words(flags).List(), NoWorkers: !hasHosts}
				h.Findings[i] = f.With(scope.Complete(run))
			}
		}
	}
}

// WithoutRestarts returns [VerifyCerts.Rehearse], or nil if the step cannot fail.
//
// Deprecated: the engine no longer calls it.
func (a *VerifyCerts) WithoutRestarts() func(context.Context, engine.Probe) error {
	if !a.Describe().VerifiesUse {
		return nil
	}
	return a.Rehearse
}
