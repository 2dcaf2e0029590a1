package certs

import (
	"slices"
	"strings"
	"time"

	"certbook/actions/internal/model/codes"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// findings reports the certificates that need attention. Those that a renewal fixes are reported only
// if none follows (Final). Damage to a CA is left to the verdict, which knows the other masters.
func (a *CheckExpiry) findings(layout kube.Layout, found []kube.Found, now time.Time) []engine.Finding {
	if node.Outside(found) {
		return nil
	}
	request := kube.ServingRequest(layout, found, now)
	lasts := kube.RenewedFor(found) > a.Before.Std() // otherwise a new one would be due, too
	var list []engine.Finding
	var groups []group
	for _, f := range found {
		state := a.state(f, now)
		if state == kube.OK || state == kube.Unused || f.Absent && !f.Vital && (f.Optional || f.Kind == kube.KindKubeconfig) ||
			layout.Pending(f) || f.Name == "kubelet-server" && request != "" {
			continue
		}
		cure, renewed := layout.Advice(f)
		if cure == advice.Run(advice.Extend) {
			cure = a.extension(layout, found, now)
		}
		if renewed && !a.Final {
			continue
		}
		_, own := kube.OwnPair([]kube.Found{f})
		if layout.Worker && renewed {
			cure, renewed = a.onWorker(f, state, cure), false
		}
		switch {
		case f.Kind == kube.KindCA && !f.IsCopy() && !f.Sound() && !layout.Worker:
		case f.Leaf() == nil:
			list = append(list, engine.Finding{Code: codes.CertificateUnreadable, What: cannotBeRead(f.Path, f.Reason), Renewal: renewed}.With(cure))
		case state == kube.Broken:
			list = append(list, engine.Finding{Code: codes.CertificateBroken, What: f.Reason, Renewal: renewed}.With(cure))
		case f.IsCopy() && f.Sound() && a.state(kube.Find(found, "ca"), now) == state: // that is reported
		case state == kube.Due && f.Kind == kube.KindCA:
			what := display.Message("the CA %s %s, and with it everything that it has signed", f.Name, f.Expiry())
			list = append(list, engine.Finding{Code: codes.CADue, What: what}.With(cure))
		case state == kube.Due && own && lasts:
			what := display.Message("%s %s, and the kubelet does not renew it by itself", f.Name, f.Expiry())
			list = append(list, engine.Finding{Code: codes.CertificateDue, What: what, Renewal: renewed}.With(cure))
		case state == kube.Expired, state == kube.NotYetValid && renewed, state == kube.Due && lasts && (f.Renewable || !renewed):
			groups = addTo(groups, group{state, cure, renewed, []string{f.Name}})
		}
	}
	for _, g := range groups {
		list = append(list, engine.Finding{Code: g.code(), What: g.what(), Renewal: g.renewed, OnlyDue: g.state == kube.Due}.With(g.cure))
	}
	if request != "" {
		list = append(list, engine.Finding{Code: codes.RequestPending, What: request}.With(layout.ApprovalAdvice()))
	}
	return append(list, a.heldBack(found, now)...)
}

func cannotBeRead(path, reason string) string {
	return display.Message("%s cannot be read: %s", path, reason)
}

// onWorker returns the advice for a worker's certificate that would be renewed on a master. A renewal leaves
// workers alone, and by default the playbook kubelets waits longer than a check does.
func (a *CheckExpiry) onWorker(f kube.Found, state kube.State, fix advice.Advice) advice.Advice {
	switch {
	case state != kube.Due && state != kube.Expired:
		return fix
	case isKubeletClient(f) && state == kube.Due:
		return advice.Run(advice.Kubelets, "before="+a.Before.String())
	case state == kube.Due && a.Before.Std() != usualBefore:
		return advice.Run(advice.Kubelets, "renew_before="+a.Before.String())
	}
	return advice.Run(advice.Kubelets)
}

// extension returns the one command for all CAs that are due, and whose key is here.
func (a *CheckExpiry) extension(layout kube.Layout, found []kube.Found, now time.Time) advice.Advice {
	var names []string
	for _, f := range found {
		if f.Kind == kube.KindCA && f.Sound() && layout.Exists(f.KeyPath) && a.state(f, now) != kube.OK {
			names = append(names, f.Name)
		}
	}
	if len(names) == 0 { // on a worker
		return advice.Run(advice.Extend)
	}
	return advice.Run(advice.Extend, advice.List("cas", names...))
}

// group is the certificates with the same state and fix.
type group struct {
	state   kube.State
	cure    advice.Advice
	renewed bool
	names   []string
}

func addTo(groups []group, g group) []group {
	i := slices.IndexFunc(groups, func(o group) bool { return o.state == g.state && o.cure == g.cure })
	if i < 0 {
		return append(groups, g)
	}
	groups[i].names = append(groups[i].names, g.names...)
	return groups
}

func (g group) code() string {
	switch {
	case g.state == kube.Due:
		return codes.CertificateDue
	case g.state == kube.NotYetValid:
		return codes.CertificateNotYetValid
	case g.cure.Runs(advice.Extend):
		return codes.CAExpired
	}
	return codes.CertificateExpired
}

func (g group) what() string {
	names := strings.Join(g.names, ", ")
	switch {
	case g.state == kube.Due:
		return display.Message("due to be renewed: %s", names)
	case g.state == kube.NotYetValid:
		return display.Message("not valid yet: %s", names)
	case len(g.names) == 1:
		return display.Message("%s has expired", names)
	}
	return display.Message("%s have expired", names)
}

// heldBack reports that a timer does not renew because its threshold is shorter than its interval.
func (a *CheckExpiry) heldBack(found []kube.Found, now time.Time) []engine.Finding {
	for _, f := range found {
		if a.unattended && f.Renewable && !f.Pending && a.state(f, now) == kube.OK && f.State(now, notice(f, a.Before.Std())) == kube.Due {
			return []engine.Finding{{
				Code: codes.Setting,
				What: display.Message("%s %s, but is not due until %s before that (m is minutes), which a daily run misses", f.Name, f.Expiry(), a.Before),
				Cure: display.Message("set renew_before in days, such as 30d or 60d"),
			}}
		}
	}
	return nil
}
