package certs

import (
	"cmp"
	"slices"
	"strings"

	"certbook/actions/internal/trust"
	"certbook/actions/kube"
	"certbook/engine"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// A host knows what would fix its own problem, but not whether that command can work in the state of its cluster.
// This file puts what can work in the place of what cannot.

// clusterState is what the advice for a host must take into account about its cluster.
type clusterState struct {
	masters string // the value of --masters that selects the cluster; "" if the inventory has only one

	unreachable []string      // These masters of the inventory could not be reached. Every run would stop at them.
	mendCAs     advice.Advice // Nothing can be signed before this is done. It may be zero.
	quorumLost  bool
	downFirst   []string // These masters must be renewed before the others, because the cluster can spare no other.
	damaged     bool     // A renewal has to replace a certificate that no longer works.
}

// clustersOf returns the state of each host's cluster. The findings of the verdicts are already in the report.
func clustersOf(rep *engine.Report, model []trust.Host, verdicts map[string]trust.Verdict) map[string]clusterState {
	states := map[string]clusterState{}
	several := trust.Several(model)
	if several == nil {
		whole := stateOf(rep, rep.Order, verdicts)
		whole.unreachable = unreachableMasters(rep)
		for _, name := range rep.Order {
			states[name] = whole
		}
	}
	for _, masters := range several {
		state := stateOf(rep, masters, verdicts)
		state.masters = strings.Join(masters, ",")
		for _, name := range masters {
			states[name] = state
		}
	}
	return states
}

// stateOf returns the state of the cluster that these hosts form.
func stateOf(rep *engine.Report, hosts []string, verdicts map[string]trust.Verdict) clusterState {
	var state clusterState
	var restoration, extension advice.Advice
	var down []string
	var checked []*Expiry
	var anyWorks, workingComesFirst bool
	var anyNeedsOthers, restorationMustWait bool // A master that works cannot be restored before a later one that is down.
	for _, name := range hosts {
		s, findings := lastSeen(rep.Steps[name]), rep.Hosts[name].Findings
		isKnown := s.DueWithin != "" && !s.outdated
		if isKnown && s.CAs == "" { // It is a worker.
			continue
		}
		restoration = cmp.Or(restoration, verdicts[name].Mend)
		extension = cmp.Or(extension, s.extension(findings))
		state.damaged = state.damaged || slices.ContainsFunc(findings, needsRepair)
		switch {
		case !isKnown:
			checked = append(checked, nil)
			continue
		case s.isDown():
			down = append(down, name)
			workingComesFirst = workingComesFirst || anyWorks
			restorationMustWait = restorationMustWait || anyNeedsOthers
		default:
			anyWorks = true
			anyNeedsOthers = anyNeedsOthers || verdicts[name].NeedsOthers
		}
		checked = append(checked, &s.Expiry)
	}
	state.quorumLost = QuorumLost(len(checked), func(i int) *Expiry { return checked[i] })
	if workingComesFirst {
		state.downFirst = down
	}
	if restorationMustWait && restoration.Runs(advice.Restore) {
		restoration = state.downMastersFirst(restoration)
	}
	state.mendCAs = cmp.Or(restoration, extension)
	return state
}

// unreachableMasters returns the masters of a run to which it could not connect.
func unreachableMasters(rep *engine.Report) (names []string) {
	for _, play := range rep.Plays {
		for _, name := range slices.Concat(play.Batches...) {
			h := rep.Hosts[name]
			if play.Group == "masters" && h != nil && h.Unreachable && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// needsRepair reports whether a finding is about a certificate that does not work, and that a renewal replaces.
func needsRepair(f engine.Finding) bool {
	stillWorks := f.OnlyDue || f.Component != ""
	return f.Renewal && !stillWorks && f.Advised().Runs(advice.Renew)
}

// servingCertificates are those without which a master's etcd or API server serves nobody.
var servingCertificates = []string{"apiserver", "apiserver-etcd-client", "etcd-server", "etcd-peer"}

// isDown reports whether the master's etcd or API server is out of service because of a certificate. One whose
// file is lost works until its process ends.
func (s seen) isDown() bool {
	isRunning := len(Unproven(s.proofs.Uses)) == 0
	return slices.ContainsFunc(s.Certificates, func(c Certificate) bool {
		isLost := c.State == string(kube.Missing) || c.State == string(kube.Unreadable)
		isRefused := c.State == string(kube.Expired) || c.State == string(kube.Broken)
		return slices.Contains(servingCertificates, c.Name) && (isRefused || isLost && !isRunning)
	})
}

// extension returns the advice for the host's CAs if one has expired, so that it can sign nothing that
// works. Otherwise it returns the zero value.
func (s seen) extension(findings []engine.Finding) advice.Advice {
	isExpiredCA := func(c Certificate) bool { return c.IsCA && c.Fault == "" && c.State == string(kube.Expired) }
	i := slices.IndexFunc(findings, func(f engine.Finding) bool { return f.Advised().Runs(advice.Extend) })
	if i < 0 || !slices.ContainsFunc(s.Certificates, isExpiredCA) {
		return advice.Advice{}
	}
	return findings[i].Advised()
}

// fit returns a finding with advice that can work in the cluster.
func (c clusterState) fit(f engine.Finding) engine.Finding {
	fix := f.Advised()
	if fix.Verb != advice.VerbRun {
		return f
	}
	if first := c.precondition(fix); !first.IsZero() && first != fix {
		return f.After(c.selecting(first))
	}
	if fix.Runs(advice.Renew) {
		fix = c.renewal(fix)
	}
	return f.With(c.selecting(fix))
}

// precondition returns what must be done before a run can work, or the zero value.
func (c clusterState) precondition(run advice.Advice) advice.Advice {
	rotations := []string{advice.RotateCA, advice.RotateSAKey}
	rotates := run.Runs(rotations...)
	signs := rotates || run.Runs(advice.Renew, advice.Recover, advice.Extend)
	waitsForDownMasters := c.mendCAs.IsZero() && len(c.downFirst) > 0
	switch {
	case len(c.unreachable) > 0 && !run.Runs(advice.Kubelets):
		return advice.Reach(c.unreachable...)
	case rotates && c.mendCAs.Runs(rotations...): // Each stage installs the keys that a host has lost.
		return advice.Advice{}
	case signs && !c.mendCAs.IsZero(), run.Runs(advice.Restore) && c.mendCAs.Runs(advice.Restore):
		return c.mendCAs
	case rotates && c.damaged, run.Runs(advice.Restore, advice.Extend) && waitsForDownMasters:
		return c.renewal(advice.Run(advice.Renew))
	}
	return advice.Advice{}
}

// renewal returns the run that does the work of renew in the cluster.
func (c clusterState) renewal(renew advice.Advice) advice.Advice {
	if c.quorumLost {
		return advice.Run(advice.Recover)
	}
	return c.downMastersFirst(renew)
}

// downMastersFirst limits a run to the masters that are down, if it would otherwise begin with one that works.
func (c clusterState) downMastersFirst(run advice.Advice) advice.Advice {
	needsPerson := run.Text != "" && run.Limit == ""
	if len(c.downFirst) == 0 || needsPerson {
		return run
	}
	run.Limit = strings.Join(c.downFirst, ",")
	return run.After(display.Message("repair %s first, because no working master may be restarted while another one is down",
		display.Names(c.downFirst, 0)))
}

// selecting returns the advice for this cluster only, since a run is for one cluster.
func (c clusterState) selecting(a advice.Advice) advice.Advice {
	if a.Verb == advice.VerbRun {
		a.Masters = c.masters
	}
	return a
}
