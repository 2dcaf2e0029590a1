package diagnosis

import (
	"cmp"
	"slices"
	"time"

	"certbook/actions/kube/codes"
	"certbook/engine"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// stage says where a step stands in a route. Each stage needs the earlier ones.
type stage int

const (
	reachMasters     stage = iota + 1 // Every run would stop at a master that it cannot reach.
	removeObstacles                   // Nothing starts on a master, or no run begins there.
	finishOperation                   // Its locks keep other runs away.
	mendCAs                           // Nothing can be signed without them.
	repairDownFirst                   // The cluster cannot spare a working master.
	repairSeparately                  // These playbooks repair what a renewal needs, such as sa.key or an etcd under systemd.
	renewMasters
	finishAfterRepair // An operation that has failed because of the damage gets another try.
	mendByRotation    // A rotation refuses to work with damaged certificates.
	updateKubeconfig  // It is a copy of admin.conf.
	reachAPI          // Other masters or the load balancer are down, and workers cannot report without them.
	prepareWorkers
	repairWorkers      // A master signs for them, and they report to the API.
	startFailed        // A kubelet or a component does not start, although the files of its host are right.
	maintainEtcdClient // A renewal of the masters would wait for their client certificate for etcd.
	maintain           // These things are due, and still work.
	mendMember         // The gates of the other etcd members would wait for it.
	maintainMembers    // A failure on an etcd host must not keep the masters from being renewed.
	await              // Something is not running, and no reason is known.
	byHand
)

// holdsUpOthers reports whether no command of a later stage can work before the steps of this one are done.
func (s stage) holdsUpOthers() bool { return s <= renewMasters && s != repairSeparately }

// step is a step of a route.
type step struct {
	advice.Step
	stage stage
}

// cause is a finding that is no symptom, and the step that deals with it.
type cause struct {
	host    string
	finding engine.Finding
	step    step
	waits   bool // The step does not fix the finding. It has to be taken before the finding can be fixed.
}

// route is the diagnosis of one cluster.
type route struct {
	causes []cause
	steps  []step // in order
}

// route gives each cause its step, and sorts the steps.
func (c *cluster) route() route {
	p := planner{cluster: c, caFix: c.fixForCAs(), damaged: slices.ContainsFunc(c.hosts, Host.needsNewCertificate)}
	for _, h := range c.hosts {
		for _, f := range h.Findings {
			isSymptom := rules[f.Code].isSymptom != nil && rules[f.Code].isSymptom(c, h, f)
			if !isSymptom && !kubeadmCannotSign(f) {
				p.addCause(h, f)
			}
		}
	}
	p.addRenewalWithoutFinding()
	p.addExtension()
	p.addRenewalOfOthers()
	p.signWithoutKubeadm()
	p.replaceRestrainedRuns()
	p.addAbsentMasters()
	if c.forRepair {
		p.planRepair()
	} else {
		p.addStopped()
		p.sort()
	}
	return p.result()
}

// planner collects the steps of a cluster.
type planner struct {
	*cluster
	caFix   advice.Advice // It must be done before any certificate can be signed, and may be zero.
	damaged bool          // A renewal has to replace something that no longer works.

	causes []cause
	steps  []step
}

func (p *planner) addCause(h Host, f engine.Finding) {
	fix := ownAdvice(f)
	if fix.Verb == advice.VerbRun {
		fix = withoutFlags(fix)
	}
	s := p.stepFor(h, f, fix)
	s.Patience = p.patienceWith(f)
	isOtherStep := (s.stage == mendCAs || h.awaitsPerson) && s.Advice != fix
	isOtherMachine := s.stage == reachMasters
	p.causes = append(p.causes, cause{host: h.Name, finding: f, step: s, waits: isOtherStep || isOtherMachine})
	p.add(s)
}

// add adds a step unless the route has it. A step that several causes share is as urgent as the most urgent of them.
func (p *planner) add(s step) {
	i := slices.IndexFunc(p.steps, func(known step) bool { return known.Advice == s.Advice })
	if i < 0 {
		p.steps = append(p.steps, s)
		return
	}
	known := &p.steps[i]
	for _, host := range s.Hosts {
		if !slices.Contains(known.Hosts, host) {
			known.Hosts = append(slices.Clip(known.Hosts), host)
		}
	}
	if s.stage < known.stage {
		known.stage = s.stage
		known.Kind = s.Kind
	}
}

// patienceWith returns how long a repair waits for a finding to go away. If one of its runs has ended with something
// that only a person can remove, that run has already waited.
func (p *planner) patienceWith(f engine.Finding) time.Duration {
	for _, run := range p.taken {
		for _, h := range run.Hosts {
			if rules[f.Code].treatment != transient && (Host{Findings: h.Findings}).has(f.Code) {
				return 0
			}
		}
	}
	return rules[f.Code].patience
}

// stepFor returns the step that deals with a finding. fix is what would fix it in a cluster without other problems.
func (p *planner) stepFor(h Host, f engine.Finding, fix advice.Advice) step {
	switch rules[f.Code].treatment {
	case elsewhere:
		return forPerson(reachAPI, fix)
	case obstacle, failure:
		return forPerson(p.stageOfObstacle(h, f), fix, h.Name)
	case refusal:
		return forPerson(rules[f.Code].at, fix)
	case transient:
		return step{advice.Step{Kind: advice.KindWait, Hosts: []string{h.Name}, Advice: fix}, await}
	}
	switch {
	case h.isMemberThatNobodySignsFor() && (renewsEtcd(fix) || leavesCertificateToPerson(f)):
		return p.stepForDamagedMember(h, f)
	case h.awaitsPerson && concernsFilesOfHost(f, fix):
		return p.stepBeforeRuns(h, f)
	case !p.caFix.IsZero() && fix == p.caFix:
		return automatic(mendCAs, fix)
	case h.isAboutExternalEtcd(f) && needsPerson(fix):
		return forPerson(p.stageOfEtcdByHand(), fix, h.hostsToActOn(f)...)
	case f.Code == codes.OwnKubeconfig && !fix.HasCommand(): // That file is on this machine, and not on the host.
		return forPerson(byHand, fix)
	case fix.Verb != advice.VerbRun && fix.Verb != advice.VerbKubeconfig:
		return forPerson(byHand, fix, h.Name)
	case fix.Verb == advice.VerbRun && h.isWorker() && p.hasOnlyWorkers():
		return forPerson(reachMasters, startFromMaster(h), h.Name)
	case p.waitsForCAs(fix):
		return automatic(mendCAs, p.caFix)
	case isRenewal(fix):
		return p.renewalStep(h, fix)
	}
	return automatic(cmp.Or(rules[f.Code].at, stageOfCommand(h, f, fix)), fix)
}

// stageOfObstacle says when a person has to remove an obstacle.
func (p *planner) stageOfObstacle(h Host, f engine.Finding) stage {
	// A person who takes the steps had better turn swap off first. A repair does not wait for that.
	hasFailed := rules[f.Code].treatment == failure || f.Code == codes.Swap && h.isDownForSwap() && p.forRepair
	switch {
	case h.isEtcdHost():
		return p.stageOfEtcdByHand()
	case hasFailed && p.mendsOthersFirst():
		return startFailed
	case h.isWorker():
		return prepareWorkers
	}
	return removeObstacles
}

// stageOfCommand says when to run a command that is no renewal, and needs no other one before it.
func stageOfCommand(h Host, f engine.Finding, fix advice.Advice) stage {
	switch {
	case isRotation(fix):
		return mendByRotation
	case f.OnlyDue && fix.Runs(advice.ExternalEtcd) && h.isEtcdHost():
		return maintainMembers
	case f.OnlyDue && fix.Runs(advice.ExternalEtcd):
		return maintainEtcdClient
	case f.OnlyDue:
		return maintain
	case fix.Verb == advice.VerbKubeconfig:
		return updateKubeconfig
	case h.isWorker() || fix.Runs(advice.Kubelets):
		return repairWorkers
	}
	return repairSeparately
}

// waitsForCAs reports whether a run signs certificates or restores CAs, so that caFix must take its place.
func (p *planner) waitsForCAs(run advice.Advice) bool {
	switch {
	case p.caFix.IsZero():
		return false
	case isRotation(run):
		return !isRotation(p.caFix) // Each stage installs the keys that a host has lost.
	case run.Runs(advice.Restore):
		return p.caFix.Runs(advice.Restore)
	}
	return isRenewal(run) || run.Runs(advice.Extend, advice.ExternalEtcd)
}

// renewalStep returns the step for what the playbook renew would fix on a host in a cluster that works.
func (p *planner) renewalStep(h Host, renew advice.Advice) step {
	run := p.renewal(renew)
	switch {
	case run.Limit != "" && h.isDown() && !p.etcdHasExpired(): // Without etcd, that master cannot start.
		return automatic(repairDownFirst, run)
	case run.Limit != "": // The masters that are down have findings of their own.
		run = renew
	}
	if p.damaged || run.Runs(advice.Recover) {
		return automatic(renewMasters, run)
	}
	return automatic(maintain, run)
}

// addRenewalWithoutFinding adds a renewal for each host that has work for one, and has no finding that says so.
func (p *planner) addRenewalWithoutFinding() {
	if !p.caFix.IsZero() {
		return
	}
	for _, h := range p.hosts {
		if !h.hasWorkForRenewal() {
			continue
		}
		needed := p.renewalStep(h, advice.Run(advice.Renew))
		if !p.hasStep(func(s step) bool { return isRenewal(s.Advice) && s.Advice.Limit == needed.Advice.Limit }) {
			p.add(needed)
		}
	}
}

// addStopped adds the step that finishes an operation. That comes before any other run, unless it has already
// failed because of damage that a run can repair.
func (p *planner) addStopped() {
	stopped := p.stopped
	if stopped == nil || len(p.hosts) == 0 {
		return
	}
	finish := step{advice.Step{Kind: advice.KindRepair, Advice: stopped.Finish}, finishOperation}
	if stopped.NeedsPerson || !stopped.Finish.HasCommand() {
		finish.Kind = advice.KindPerson
	}
	if stopped.What == "" {
		p.replaceRuns(stopped.Playbook, finish)
		return
	}
	repairsAnything := func(s step) bool {
		return s.Kind == advice.KindRepair && s.Advice.Verb == advice.VerbRun && s.stage <= renewMasters
	}
	repairsMasters := func(s step) bool {
		return repairsAnything(s) && s.Advice.Runs(advice.Renew, advice.Recover, advice.Restore)
	}
	repairComesFirst := stopped.FailedAgain && slices.ContainsFunc(p.steps, repairsAnything) ||
		stopped.StoppedByGate && slices.ContainsFunc(p.steps, repairsMasters)
	restoration := slices.IndexFunc(p.steps, func(s step) bool { return s.Advice.Runs(advice.Restore) })
	switch {
	case repairComesFirst:
		finish.stage = finishAfterRepair
	case isRotation(advice.Run(stopped.Playbook)) && restoration >= 0:
		finish = p.restoreInPlaceOfRotation(restoration)
	default:
		p.replaceRuns(stopped.Playbook, finish)
	}
	p.causes = slices.Insert(p.causes, 0, p.unfinished(finish))
	p.add(finish)
}

// restoreInPlaceOfRotation lets the step with an index, which restores CAs, take over the locks of a rotation that
// has stopped. That rotation would fail at the master whose CA is wrong. Nothing is lost by giving it up, because the
// next run of a rotation reads its stage from the hosts.
func (p *planner) restoreInPlaceOfRotation(index int) step {
	restore := p.steps[index].Advice
	takeOver := restore.After(display.Message("the rotation that has stopped cannot go on until all masters have the same CAs, so take over its locks"))
	takeOver.BreakLock = true
	first := forPerson(finishOperation, takeOver)
	p.steps[index] = first
	for i, c := range p.causes {
		if c.step.Advice == restore {
			p.causes[i].step = first
		}
	}
	return first
}

// replaceRuns lets the step that finishes an operation take the place of new runs of its playbook.
func (p *planner) replaceRuns(playbook string, finish step) {
	if !finish.Advice.HasCommand() {
		return
	}
	for i, c := range p.causes {
		if c.step.Advice.Runs(playbook) {
			p.causes[i].step = finish
			p.causes[i].waits = true
			p.add(finish)
		}
	}
	if slices.ContainsFunc(p.steps, func(s step) bool { return s.Advice == finish.Advice }) {
		p.steps = slices.DeleteFunc(p.steps, func(s step) bool { return s.Advice.Runs(playbook) })
	}
}

// addAbsentMasters adds the step for masters without which no run can work.
func (p *planner) addAbsentMasters() {
	unreachable := p.unreachable()
	switch {
	case len(unreachable) > 0 && p.canGoOnWithoutUnreachable():
		p.add(forPerson(reachMasters, advice.Reach(unreachable...)))
	case len(unreachable) > 0:
		p.add(forPerson(reachMasters, advice.Manual(display.Message("cannot reach %s, and a run needs more than half of the masters: start them, "+
			"or see with 'certbook ping' why they cannot be reached", display.Names(unreachable, 0)))))
	case len(p.empty()) > 0 && p.needsRecovery() && !p.canGoOnWithoutUnreachable():
		p.add(forPerson(reachMasters, advice.Manual(display.Message("Kubernetes has no files on %s, and a run needs more than half of the masters: "+
			"restore them from a backup, or take a host that is no master out of the inventory", display.Names(p.empty(), 0)))))
	}
}

// result returns the route, with commands that select this cluster.
func (p *planner) result() route {
	for i := range p.causes {
		p.causes[i].step.Advice = p.selecting(p.causes[i].step.Advice)
	}
	for i := range p.steps {
		p.steps[i].Advice = p.selecting(p.steps[i].Advice)
	}
	return route{causes: p.causes, steps: p.steps}
}

// selecting returns the advice for this cluster only, since a run is for one cluster. A run leaves out the hosts on
// which it could only fail.
func (c *cluster) selecting(a advice.Advice) advice.Advice {
	if a.Verb == advice.VerbRun && c.masters != "" {
		a.Masters = c.masters
	}
	if threshold := c.thresholdForKubelets(); threshold != "" && signsCertificates(a) && a.Variable("kubelet_before") == "" {
		a.Set = advice.Join(append(a.Set.List(), "kubelet_before="+threshold)...)
	}
	worksOnWorkers := a.Runs(advice.Kubelets, advice.Extend, advice.Restore)
	hopeless := append(c.empty(), c.namesOf(func(h Host) bool { return h.awaitsPerson && (worksOnWorkers || !h.isWorker()) })...)
	if a.Verb == advice.VerbRun && a.Limit == "" && len(hopeless) > 0 {
		a.Limit = advice.Without(hopeless...)
	}
	return a
}

// advised returns the finding of a cause with advice that can be followed now: its own step, or the first step of the
// route if that has to be taken before.
func (r route) advised(c cause, complete func(advice.Advice) advice.Advice) engine.Finding {
	own, now := ownAdvice(c.finding), c.step.Advice
	f := c.finding
	f.Waits = c.waits
	first := r.steps[0]
	if now.HasCommand() && first.stage.holdsUpOthers() && first.stage < c.step.stage && first.Advice != now {
		f.Waits = true
		now = first.Advice
	}
	f = f.With(complete(now))
	f.Own = advice.Advice{}
	if own.HasCommand() && withoutFlags(own) != withoutFlags(now) {
		f.Own = complete(own)
	}
	return f
}

// automatic returns a step that 'certbook repair' takes, unless its advice needs a person.
func automatic(at stage, a advice.Advice) step {
	switch {
	case needsPerson(a), at == byHand:
		return forPerson(at, a)
	case at == maintainEtcdClient, at == maintain, at == maintainMembers:
		return step{advice.Step{Kind: advice.KindRoutine, Advice: a}, at}
	}
	return step{advice.Step{Kind: advice.KindRepair, Advice: a}, at}
}

func forPerson(at stage, a advice.Advice, hosts ...string) step {
	return step{advice.Step{Kind: advice.KindPerson, Hosts: hosts, Advice: a}, at}
}

// needsPerson reports whether somebody has to act before a command, or has to decide on it because it rotates a key or
// overrules a guard.
func needsPerson(a advice.Advice) bool {
	overrulesGuard := a.Variable("adopt") != "" || a.Variable("minority") != ""
	return a.NeedsPerson() || isRotation(a) || overrulesGuard
}

// startFromMaster returns the advice for a worker on which somebody has started Certbook.
func startFromMaster(worker Host) advice.Advice {
	name := advice.Join(cmp.Or(worker.Expiry.Node, "WORKER"))
	return advice.Manual(display.Message("this is a worker, and only a master can sign its certificate; start from a master, or from a machine that "+
		"reaches both over SSH, with the master's address in place of MASTER: 'certbook repair -i MASTER,%s --masters MASTER --workers %[1]s'", name))
}
