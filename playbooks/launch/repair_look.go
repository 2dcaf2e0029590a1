package launch

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"time"

	"certbook/actions/access"
	"certbook/actions/certs/overview"
	"certbook/engine"
	"certbook/engine/report"
	"certbook/playbooks/internal/documents"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// This file has the checks of a repair, and completes their routes.

// firstLook checks the cluster. If masters cannot be reached, it asks whether to go on without them.
func (r *repair) firstLook(ctx context.Context) error {
	if err := r.lookUntilStarted(ctx); err != nil {
		return err
	}
	var unreachable []string
	for _, h := range overview.New(r.Check.Report, time.Now()).Hosts {
		if h.Unreachable {
			unreachable = append(unreachable, h.Host)
		}
	}
	othersAreEnough := len(unreachable) > 0 && r.Check.Report.Route[0].Advice == advice.Reach(unreachable...)
	if !othersAreEnough || !r.canAsk() {
		return nil
	}
	if err := r.Show(r.Check); err != nil {
		return err
	}
	yes, err := r.options().Prompter.Confirm(ctx, display.Message("Go on without %s?", display.Names(unreachable, 8)))
	if err != nil || !yes {
		return err
	}
	renewal := advice.Run(advice.Renew)
	renewal.Limit = advice.Without(unreachable...)
	if r.site, err = r.site.Follow(ctx, renewal); err != nil {
		return err
	}
	return r.lookUntilStarted(ctx)
}

const (
	startTime    = 2 * time.Minute  // A control plane gets so long to start, while no reason is known why it should not.
	balancerTime = 20 * time.Second // A load balancer gets so long to notice API servers that have just started.
	lookInterval = 2 * time.Second  // The repair pauses so long between two checks.
)

// lookUntilStarted checks the cluster until nothing is left that may still be starting.
func (r *repair) lookUntilStarted(ctx context.Context) (err error) {
	o := r.options()
	o.BreakLock = false
	if r.checker, err = r.site.loadAdvised(ctx, advice.Check(), o); err != nil {
		return err
	}
	if _, err := r.Start(ctx, r.checker, advice.Step{Advice: advice.Check()}, r.look); err != nil || r.patience() == 0 {
		return err
	}
	host, cause := firstCause(r.Check.Report)
	why := display.Message("%s; no cause is known, and it may still be starting, so the repair waits for up to %s",
		display.Message("%s: %s", host, cause.What), display.Duration(r.patience()))
	_, err = r.Start(ctx, r.checker, advice.Step{Kind: advice.KindWait, Advice: advice.Check().After(why)}, r.await)
	return err
}

// patience returns how long the cause of the route's first step may take to go away by itself. It is 0 for most causes.
func (r *repair) patience() time.Duration {
	route := r.Check.Report.Route
	_, cause := firstCause(r.Check.Report)
	hasWaitedForBalancer := func(taken TakenStep) bool {
		return slices.ContainsFunc(report.Problems(taken.Result.Report), func(n report.Note) bool { return blamesBalancer(n.Finding) })
	}
	switch {
	case len(route) == 0 || r.DryRun:
		return 0
	case route[0].Kind == advice.KindWait:
		return startTime
	case blamesBalancer(cause) && !slices.ContainsFunc(r.Steps, hasWaitedForBalancer):
		return balancerTime
	}
	return 0
}

func blamesBalancer(f engine.Finding) bool { return f.Code == "balancer-down" }

// firstCause returns a finding that the first step of a check's route is for, and its host.
func firstCause(check *engine.Report) (host string, cause engine.Finding) {
	for _, problem := range report.Problems(check) {
		if len(check.Route) > 0 && problem.Advised() == check.Route[0].Advice {
			return problem.Hosts[0], problem.Finding
		}
	}
	return "", engine.Finding{}
}

// await repeats the check while something may be starting. The control plane and the load balancer each get their time.
func (r *repair) await(ctx context.Context, ctl Control) (*Result, error) {
	waited := map[time.Duration]time.Duration{} // by the limit of the wait
	for limit := r.patience(); waited[limit] < limit; limit = r.patience() {
		began := time.Now()
		select {
		case <-time.After(lookInterval):
		case <-ctl.Stop:
			return nil, ErrInterrupted
		case <-ctx.Done():
			return nil, ErrInterrupted
		}
		if _, err := r.look(ctx, ctl); err != nil {
			return nil, err
		}
		waited[limit] += time.Since(began)
	}
	return r.Check, nil
}

