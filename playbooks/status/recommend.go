package status

import (
	"slices"
	"strings"

	"certbook/actions/certs"
	"certbook/actions/kube/catalog"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/playbooks/status/diagnosis"
	"certbook/playbooks/status/overview"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// recommendation is the advice with which a run has ended. The status repeats it until something newer is known.
type recommendation struct {
	Run   string          `json:"run"`
	Steps []advice.Advice `json:"steps,omitempty"`

	IsForCluster bool `json:"for_cluster,omitempty"` // It allows for the state of the cluster, and for its other runs.
}

// Recommend returns what to do after a run or a plan that has failed or was postponed, and keeps that for the status and the
// notification. There are at most two steps. The run is among runs, with its outcome, unless it has no log.
func (c *Cluster) Recommend(
	rep *engine.Report, origin engine.Origin, runs history.Runs, scope advice.Scope,
) []advice.Advice {
	g := goalOf(rep, origin, runs, scope)
	// A new run would be refused, even without the host that is away.
	awaitsHost := len(c.visit.unreachable) > 0 && g.finish.Verb == advice.VerbRun && !g.finish.Runs(advice.Recover) && !origin.BreakLock
	if missed := runs.MissedCleanups(c.Keys().Has); awaitsHost && len(missed) > 0 {
		g = Stopped{Operation: missed[0].Operation, Halfway: true}.loggedGoal(scope)
	}
	var before []advice.Step
	if c.visit.hasCheck && !g.needsNoDiagnosis {
		if earlier, found := LastStopped(runs, c.Keys().Has); found && g.isPartOf(earlier) {
			g = earlier.loggedGoal(scope)
			g.needsFix = true
		}
		before = c.stepsBefore(g, Circumstances(runs, c.Keys().Has, scope))
	}
	steps := c.choose(g, before, scope)
	c.memory.Recommended, c.Next = recommendation{rep.Run.ID, steps, c.visit.hasCheck}, sentences(steps)
	c.nextSteps = steps
	return steps
}

// choose is the one function that decides what to recommend. It returns the command that finishes the goal, and one
// alternative. If something has to be done before that command, that takes the place of the alternative.
func (c Cluster) choose(g goal, before []advice.Step, scope advice.Scope) []advice.Advice {
	repair := repairOf(before, scope).After(display.Message("repair the cluster"))
	if g.finish.Verb == advice.VerbRepair {
		repair = g.finish
	}
	if g.instead.Command() == g.finish.Command() {
		g.instead = advice.Advice{}
	}
	needsRepair := slices.ContainsFunc(before, isRepair)
	if g.goesBack { // Each command of a route leads forward.
		before = slices.DeleteFunc(slices.Clone(before), func(s advice.Step) bool { return s.Advice.HasCommand() })
		if needsRepair && g.instead.Set == "" {
			g.instead = repair.After(display.Message("or stop going back, and repair the cluster"))
		}
		needsRepair = false
	}
	command := g.finish
	if needsRepair {
		command = repair
	}
	if steps := c.reachHosts(g, command, repair); steps != nil {
		return steps
	}

	switch {
	case len(before) == 0 && g.needsFix && g.finish.HasCommand():
		return withoutZero(g.finish.After(display.Message("fix the problem, then %s", g.finish.Text)), g.instead)
	case len(before) == 0:
		return withoutZero(g.finish, g.instead)
	case g.isWayOut && before[0].Advice.Verb == advice.VerbRepair: // Both change a variable, so one of them is enough.
		return orInstead(g.finish, before[0].Worded())
	case !isRepair(before[0]):
		return inOrder(before[0].Worded(), command)
	case !g.isPartOfRepair():
		return inOrder(repair, g.finish)
	case repair.Verb != advice.VerbRepair:
		return withoutZero(repair)
	}
	return orInstead(repair, before[0].Worded())
}

// repairOf returns the command that takes the steps of a route. If a repair would not follow the site's procedure, it
// returns the first run among them.
func repairOf(route []advice.Step, scope advice.Scope) advice.Advice {
	if slices.ContainsFunc(route, advice.Step.NeedsOwnCommand) {
		return route[slices.IndexFunc(route, advice.Step.IsAutomatic)].Advice
	}
	return scope.Complete(advice.Advice{Verb: advice.VerbRepair})
}

func orInstead(first, alternative advice.Advice) []advice.Advice {
	return []advice.Advice{first, alternative.After(display.Message("or instead, %s", alternative.Text))}
}

// isRepair reports whether a step is a run for something that has stopped working.
func isRepair(s advice.Step) bool {
	return s.Kind == advice.KindRepair && s.Advice.Verb == advice.VerbRun
}

// inOrder returns two steps of which the first has to be done before the second. The second may be zero.
func inOrder(first, second advice.Advice) []advice.Advice {
	return append([]advice.Advice{first.After(display.Message("first, %s", first.Text))}, then(second)...)
}

// then returns a step as one that follows another, or nothing if it is zero.
func then(step advice.Advice) []advice.Advice {
	if step.IsZero() {
		return nil
	}
	return []advice.Advice{step.After(display.Message("then %s", step.Text))}
}

func withoutZero(steps ...advice.Advice) []advice.Advice {
	return slices.DeleteFunc(steps, advice.Advice.IsZero)
}

func sentences(steps []advice.Advice) (lines []string) {
	for _, step := range steps {
		lines = append(lines, step.String())
	}
	return lines
}

// stepsBefore returns those steps towards a healthy cluster that come before a goal. What is only due never does.
func (c Cluster) stepsBefore(g goal, circumstances diagnosis.Circumstances) []advice.Step {
	if circumstances.Stopped != nil {
		stopped := *circumstances.Stopped
		stopped.Obstacle = advice.Advice{} // It only repeats the error.
		if last := g.operation.Last(); g.operation.Owns(stopped.Run) || stopped.Playbook == last.Origin.Invocation.Identity() {
			stopped.Finish = advice.Resume(last.ID) // This marks the place of the goal in the route.
		}
		circumstances.Stopped = &stopped
	}
	found := c.overview().Diagnosed(circumstances)
	route := found.Route()
	end := slices.IndexFunc(route, g.isReachedBy)
	if end < 0 { // What only a person can do after the last command has nothing to do with the failure.
		end = len(route)
		for end > 0 && !route[end-1].Advice.HasCommand() && route[end-1].Advice != found.FirstStep() {
			end--
		}
	}
	return slices.DeleteFunc(slices.Clone(route[:end]), func(s advice.Step) bool {
		// An example is the next stage of a rotation.
		isDecision := s.Kind == advice.KindPerson && s.Advice.HasCommand()
		// The error about a lock names the run that holds it.
		isInError := g.finish.IsZero() && s.Advice.Run != ""
		return s.Kind == advice.KindRoutine || isDecision && g.hookFailed || isInError
	})
}

// reachHosts returns a command with what to do first about hosts that cannot be reached while others can, and the one
// that goes on without them. It returns nil if there are no such hosts.
func (c Cluster) reachHosts(g goal, command, repair advice.Advice) []advice.Advice {
	var names []string
	masters, lostMasters := 0, 0
	for _, h := range c.Hosts {
		switch {
		case h.Unreachable:
			names = append(names, h.Host)
			masters++
			lostMasters++
		case slices.Contains(c.visit.unreachable, h.Host):
			names = append(names, h.Host)
		case mayBeMaster(h):
			masters++
		}
	}
	noHostAnswers := len(names) == len(c.Hosts)
	names = union(names, c.visit.unreachable...) // A check leaves out the workers that it cannot reach.

	isBegun := len(g.operation.Attempts) > 0 // Otherwise the command is the one that looks for those hosts again.
	if len(names) == 0 || noHostAnswers || !isBegun {
		return nil
	}
	lost := display.Names(names, most)
	if !command.HasCommand() {
		return []advice.Advice{advice.Reach(names...)}
	}
	start := command.After(display.Message("start %s, then %s", lost, command.Text))
	in := g.operation.Last().Origin.Invocation
	if isCopy := in.Playbook != in.Identity(); command.Verb == advice.VerbResume && g.isPartOfRepair() && !isCopy {
		command = repair
	}
	command.Limit = strings.TrimPrefix(command.Limit+","+advice.Without(names...), ",")
	needsEtcd := lostMasters > 0 && (command.Verb == advice.VerbRepair || command.Runs(advice.Renew, advice.Recover))
	switch quorum := masters/2 + 1; {
	case command.Verb == advice.VerbResume, isRotation(g.operation.Last().Origin.Invocation.Identity()): // These cannot leave out a host.
		return []advice.Advice{start}
	case !needsEtcd:
		return []advice.Advice{start, command.After(display.Message("or go on without %s", lost))}
	case masters-lostMasters < quorum && slices.ContainsFunc(c.Hosts, usesExternalEtcd): // Its data is not on the masters.
		return []advice.Advice{start}
	case masters-lostMasters < quorum:
		return []advice.Advice{start, advice.Manual(display.Message(
			"etcd needs %d of these %d masters for a quorum: with fewer, new certificates "+
				"cannot restore the cluster; only if the others no longer exist, "+
				"restore a snapshot ('etcdutl snapshot restore'), which Certbook does not do", quorum, masters))}
	}
	return []advice.Advice{start, command.After(display.Message(
		"or, if %s no longer exists, go on without it", lost))}
}

// usesExternalEtcd reports whether a host is known to run an API server, but no member of etcd.
func usesExternalEtcd(h overview.HostCheck) bool {
	has := func(name string) bool {
		return slices.ContainsFunc(h.Expiry.Certificates, func(c certs.Certificate) bool { return c.Name == name })
	}
	return h.Expiry != nil && has(catalog.APIServing) && !has(catalog.EtcdServer)
}

// mayBeMaster reports whether a host is not known to be a worker or an etcd host. A worker has no fingerprint of CAs.
func mayBeMaster(h overview.HostCheck) bool {
	return h.Expiry == nil || h.Expiry.CAs != "" && !h.Expiry.EtcdHost
}
