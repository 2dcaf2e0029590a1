package cli

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"certbook/actions/access"
	"certbook/actions/certs/overview"
	"certbook/engine"
	"certbook/engine/report/live"
	"certbook/playbooks/launch"
	"certbook/schema/advice"
	"certbook/schema/display"

	"github.com/spf13/pflag"
)

// repair follows the route of the diagnosis. It decides nothing about the cluster itself: it takes the first step, looks
// again, and goes on until no step is left or the next one needs a person.
type repair struct {
	job                      // It has the user's inventory, overlays and variables. Each run copies them from here.
	command overview.Command // It returns a command line with the user's flags.
	cluster *launch.Cluster  // It has read the inventory, which may have come through a pipe.

	taken    []advice.Advice // A command that has not helped is not started again.
	leftOver *engine.Report  // It has the findings of the runs that a check does not look for.

	lastRunHasChanged bool // The last run has succeeded, and has changed something.
}

// look is one check of the cluster.
type look struct {
	result
	overview.Overview
}

func (r *repair) run(ctx context.Context) error {
	found, err := r.firstLook(ctx)
	if err != nil {
		return err
	}
	if _, canBegin := r.nextStep(found); !canBegin {
		return r.end(found)
	}
	needsKubeconfig := r.isOnMaster() && !hasOwnKubeconfig()
	if err := r.showAndConfirm(ctx, found, needsKubeconfig); err != nil {
		return err
	}
	surviveSIGPIPE()
	for step, more := r.nextStep(found); more; step, more = r.nextStep(found) {
		if err := r.take(ctx, step); err != nil {
			return err
		}
		if found, err = r.lookUntilStarted(ctx); err != nil {
			return err
		}
	}
	if needsKubeconfig && found.Repair().IsZero() && !hasOwnKubeconfig() {
		if err := r.take(ctx, advice.Step{Advice: advice.Advice{Verb: advice.VerbKubeconfig}}); err != nil {
			return err
		}
	}
	return r.end(found)
}

// firstLook checks the cluster. If masters cannot be reached, it asks whether to go on without them.
func (r *repair) firstLook(ctx context.Context) (look, error) {
	found, err := r.lookUntilStarted(ctx)
	if err != nil {
		return look{}, err
	}
	var unreachable []string
	for _, h := range found.Hosts {
		if h.Unreachable {
			unreachable = append(unreachable, h.Host)
		}
	}
	route := found.Route()
	othersAreEnough := len(unreachable) > 0 && route[0].Advice == advice.Reach(unreachable...)
	if !othersAreEnough || r.yes || !r.prompts.std.terminal() {
		return found, nil
	}
	overview.Errors(r.prompts.std.err, found.Overview, mostHosts)
	yes, err := r.prompts.Confirm(ctx, display.Message("Go on without %s?", display.Names(unreachable, mostHosts)))
	if err != nil || !yes {
		return found, err
	}
	without := advice.Without(unreachable...)
	withAllHosts := r.command
	r.command = func(args ...string) string { return withAllHosts(append(args, "--limit", without)...) }
	renewal := advice.Run(advice.Renew)
	renewal.Limit = without
	if r.Job, err = r.Follow(ctx, renewal); err != nil {
		return look{}, err
	}
	return r.lookUntilStarted(ctx)
}

// How long a control plane gets to start while no reason is known why it should not, and how often it is asked.
const (
	startTime    = 2 * time.Minute
	lookInterval = 2 * time.Second
)

// lookUntilStarted checks the cluster until nothing is left that may still be starting.
func (r *repair) lookUntilStarted(ctx context.Context) (look, error) {
	deadline := time.Now().Add(startTime)
	for isFirst := true; ; isFirst = false {
		found, err := r.look(ctx)
		if err != nil {
			return look{}, err
		}
		route := found.Route()
		isStarting := len(route) > 0 && route[0].Kind == advice.KindWait
		if !isStarting || time.Now().After(deadline) {
			return found, nil
		}
		if isFirst {
			r.sayWaiting(found)
		}
		if err := pause(ctx, lookInterval); err != nil {
			return look{}, err
		}
	}
}

// pause waits for some time, or until a signal arrives.
func pause(ctx context.Context, d time.Duration) error {
	ctx, stop := untilSignal(ctx)
	defer stop()
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return errRepairInterrupted
	}
}

var errRepairInterrupted = &exitError{code: 130, text: display.Message("interrupted; run the same command again to go on")}

func (r *repair) look(ctx context.Context) (look, error) {
	check, err := r.Follow(ctx, advice.Check())
	if err != nil {
		return look{}, err
	}
	rep, err := r.execute(ctx, true, func(ctx context.Context, ctl launch.Control) (*launch.Result, error) {
		return check.Check(ctx, "", launch.Control{Stop: ctl.Stop, Workers: true})
	})
	if err != nil {
		return look{}, err
	}
	if rep.Outcome == launch.Interrupted {
		return look{}, errRepairInterrupted
	}
	r.Diagnose(rep.Result)
	found := look{rep, overview.New(rep.Report, time.Now())}
	found.Language = r.style().Language
	return found, nil
}

// nextStep returns the first step of the route, unless it is for a person or has been taken without effect.
func (r *repair) nextStep(found look) (step advice.Step, exists bool) {
	route := found.Route()
	if len(route) == 0 || !route[0].IsAutomatic() || slices.Contains(r.taken, route[0].Advice) {
		return advice.Step{}, false
	}
	return route[0], true
}

// take starts the command of a step. The error is nil if the repair can go on.
func (r *repair) take(ctx context.Context, step advice.Step) (err error) {
	r.taken = append(r.taken, step.Advice)
	r.announce(step)
	if step.Advice.Verb == advice.VerbKubeconfig {
		return r.updateKubeconfig(ctx, step.Advice)
	}
	l := r.job
	if l.Job, err = r.Follow(ctx, step.Advice); err != nil {
		return err
	}
	isQuiet := !r.verbose && live.Mode(r.progress) == live.Auto
	rep, err := l.execute(ctx, isQuiet, l.Run)
	if err != nil {
		return err
	}
	r.lastRunHasChanged = rep.Outcome == launch.Changed
	return r.afterRun(ctx, l, rep)
}

func (r *repair) updateKubeconfig(ctx context.Context, update advice.Advice) error {
	request := access.Request{Confirmed: true}
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.ParseErrorsAllowlist.UnknownFlags = true // The others choose the hosts, as the job does.
	flags.StringArrayVar(&request.Files, "kubeconfig", access.OwnFiles(), "")
	flags.StringVar(&request.Context, "context", "", "")
	if err := flags.Parse(update.Flags.List()); err != nil {
		return err
	}
	ctx, done := untilSignal(ctx)
	defer done()
	updated, err := r.cluster.Kubeconfig(ctx, request, false)
	if err != nil {
		return err
	}
	if !updated.Outcome.OK() {
		return r.outcome(result{Result: updated})
	}
	r.sayUpdated(request, updated)
	return updated.LogErr
}

// isOnMaster reports whether the repair works on the machine on which it was started.
func (r *repair) isOnMaster() bool { return r.settings.Inventory == "" && r.settings.Root == "/" }

func hasOwnKubeconfig() bool {
	return slices.ContainsFunc(access.OwnFiles(), func(name string) bool {
		_, err := os.Stat(name)
		return !errors.Is(err, os.ErrNotExist)
	})
}
