package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"certbook/actions/access"
	"certbook/cmd/internal/live"
	"certbook/engine"
	"certbook/engine/report"
	"certbook/playbooks/launch"
	"certbook/playbooks/status/overview"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// repairPrinter prints what is wrong, the route, the result of each run, and how the cluster is at the end. The steps
// of the runs are in the audit logs.
type repairPrinter struct {
	job                      // It is the job that the repair has started last.
	command overview.Command // It returns a command line with the user's flags.

	hasTakenStep bool
	signal       os.Signal // It has interrupted the repair, or is nil.
	next         []string  // These steps follow the last run, if that was postponed.
}

func (p *repairPrinter) style() report.Style {
	return p.prompts.std.style(p.prompts.std.out, p.verbose)
}

// say prints a sentence.
func (p *repairPrinter) say(text string) {
	fmt.Fprintln(p.prompts.std.out, display.Wrap(display.Line(text), p.style().Width, 0))
}

// show prints the causes and the route of a check. With again, it ends with the command that goes on later.
func (p *repairPrinter) show(check *launch.Result, again bool) (overview.Overview, error) {
	command := func(args ...string) string {
		if args[0] == "repair" && !again {
			return ""
		}
		return p.command(args...)
	}
	found := overview.New(check.Report, time.Now())
	found.Language, found.Scope = p.style().Language, p.style().Scope
	if p.hasTakenStep {
		fmt.Fprintln(p.prompts.std.out)
	}
	err := overview.RouteText(p.prompts.std.out, found, p.style(), command)
	overview.Errors(p.prompts.std.err, found, 8)
	return found, err
}

// propose prints what the question is about.
func (p *repairPrinter) propose(check *launch.Result) error {
	_, err := p.show(check, false)
	if p.prompts.std.terminal() && !p.yes {
		fmt.Fprintln(p.prompts.std.err)
	}
	return err
}

// start does a part of the repair with its progress and its signals, and prints the result if it is a step.
func (p *repairPrinter) start(ctx context.Context, j *launch.Job, step advice.Step, work launch.Work) (*launch.Result, error) {
	p.Job = j
	style := p.style()
	switch {
	case step.Kind == advice.KindWait:
		p.say(style.Text(step.Purpose()))
	case step.IsAutomatic():
		surviveSIGPIPE()
		p.hasTakenStep = true
		fmt.Fprintf(p.prompts.std.out, "\n==> %s\n", display.Wrap(display.Line(style.Text(step.Purpose())), style.Width, 4))
	}
	showsEvents := step.IsAutomatic() && (p.verbose || live.Mode(p.progress) != live.Auto)
	rep, err := p.execute(ctx, !showsEvents, work)
	p.signal = rep.signal
	if err != nil || !step.IsAutomatic() {
		return rep.Result, err
	}
	if rep.signal != nil && rep.Outcome.OK() { // The step was too near its end to stop.
		err = launch.ErrInterrupted
	}
	return rep.Result, errors.Join(err, p.afterStep(ctx, step, rep))
}

// afterStep prints the result of a step, unless the end of the repair does.
func (p *repairPrinter) afterStep(ctx context.Context, step advice.Step, rep result) error {
	switch {
	case step.Advice.Verb == advice.VerbKubeconfig:
		p.sayUpdated(step.Advice, rep.Result)
		return nil
	case rep.Outcome == launch.Interrupted && len(report.Warnings(rep.Report)) == 0, onlyWaits(rep.Result):
		return nil
	}
	shown := withoutFindings(rep.Report)
	shown.Steps = withoutKnownWarnings(shown.Steps, step.Cost.API == advice.OutageOngoing && !p.verbose)
	report.Result(p.prompts.std.out, shown, p.style())
	p.next = rep.Next
	return p.copyCheckpoint(ctx, rep)
}

// onlyWaits reports whether a run has ended because of another run or a person. Its report says what to wait for.
func onlyWaits(r *launch.Result) bool { return r.Outcome == launch.Busy || r.Outcome == launch.Waiting }

// withoutFindings returns a copy of a run's report that has no findings. The next check has those that still stand.
func withoutFindings(rep *engine.Report) *engine.Report {
	shown := *rep
	shown.Hosts = map[string]*engine.HostReport{}
	for name, h := range rep.Hosts {
		without := *h
		without.Findings = nil
		shown.Hosts[name] = &without
	}
	if rep.LeftOut != nil {
		shown.LeftOut = withoutFindings(rep.LeftOut)
	}
	return &shown
}

