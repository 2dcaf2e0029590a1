package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"certbook/actions"
	"certbook/actions/access"
	"certbook/actions/certs/overview"
	"certbook/engine"
	"certbook/engine/report"
	"certbook/playbooks/launch"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// A repair prints what is wrong, the route, the result of each run, and how the cluster is at the end. The steps of the
// runs and their warnings are in the audit logs.

const mostHosts = 8

func (r *repair) style() report.Style { return r.prompts.std.style(r.prompts.std.out, r.verbose) }

// say prints a sentence.
func (r *repair) say(text string) {
	fmt.Fprintln(r.prompts.std.out, display.Wrap(display.Line(text), r.style().Width, 0))
}

// show prints the causes and the route. With again, it ends with the command that goes on later.
func (r *repair) show(found look, again bool) error {
	command := func(args ...string) string {
		if args[0] == "repair" && !again {
			return ""
		}
		return r.command(args...)
	}
	err := overview.RouteText(r.prompts.std.out, found.Overview, r.style(), command)
	overview.Errors(r.prompts.std.err, found.Overview, mostHosts)
	return err
}

// showAndConfirm returns nil if the repair may begin.
func (r *repair) showAndConfirm(ctx context.Context, found look, createsKubeconfig bool) error {
	if err := r.show(found, false); err != nil {
		return err
	}
	if createsKubeconfig {
		r.say(r.style().Say("You have no kubeconfig here, so you will get a copy of admin.conf in %s.", strings.Join(access.OwnFiles(), ", ")))
	}
	if r.yes {
		return nil
	}
	if !r.prompts.std.terminal() {
		return usageError{display.Errorf("no terminal to ask for confirmation; to take these steps, add --yes")}
	}
	fmt.Fprintln(r.prompts.std.err)
	yes, err := r.prompts.Confirm(ctx, display.Message("Take these steps?"))
	if err == nil && !yes {
		return &exitError{code: 1, text: display.Message("cancelled, nothing was changed")}
	}
	return err
}

func (r *repair) announce(step advice.Step) {
	style := r.style()
	fmt.Fprintf(r.prompts.std.out, "\n==> %s\n", display.Wrap(display.Line(style.Text(step.Purpose())), style.Width, 4))
}

func (r *repair) sayWaiting(found look) {
	style := r.style()
	for _, h := range found.Hosts {
		if i := slices.IndexFunc(h.Findings, func(f engine.Finding) bool { return f.Advised() == found.Route()[0].Advice }); i >= 0 {
			r.say(h.Host + ": " + style.Text(h.Findings[i].What))
			break
		}
	}
	r.say(style.Say("No cause is known, and it may still be starting. Waiting for up to %s.", style.Duration(startTime)))
}

// afterRun prints the result of a run. The error is nil if the repair can go on.
func (r *repair) afterRun(ctx context.Context, l job, rep result) error {
	if rep.Outcome == launch.Interrupted {
		return &exitError{code: signalCode(rep.signal), text: errRepairInterrupted.text}
	}
	if rep.Outcome == launch.Busy || rep.Outcome == launch.Waiting { // The error says what to wait for.
		return l.finish(ctx, rep)
	}
	std, style := r.prompts.std, r.style()
	report.Result(std.out, r.withoutFindings(rep.Report), style)
	if err := errors.Join(rep.LogErr, l.copyCheckpoint(ctx, rep)); err != nil {
		return err
	}
	switch hint := l.windowHint(rep); {
	case rep.Outcome == launch.Postponed, rep.Outcome.OK() && hint != "":
		return &exitError{code: 3, text: strings.TrimSpace(display.Message("the repair was postponed") + "\n" + hint)}
	case rep.Outcome.OK():
		return nil
	}
	fmt.Fprintln(std.err, style.Say("audit log: %s", rep.Log))
	if len(rep.Next) == 0 {
		rep.Next = []string{display.Message("remove that cause, then go on with: %s", r.command("repair"))}
	}
	return l.outcome(rep)
}

// withoutFindings returns a copy of a run's report that has no findings. The next check finds most of them again, unless
// they are gone. The others are kept for the end, such as a Secret with an expired copy of a certificate.
func (r *repair) withoutFindings(rep *engine.Report) *engine.Report {
	if r.leftOver == nil {
		r.leftOver = &engine.Report{Hosts: map[string]*engine.HostReport{}}
	}
	registry := actions.Registry(actions.Context{})
	shown := *rep
	shown.Hosts = map[string]*engine.HostReport{}
	for name, h := range rep.Hosts {
		without := *h
		without.Findings = nil
		shown.Hosts[name] = &without

		isCheckedAgain := func(f engine.Finding) bool {
			_, hasNoOwnCode := registry[f.Code]
			return !hasNoOwnCode || f.Advised().HasCommand() || f.Code == "check-expiry" || f.Code == "verify-certs"
		}
		if r.leftOver.Hosts[name] == nil {
			r.leftOver.Order = append(r.leftOver.Order, name)
		}
		r.leftOver.Hosts[name] = &engine.HostReport{Findings: slices.DeleteFunc(slices.Clone(h.Findings), isCheckedAgain)}
	}
	slices.Sort(r.leftOver.Order)
	return &shown
}

func (r *repair) sayUpdated(request access.Request, updated *launch.Result) {
	if r.verbose || updated.Attention {
		printKubeconfig(r.prompts.std, request, updated)
		return
	}
	r.say(r.style().Say("updated %s; an old file is kept beside it", strings.Join(request.Files, ", ")))
}

// sayWhyStepIsLeft explains a route that begins with a step which the repair has already taken.
func (r *repair) sayWhyStepIsLeft(step advice.Step) {
	style := r.style()
	if step.Advice.Runs(advice.RotateCA, advice.RotateSAKey) && r.lastRunHasChanged {
		r.say(style.Say("The rotation is not over. With restart=none, a run makes only one stage: restart the components, and then go on."))
		return
	}
	r.say(style.Say("Step 1 has been taken, and has not helped. 'certbook audit show' says what it has done."))
}

// end prints how the cluster is now, and returns the error for the exit code.
func (r *repair) end(found look) error {
	style := r.style()
	if len(r.taken) > 0 {
		fmt.Fprintln(r.prompts.std.out)
	}
	if err := r.show(found, true); err != nil {
		return err
	}
	if route := found.Route(); len(route) > 0 && slices.Contains(r.taken, route[0].Advice) {
		r.sayWhyStepIsLeft(route[0])
	}
	if err := checkOutcome(r.job, found.result, found.Overview); err != nil {
		return err
	}
	if len(found.Route()) > 0 {
		return &exitError{code: 3}
	}
	if r.leftOver != nil && len(report.Problems(r.leftOver)) > 0 {
		report.Findings(r.prompts.std.out, r.leftOver, style)
		return &exitError{code: 3}
	}
	if len(r.taken) == 0 {
		r.say(style.Say("There is nothing to repair."))
	}
	if !hasOwnKubeconfig() {
		fmt.Fprintln(r.prompts.std.out, display.Labeled(style.Say("You have no kubeconfig here. To get one:"), r.Scope().Complete(advice.Advice{Verb: advice.VerbKubeconfig}).Command(), style.Width))
	}
	return nil
}
