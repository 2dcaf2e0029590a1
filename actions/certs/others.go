package certs

import (
	"context"
	"slices"
	"time"

	"certbook/actions/internal/model/codes"
	"certbook/actions/internal/steps/othercerts"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// This file adds the certificates of the variable other_certificates to what check-expiry finds, so that
// tables, metrics, reports and the status have them like kubeadm's.

// Check implements engine.Action.
func (a *CheckExpiry) Check(ctx context.Context, p engine.Probe) (res engine.Result, err error) {
	if a.OnlyOthers {
		out := a.summarize(nil, time.Time{}, false)
		out.OnlyOthers = true
		res.Outputs = out
	} else if res, err = a.checkKubernetes(ctx, p); err != nil {
		return res, err
	}
	if len(a.Others.Certificates) == 0 {
		return res, nil
	}
	clock, err := node.ReadClock(ctx, p, a.now)
	if err != nil {
		return res, err
	}
	if a.OnlyOthers {
		res.Findings = clock.Findings()
	}
	look := othercerts.Look{Now: clock.Latest(), Before: a.Before.Std(), CAs: a.Final, Ports: a.Final}
	listed, err := othercerts.List(a.Others).Examine(ctx, p, look)
	a.addOthers(&res, listed, look.Now)
	return res, err
}

func (a *CheckExpiry) addOthers(res *engine.Result, listed []*othercerts.Certificate, now time.Time) {
	out, _ := res.Outputs.(Expiry)
	var groups []group
	var revokedCopies []string
	for _, c := range listed {
		if a.Final && c.Problem != nil {
			res.Findings = append(res.Findings, *c.Problem)
		}
		if file := c.RevokedCopy(); file != "" && c.Problem == nil && !slices.Contains(revokedCopies, file) {
			revokedCopies = append(revokedCopies, file)
			what := display.Message("%s still trusts a key that a rotation has revoked", file)
			res.Findings = append(res.Findings, engine.Finding{Code: codes.KeyRevoked, What: what}.With(advice.Run(advice.Renew)))
		}
		if i := slices.IndexFunc(out.Certificates, func(row Certificate) bool { return row.Path == c.Path }); i >= 0 {
			out.Certificates[i].Listed = true // It is also kubeadm's, such as the API server's for an external etcd.
			continue
		}
		state := c.StateAt(now, a.Before.Std())
		out.Certificates = append(out.Certificates, describeOther(c, state, now))
		if c.Leaf() == nil {
			continue
		}
		_, end := c.Validity()
		out.DaysLeft = min(out.DaysLeft, kube.DaysLeft(now, end))
		if due := end.Add(-notice(c.Found, a.Before.Std())); res.Due.IsZero() || due.Before(res.Due) {
			res.Due = due
			out.NextDue = due.UTC().Format(time.RFC3339)
		}
		if c.Pending { // An earlier step of the plan replaces it.
			continue
		}
		if a.Final && c.Problem == nil && state != kube.OK {
			groups = addTo(groups, group{state: state, cure: advice.Run(advice.Renew), renewed: true, names: []string{c.Name}})
		}
		if c.Use != nil {
			out.OtherUses = append(out.OtherUses, *c.Use)
			reportUse(res, c)
		}
	}
	for _, g := range groups {
		res.Findings = append(res.Findings, engine.Finding{Code: g.code(), What: g.what(), Renewal: true, OnlyDue: g.state == kube.Due}.With(g.cure))
	}
	res.Outputs = out
}

func describeOther(c *othercerts.Certificate, state kube.State, now time.Time) Certificate {
	row := describeCertificate(c.Found, state, now)
	row.Listed = true
	if c.External {
		row.RenewedBy = kube.ByIssuer
	}
	if c.Fault != "" && (state == kube.OK || state == kube.Due) {
		row.State = string(kube.Broken)
	}
	if c.Problem != nil { // No run renews it before somebody has dealt with the finding.
		row.RenewedBy = ""
	}
	return row
}

// reportUse adds the proof that a service has its certificate, or the finding that it does not.
func reportUse(res *engine.Result, c *othercerts.Certificate) {
	use := *c.Use
	switch {
	case use.State == string(kube.Current):
		res.Done = append(res.Done, engine.Change{
			Subject: use.Component, To: "serves " + use.Path + " at " + use.Address + ", serial " + use.Serial,
			Why: display.Message("the certificate on disk is served"),
		})
	case c.Problem != nil || use.State == string(kube.NotProven):
	case len(c.Consumers) == 0:
		res.Findings = append(res.Findings, engine.Finding{
			Code: codes.OldCertificateInUse,
			What: describeUse(use),
			Cure: display.Message("reload its service, and name that as reload, restart or container in its entry"),
		})
	default:
		finding := engine.Finding{Code: codes.OldCertificateInUse, What: describeUse(use), Renewal: true, Component: use.Component}
		res.Findings = append(res.Findings, finding.With(advice.Run(advice.Renew)))
	}
}

// withoutListed returns the certificates that other_certificates does not list.
func (a *CheckExpiry) withoutListed(unmanaged []kube.Found) []kube.Found {
	return slices.DeleteFunc(unmanaged, func(f kube.Found) bool { return a.Others.Has(f.Path) })
}