// withoutKnownWarnings returns a copy of the steps of a run that lacks what the repair has said before that run: the
// warnings about the new files, and with knowsOfOutage, that the API is down.
func withoutKnownWarnings(all map[string][]*engine.StepReport, knowsOfOutage bool) map[string][]*engine.StepReport {
	shown := map[string][]*engine.StepReport{}
	for host, steps := range all {
		for _, step := range steps {
			var unwanted []string
			without := *step
			for _, change := range step.Changes {
				unwanted = slices.Concat(unwanted, change.Warnings)
			}
			without.Warnings = slices.DeleteFunc(slices.Clone(step.Warnings), func(text string) bool {
				return slices.Contains(unwanted, text) || knowsOfOutage && display.Summarize(text) == advice.SkippedWithoutAPI()
			})
			shown[host] = append(shown[host], &without)
		}
	}
	return shown
}

func (p *repairPrinter) sayUpdated(update advice.Advice, updated *launch.Result) {
	files := cmp.Or(update.Kubeconfig, strings.Join(access.OwnFiles(), ", "))
	switch {
	case !updated.Outcome.OK():
	case p.verbose || updated.Attention || updated.Outcome != launch.Changed:
		printKubeconfig(p.prompts.std, access.Request{Files: []string{files}}, updated)
	default:
		p.say(p.style().Say("updated %s; an old file is kept beside it", files))
	}
}

// end prints how the repair has ended, and returns the error for the exit code.
func (p *repairPrinter) end(ctx context.Context, repaired *launch.Repaired, err error) error {
	switch {
	case repaired.Outcome == launch.Interrupted:
		return &exitError{code: signalCode(p.signal), text: display.Message("interrupted; run the same command again to go on")}
	case errors.Is(err, launch.ErrDeclined) && !p.hasTakenStep:
		return &exitError{code: 1, text: display.Message("cancelled, nothing was changed")}
	case err != nil:
		return err
	case repaired.Outcome == launch.Postponed:
		return withNext(&exitError{code: 3, text: repaired.Reason}, p.next...)
	}
	if n := len(repaired.Steps); n > 0 && !repaired.Steps[n-1].Result.Outcome.OK() {
		return p.endWithFailure(ctx, result{Result: repaired.Steps[n-1].Result})
	}
	found, err := p.show(repaired.Check, true)
	if err != nil {
		return err
	}
	err = exitAfterCheck(p.job, result{Result: repaired.Check}, found)
	if len(found.Route()) > 0 {
		exit, _ := errors.AsType[*exitError](cmp.Or[error](err, &exitError{code: 3}))
		exit.text = cmp.Or(exit.text, repaired.Reason)
		return exit
	}
	if err == nil {
		p.sayHealthy(repaired.Check.Report, found)
	}
	hasLeftOutHook := func(step launch.TakenStep) bool { return step.Result.Report.HasLeftOutHook() }
	if err == nil && slices.ContainsFunc(repaired.Steps, hasLeftOutHook) { // No check can see that its work is missing.
		return &exitError{code: 3}
	}
	return err
}

func (p *repairPrinter) endWithFailure(ctx context.Context, rep result) error {
	if onlyWaits(rep.Result) {
		return p.finish(ctx, rep)
	}
	if rep.Log != "" {
		fmt.Fprintln(p.prompts.std.err, p.style().Say("audit log: %s", rep.Log))
	}
	if len(rep.Next) == 0 {
		rep.Next = []string{display.Message("remove that cause, then go on with: %s", p.command("repair"))}
	}
	return p.outcome(rep)
}

func (p *repairPrinter) sayHealthy(check *engine.Report, found overview.Overview) {
	style := p.style()
	othersNeedRepair := check.LeftOut != nil && len(report.Problems(check.LeftOut)) > 0
	hasWarned := slices.ContainsFunc(found.Hosts, func(h overview.HostCheck) bool { return len(h.Cluster.Warnings) > 0 })
	if !p.hasTakenStep && !othersNeedRepair && !hasWarned {
		p.say(style.Say("There is nothing to repair."))
	}
	exists := func(file string) bool {
		_, err := os.Stat(file)
		return !errors.Is(err, os.ErrNotExist)
	}
	if !slices.ContainsFunc(access.OwnFiles(), exists) {
		create := p.Scope().Complete(advice.Advice{Verb: advice.VerbKubeconfig})
		fmt.Fprintln(p.prompts.std.out, display.Labeled(style.Say("You have no kubeconfig here. To get one:"), create.ForUser().Command(), style.Width))
	}
}
