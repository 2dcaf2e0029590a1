package certs

import (
	"cmp"
	"slices"
	"time"

	"certbook/actions/kube/catalog"
	"certbook/actions/kube/codes"
	"certbook/actions/kube/trust"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// Controller is what check-expiry knows of how it was started.
type Controller struct {
	Now        func() time.Time // the controller's clock; may be nil
	Unattended bool             // A timer has started the run.
	Excluded   int              // how many masters of the inventory --limit leaves out

	// FindsHeld says to look for the replaced certificates that processes still have, as timers and rollouts do.
	FindsHeld bool

	// SudoUsers have started this process through sudo, or have installed a timer on this machine that way.
	SudoUsers []string

	// BeyondLimit waits for a check of those masters, with which the others are compared. It may be nil, or return nil.
	BeyondLimit func() *engine.Report

	// Restraint returns the advice about a setting of the site that keeps a run from doing something, or the zero
	// value if there is none. It may be nil.
	Restraint func(Need) advice.Advice
}

// conclude adds to a report what follows from all of its hosts together. From then on, everything that
// needs attention is a finding. Which of them are causes, and in which order to fix them, is left to the diagnosis.
func (c Controller) conclude(rep *engine.Report) {
	hosts := hostsToCompare(rep)
	verdicts, unchecked := trust.Judge(hosts, c.mastersBeyondLimit()...), trust.Unchecked(hosts)
	caIsPublished := publishesCA(rep)
	for _, name := range rep.Order {
		host, verdict, steps := rep.Hosts[name], verdicts[name], sumUpSteps(rep.Steps[name])
		host.Unchecked = unchecked[name]
		host.Due = steps.correctDue(host.Due, verdict, rep.Outcome)
		if steps.skipsKubeletServer && !slices.ContainsFunc(rep.Steps[name], hasTriedKubeletServer) {
			steps.skipsKubeletServer = !c.renewsKubeletServerNextTime(name, steps.expiry)
		}
		host.Findings = steps.correctFindings(host.Findings, verdict, caIsPublished)
		host.Findings = c.withRestraintOnRestarts(name, host, steps.proofs)
		warnOfAggregatedAPIs(rep.Steps[name])
		noteRenewalsByCommands(rep.Steps[name])
		dropSettledWarnings(rep.Steps[name])

		possibleCauses := slices.DeleteFunc(engine.Problems(host.Findings), stopsNoProcess)
		isExplained := len(possibleCauses) > 0 || steps.changed || host.Err != nil
		if unproven := Unproven(steps.proofs.Uses); len(unproven) > 0 && !isExplained {
			host.Findings = append(host.Findings, engine.Finding{
				Code:    codes.ProcessDown,
				Subject: unproven[len(unproven)-1].Component,
				What:    describeUse(unproven[len(unproven)-1]),
				Cure:    display.Message("find out why on the host: journalctl -u kubelet"),
			})
		}
	}
	reportEmptyMasters(rep)
	ConcludeEtcd(rep)
	c.concludeLeftOut(rep)
}

// stopsNoProcess reports whether a problem cannot be the reason why a component does not run.
func stopsNoProcess(f engine.Finding) bool {
	return isAboutCopy(f) || slices.Contains([]string{codes.WebhookRefused, codes.SANMissing, codes.UnitNotChecked}, f.Code)
}

// dropSettledWarnings removes from the outputs of verify-certs the warnings that the step no longer has, because it was
// repeated at the end of the run. The status takes them from the outputs.
func dropSettledWarnings(steps []*engine.StepReport) {
	for _, step := range steps {
		if proofs, ok := step.Outputs.(Proofs); ok {
			isSettled := func(warning string) bool { return !slices.Contains(step.Warnings, warning) }
			proofs.Cluster.Warnings = slices.DeleteFunc(slices.Clone(proofs.Cluster.Warnings), isSettled)
			step.Outputs = proofs
		}
	}
}

// mastersBeyondLimit describes the masters that --limit leaves out, as far as they were read.
func (c Controller) mastersBeyondLimit() []trust.Host {
	if c.BeyondLimit == nil || c.BeyondLimit() == nil {
		return nil
	}
	return hostsToCompare(c.BeyondLimit())
}

// hostSteps is what the steps of a run have last found on a host, and what they have done there.
type hostSteps struct {
	expiry           Expiry
	expiryIsOutdated bool // The host's files have been changed since.
	proofs           Proofs

	changed         bool     // A step has changed the host, or would in a plan.
	plannedSubjects []string // the subjects of the changes that a plan would make
	plansEtcd       bool     // A plan would renew the etcd of Kubespray or KubeKey.
	isPostponed     bool     // A gate has held the host back before its renewal.

	// These say which kinds of steps the playbook has, whether or not they have run.
	canChange bool
	canRenew  bool

	skipsKubeletServer bool // The playbook has the step for that certificate, so another run would leave it, too.
}

func sumUpSteps(steps []*engine.StepReport) (s hostSteps) {
	for _, step := range steps {
		switch out := step.Outputs.(type) {
		case Expiry:
			s.expiry = out
			s.expiryIsOutdated = step.Outdated
		case Proofs:
			if !step.Outdated {
				s.proofs = out
			}
		}
		if step.Status == engine.StatusPlanned {
			s.plansEtcd = s.plansEtcd || step.Role == engine.RoleRenewsEtcd
			for _, change := range step.Changes {
				s.plannedSubjects = append(s.plannedSubjects, change.Subject)
			}
		}
		s.changed = s.changed || changesOrWould(step)
		s.isPostponed = s.isPostponed || step.Postponed != "" && !s.canRenew
		s.canChange = s.canChange || step.Effect == engine.Changes
		isScript := step.ID == "renew" && step.Role != engine.RoleRenewsDue // No plan knows what that will renew.
		isForecast := step.Status == engine.StatusPlanned || step.Status == engine.StatusPending
		s.canRenew = s.canRenew || step.Role == engine.RoleRenewsDue || isScript && !isForecast
		s.skipsKubeletServer = s.skipsKubeletServer || step.Role == engine.RoleRenewsKubelet
	}
	return s
}

// changesOrWould reports whether a step has changed its host, or a plan says that it would.
func changesOrWould(step *engine.StepReport) bool {
	return step.Status == engine.StatusChanged || step.Status == engine.StatusPlanned
}

// anyStep reports whether a step on any host of a run matches.
func anyStep(rep *engine.Report, matches func(*engine.StepReport) bool) bool {
	for _, steps := range rep.Steps {
		if slices.ContainsFunc(steps, matches) {
			return true
		}
	}
	return false
}

// publishesCA reports whether a run has written the CA to cluster-info, or a plan would.
func publishesCA(rep *engine.Report) bool {
	return anyStep(rep, func(step *engine.StepReport) bool { return step.Role == engine.RolePublishesCA && changesOrWould(step) })
}

// hostsToCompare describes the hosts of a run for trust.Judge. It leaves out the symptoms that another finding explains.
func hostsToCompare(rep *engine.Report) (hosts []trust.Host) {
	// Such a step has given the nodes time to come back, and reports those that have not.
	nodesWereAwaited := anyStep(rep, func(step *engine.StepReport) bool { return step.Role == engine.RoleAwaitsNodes && !step.Disabled })
	unreachable, plannedRotations := unreachableMasters(rep), trust.PlannedRotations(rep)
	for _, name := range rep.Order {
		steps := sumUpSteps(rep.Steps[name])
		expiry := steps.expiry
		before, _ := schema.ParseDuration(expiry.DueWithin) // The result is 0 if the host was not checked.
		host := trust.Host{
			Name:        name,
			Node:        expiry.Node,
			Held:        expiry.Trust,
			View:        steps.proofs.Cluster,
			Before:      before.Std(),
			Outdated:    steps.expiryIsOutdated,
			Explained:   steps.changed || expiry.KubeletDue > 0,
			Planned:     plannedRotations,
			Unreachable: slices.Contains(unreachable, name),
		}
		for _, use := range steps.proofs.Uses {
			host.Loaded.Note(use.Path, use.State)
		}
		hasBadCertificate := expiry.Expired+expiry.Broken+expiry.Unreadable > 0
		apiProblemIsExplained := host.Problem != "" && hasBadCertificate
		outageIsExplained := expiry.PlaneExpired > 0 || apiProblemIsExplained
		if outageIsExplained {
			host.Problem = ""
		}
		if outageIsExplained || nodesWereAwaited {
			host.Silent, host.More = nil, 0
		}
		hosts = append(hosts, host)
	}
	return hosts
}

// unreachableMasters returns the masters of a run to which it could not connect.
func unreachableMasters(rep *engine.Report) []string {
	return slices.DeleteFunc(mastersOf(rep), func(name string) bool { return !rep.Hosts[name].Unreachable })
}

// mastersOf returns the hosts of a run that its inventory calls masters.
func mastersOf(rep *engine.Report) (names []string) {
	for _, play := range rep.Plays {
		for _, name := range slices.Concat(play.Batches...) {
			if play.Group == "masters" && rep.Hosts[name] != nil && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// correctDue returns when a run next has something to do on the host or on a master that was not checked.
// due is what the host's steps have said. Both are zero if the time is unknown.
func (s hostSteps) correctDue(due time.Time, verdict trust.Verdict, outcome engine.Outcome) time.Time {
	isOfOldFiles := s.expiryIsOutdated && timestamp(due) == s.expiry.NextDue
	if isOfOldFiles && outcome == engine.OutcomeOK { // The playbook has replaced those certificates, and has not checked again.
		due = time.Time{}
	}
	if !verdict.Due.IsZero() && verdict.Due.Before(due) {
		return verdict.Due
	}
	return due
}

// correctFindings returns the findings of the verdict and of the host's steps. It leaves out those that the run takes
// care of, and corrects the advice that a step has given without knowing the playbook or the other masters.
func (s hostSteps) correctFindings(ofSteps []engine.Finding, verdict trust.Verdict, caIsPublished bool) []engine.Finding {
	findings := slices.DeleteFunc(slices.Concat(verdict.Findings, ofSteps), s.isTakenCareOf)
	if caIsPublished {
		findings = slices.DeleteFunc(findings, func(f engine.Finding) bool { return f.Advice == trust.PublishCA() })
	}
	s.preferRenewal(findings)
	s.adviseOnLeftCopies(findings)
	s.preferOtherSigner(findings, verdict)
	return codes.MarkWarnings(findings)
}

// isTakenCareOf reports whether a finding needs no attention, because the plan or what follows the run fixes it.
func (s hostSteps) isTakenCareOf(f engine.Finding) bool {
	switch fix := f.Advised(); {
	case f.Component != "":
		return slices.Contains(s.plannedSubjects, f.Component)
	case isAboutCopy(f) && slices.Contains(s.plannedSubjects, f.Subject):
		return true
	case f.Code == codes.SANMissing:
		return slices.Contains(s.plannedSubjects, catalog.APIServing)
	case fix.Runs(advice.SystemdEtcd):
		return s.plansEtcd
	case fix.Runs(advice.Extend):
		return slices.ContainsFunc(s.expiry.Trust.Authorities, func(a trust.Authority) bool { return a.Pending })
	}
	renewalFollows := s.canChange && !s.canRenew // After a playbook such as external-etcd, scripts run renew.
	return renewalFollows && (f.Renewal || isAboutUpdatedCopy(f)) && f.OnlyDue
}

// certificateCodes are the codes of the findings about a certificate that needs a successor.
var certificateCodes = []string{
	codes.CertificateDue, codes.CertificateExpired, codes.CertificateNotYetValid, codes.CertificateBroken, codes.CertificateUnreadable,
}

// preferRenewal advises a renewal for the kubelet's serving certificate, in place of the commands that remove it
// without a backup. Those stay if the site has turned off the step for it.
func (s hostSteps) preferRenewal(findings []engine.Finding) {
	if s.skipsKubeletServer {
		return
	}
	isDue := slices.ContainsFunc(s.expiry.Certificates, func(c Certificate) bool { return c.Name == catalog.KubeletServer && c.Due })
	for i, f := range findings {
		// All other certificates that a renewal replaces have that renewal as their advice.
		if f.Renewal && slices.Contains(certificateCodes, f.Code) && !f.Advised().HasCommand() {
			f.OnlyDue = isDue
			findings[i] = f.With(advice.Run(advice.Renew))
		}
	}
}

func hasTriedKubeletServer(step *engine.StepReport) bool {
	return step.Role == engine.RoleRenewsKubelet && step.Status != engine.StatusSkipped
}

// renewsKubeletServerNextTime reports whether the kubelet's serving certificate is due, and only a variable for this one
// run, such as names, has left it out.
func (c Controller) renewsKubeletServerNextTime(host string, e Expiry) bool {
	if c.Restraint == nil { // A log does not have the site's settings, but it shows whether a renewal has to follow anyway.
		return e.Due > 0
	}
	isLeft := slices.ContainsFunc(e.Certificates, func(c Certificate) bool { return c.Name == catalog.KubeletServer && !c.Verdict().IsFine() })
	need := Need{Host: host, Playbook: advice.Renew, Action: "renew-kubelet-server", Name: catalog.KubeletServer}
	return isLeft && c.Restraint(need).IsZero()
}

// preferOtherSigner changes the advice for damaged certificates that the host cannot sign, if another master has the key.
// The host has taken their CA for an external one. A file that cannot be overwritten keeps its advice.
func (s hostSteps) preferOtherSigner(findings []engine.Finding, verdict trust.Verdict) {
	for _, c := range s.expiry.Certificates {
		signer := cmp.Or(c.CA, catalog.Named(c.Name).Signer)
		if c.Reason == "" || c.Verdict().Obstacle == catalog.InTheWay || !slices.Contains(verdict.GetsKeys, signer) {
			continue
		}
		for i, f := range findings {
			if f.Path == c.Path {
				findings[i] = f.With(cmp.Or(verdict.Mend, advice.Run(advice.Renew)))
			}
		}
	}
}
