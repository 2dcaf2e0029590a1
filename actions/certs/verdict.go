package certs

import (
	"slices"
	"time"

	"certbook/actions/internal/model/codes"
	"certbook/actions/internal/model/trust"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// Controller is what check-expiry knows of how it was started.
type Controller struct {
	Now        func() time.Time // its clock; may be nil
	Unattended bool             // a timer has started the run
	Excluded   int              // how many masters of the inventory --limit leaves out

	// Flags returns what makes 'certbook run' of a playbook work on the same hosts, with a space in
	// front. ok is false if the inventory lacks the hosts for that playbook. It may be nil:
	// package launch adds the flags to the advice of all actions.
	Flags func(playbook string) (flags string, ok bool)
}

// seen is what the steps of a run have last found on a host.
type seen struct {
	Expiry
	proofs   Proofs
	outdated bool     // its files have been changed since
	changed  bool     // a step has changed the host, or would
	works    bool     // the playbook has a step that can change the host
	renews   bool     // and one that renews its certificates
	kubelet  bool     // and one that renews the kubelet's serving certificate
	etcd     bool     // a plan would renew the etcd of Kubespray or KubeKey
	planned  []string // the subjects of the changes that a plan would make
}

func lastSeen(steps []*engine.StepReport) (s seen) {
	for _, step := range steps {
		switch out := step.Outputs.(type) {
		case Expiry:
			s.Expiry, s.outdated = out, step.Outdated
		case Proofs:
			if !step.Outdated {
				s.proofs = out
			}
		}
		if step.Status == engine.StatusPlanned {
			s.etcd = s.etcd || step.Role == engine.RoleRenewsEtcd
			for _, c := range step.Changes {
				s.planned = append(s.planned, c.Subject)
			}
		}
		s.works = s.works || step.Effect == engine.Changes
		s.renews = s.renews || step.Role == engine.RoleRenewsDue
		s.kubelet = s.kubelet || step.Role == engine.RoleRenewsKubelet
		s.changed = s.changed || step.Status == engine.StatusChanged || step.Status == engine.StatusPlanned
	}
	return s
}

// modelOf returns the model of trust for the hosts of a run.
func modelOf(rep *engine.Report) (hosts []trust.Host) {
	waited := false // a step has given the nodes time to come back, and reports those that have not
	for _, steps := range rep.Steps {
		waited = waited || slices.ContainsFunc(steps, func(s *engine.StepReport) bool { return s.Role == engine.RoleAwaitsNodes && !s.Disabled })
	}
	unreachable, planned := unreachableMasters(rep), trust.PlannedRotations(rep)
	for _, name := range rep.Order {
		s := lastSeen(rep.Steps[name])
		before, _ := schema.ParseDuration(s.DueWithin) // 0 if the host was not checked
		h := trust.Host{Name: name, Node: s.Node, Held: s.Trust, View: s.proofs.Cluster, Before: before.Std(), Outdated: s.outdated, Explained: s.changed || s.KubeletDue > 0}
		h.Unreachable = slices.Contains(unreachable, name)
		h.Planned = planned
		if waited {
			h.Silent, h.More = nil, 0
		}
		if s.PlaneExpired > 0 || h.Problem != "" && s.Expired+s.Broken+s.Unreadable > 0 { // the cause is reported
			h.Problem, h.Silent, h.More = "", nil, 0
		}
		hosts = append(hosts, h)
	}
	return hosts
}

// conclude adds to a report what follows from all of its hosts together. From then on, everything that
// needs attention is a finding. Which of them are causes, and in which order to fix them, is left to the diagnosis.
func (c Controller) conclude(rep *engine.Report) {
	model := modelOf(rep)
	verdicts, unchecked := trust.Judge(model), trust.Unchecked(model)
	publishes := publishesCA(rep)
	for _, name := range rep.Order {
		h, verdict, s := rep.Hosts[name], verdicts[name], lastSeen(rep.Steps[name])
		h.Unchecked = unchecked[name]
		if s.outdated && rep.Outcome == engine.OutcomeOK && h.Due.UTC().Format(time.RFC3339) == s.NextDue {
			h.Due = time.Time{} // The playbook has not checked again after it replaced those certificates.
		}
		if !verdict.Due.IsZero() && verdict.Due.Before(h.Due) {
			h.Due = verdict.Due
		}
		h.Findings = slices.DeleteFunc(slices.Concat(verdict.Findings, h.Findings), s.isTakenCareOf)
		if publishes {
			h.Findings = slices.DeleteFunc(h.Findings, func(f engine.Finding) bool { return f.Advice == trust.PublishCA() })
		}
		s.preferRenewal(h.Findings)
		h.Findings = s.waitForKeys(h.Findings, verdict)
		isUnexplained := len(h.Findings) == 0 && !s.changed && h.Err == nil
		if left := Unproven(s.proofs.Uses); len(left) > 0 && isUnexplained {
			h.Findings = []engine.Finding{{
				Code: codes.ProcessDown,
				What: describeUse(left[len(left)-1]),
				Cure: display.Message("find out why on the host: journalctl -u kubelet"),
			}}
		}
	}
	c.addFlags(rep)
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

// preferRenewal advises a renewal for the kubelet's serving certificate, in place of the commands that remove it
// without a backup. Those stay if the playbook has the step for it, since its variables have then turned that step off.
func (s seen) preferRenewal(findings []engine.Finding) {
	if s.kubelet {
		return
	}
	isDue := slices.ContainsFunc(s.Certificates, func(c Certificate) bool { return c.Name == "kubelet-server" && c.Due })
	for i, f := range findings {
		if f.Renewal && display.IsCommand(f.Cure) && !f.Advised().HasCommand() {
			f.OnlyDue = isDue
			findings[i] = f.With(advice.Run(advice.Renew))
		}
	}
}

// waitForKeys changes the advice for damaged certificates that the host cannot sign, if another master has the key.
// The host has taken their CA for an external one.
func (s seen) waitForKeys(findings []engine.Finding, verdict trust.Verdict) []engine.Finding {
	for _, c := range s.Certificates {
		if c.Reason == "" || !slices.Contains(verdict.GetsKeys, c.CA) {
			continue
		}
		for i, f := range findings {
			if f.What == c.Reason || f.What == cannotBeRead(c.Path, c.Reason) {
				findings[i] = f.With(verdict.Mend)
			}
		}
	}
	return findings
}

// publishesCA reports whether a run has written the CA to cluster-info, or a plan would.
func publishesCA(rep *engine.Report) bool {
	for _, steps := range rep.Steps {
		for _, s := range steps {
			changes := s.Status == engine.StatusChanged || s.Status == engine.StatusPlanned
			if changes && s.Role == engine.RolePublishesCA {
				return true
			}
		}
	}
	return false
}

// isTakenCareOf reports whether a finding needs no attention, because the plan or what follows the run fixes it.
func (s seen) isTakenCareOf(f engine.Finding) bool {
	switch fix := f.Advised(); {
	case f.Component != "":
		return slices.Contains(s.planned, f.Component)
	case fix.Runs(advice.SystemdEtcd):
		return s.etcd
	case fix.Runs(advice.Extend):
		return slices.ContainsFunc(s.Trust.Authorities, func(a trust.Authority) bool { return a.Pending })
	}
	renewsElsewhere := s.works && !s.renews // After a playbook such as external-etcd, scripts run renew.
	return renewsElsewhere && f.Renewal && f.OnlyDue
}