// look checks the cluster once, and gives the result the route of the repair.
func (r *repair) look(ctx context.Context, ctl Control) (*Result, error) {
	check, err := r.checker.Check(ctx, "", Control{Stop: ctl.Stop, Workers: true, Undiagnosed: true})
	if err != nil {
		return nil, err
	}
	if check.Outcome == Interrupted {
		return nil, ErrInterrupted
	}
	rep := check.Report
	r.addFindingsOfRuns(rep)
	r.site.adviser().DiagnoseForRepair(rep, r.site.cluster.allRuns())
	for i, step := range rep.Route {
		rep.Route[i].Advice = r.withOwnFlags(step.Advice)
	}
	rep.Route = r.withNewKubeconfig(rep.Route)
	r.Check = check
	return check, nil
}

// addFindingsOfRuns adds to a check what only the runs of the repair have looked for, such as a Secret with an expired
// copy of a certificate. A finding without a code of its own has the name of its action as its code. It stands until
// that action has looked again.
func (r *repair) addFindingsOfRuns(check *engine.Report) {
	lookedAgain := actionsOf(check)
	for _, taken := range slices.Backward(r.Steps) {
		rep, looked := taken.Result.Report, actionsOf(taken.Result.Report)
		for _, name := range rep.Order {
			host := check.Hosts[name]
			if host == nil {
				host = check.Hosts[check.Order[0]]
			}
			host.Findings = append(host.Findings, slices.DeleteFunc(slices.Clone(rep.Hosts[name].Findings), func(f engine.Finding) bool {
				isOnlyKnownToRun := f.Code == "" || slices.Contains(looked, f.Code) && !slices.Contains(lookedAgain, f.Code)
				return !isOnlyKnownToRun || f.Advised().HasCommand()
			})...)
		}
		lookedAgain = append(lookedAgain, looked...)
	}
}

// actionsOf returns the actions of the steps that a run has not skipped.
func actionsOf(rep *engine.Report) (actions []string) {
	for _, steps := range rep.Steps {
		for _, step := range steps {
			if step.Status != engine.StatusSkipped {
				actions = append(actions, step.Action)
			}
		}
	}
	return actions
}

// withOwnFlags returns an advised run with the flags of the repair that other advice leaves out, so that the command
// which is shown does what the repair would. A rotation refuses any limit.
func (r *repair) withOwnFlags(a advice.Advice) advice.Advice {
	if a.Verb != advice.VerbRun || a.Runs(advice.RotateCA, advice.RotateSAKey) {
		return a
	}
	o := r.options()
	// If a limit of the diagnosis names hosts to work on, they were checked, and so are within that of the repair.
	if namesNoHosts := a.Limit == "" || strings.HasPrefix(a.Limit, "!"); namesNoHosts {
		a.Limit = strings.Trim(o.Limit+","+a.Limit, ",")
	}
	a.BreakLock = a.BreakLock || o.BreakLock
	return a.WithSettings(advice.Settings{Set: windowOverride(o.Set)})
}

// windowOverride returns those assignments that let a run pass a closed window.
func windowOverride(assignments []string) []string {
	isOtherVariable := func(assignment string) bool { return !strings.HasPrefix(assignment, documents.IgnoreWindow+"=") }
	return slices.DeleteFunc(slices.Clone(assignments), isOtherVariable)
}

// withNewKubeconfig adds a step that gives a kubeconfig to somebody who repairs a master on that master, and has none.
func (r *repair) withNewKubeconfig(route []advice.Step) []advice.Step {
	o, at := r.options(), len(leadingSteps(route))
	isOnMaster := o.Inventory == "" && o.Root == "/"
	staysBroken := slices.ContainsFunc(route[at:], func(s advice.Step) bool { return s.Kind == advice.KindRepair })
	exists := func(file string) bool {
		_, err := os.Stat(file)
		return !errors.Is(err, os.ErrNotExist)
	}
	if !isOnMaster || at+len(r.Steps) == 0 || staysBroken || slices.ContainsFunc(access.OwnFiles(), exists) {
		return route
	}
	purpose := display.Message("give you a copy of admin.conf in %s, since you have no kubeconfig here", strings.Join(access.OwnFiles(), ", "))
	create := r.site.Scope().Complete(advice.Advice{Verb: advice.VerbKubeconfig, Text: purpose})
	return slices.Insert(route, at, advice.Step{Kind: advice.KindRoutine, Advice: create})
}

// leadingSteps returns the steps of a route that come before the first one for a person.
func leadingSteps(route []advice.Step) []advice.Step {
	if i := slices.IndexFunc(route, func(s advice.Step) bool { return !s.IsAutomatic() }); i >= 0 {
		return route[:i]
	}
	return route
}
