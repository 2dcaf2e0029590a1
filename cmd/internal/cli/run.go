package cli

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"certbook/engine/report"
	"certbook/engine/timer"
	"certbook/playbooks/launch"
	"certbook/playbooks/status"
	"certbook/playbooks/status/overview"
	"certbook/schema/advice/command"
	"certbook/schema/display"

	"github.com/spf13/cobra"
)

func runCommand(std streams) *cobra.Command {
	var docs documents
	var opt options
	cmd := &cobra.Command{
		Use:        "run [PLAYBOOK|PLAN]",
		SuggestFor: []string{"renew", "apply", "start"},
		Short:      "Run a playbook (default: renew, which renews certificates)",
		Long: `Renews the certificates that expire within 30 days, on this node or on those
that -i names. It shows the plan and asks before it changes anything; without a
terminal it needs --yes. If they have expired already, use 'certbook repair'.

To renew certificates that are not due yet, add --set force=true. For the other
variables that --set takes, see 'certbook playbooks renew --vars'.

Ctrl-C stops the run after the current step, and a second Ctrl-C stops it at
once. 'certbook resume' finishes it later.

PLAYBOOK selects a task other than renew: the name of a built-in playbook
('certbook playbooks' lists them), or the path of a file.

PLAN is a file from 'certbook plan --out'. It is run with the flags that it was
made with, if the run would change exactly what the plan says; otherwise run
says what has changed since, and does nothing. To run a plan from another
machine, give its playbook, inventory and variables, and add --expect FILE.

A run that changes something locks its hosts first, and fails if another run has
locked one of them ('certbook locks' lists the locks).

The audit log of the run is RUN-DIR/RUN/audit.jsonl. With --sign-key, signed
checkpoints are stored next to it; see 'certbook audit verify --help'.`,
		Example: `  certbook run
  certbook run -i inventory.yaml
  certbook run -i inventory.yaml --set force=true
  certbook plan -i inventory.yaml --out plan.json && certbook run plan.json
  certbook run ./mine.yaml -i inventory.yaml -f site.yaml -l m1`,
		Args: arguments(0, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return runPlaybook(cmd.Context(), std, docs, opt, playbookName(args))
		},
	}
	docs.flags(cmd.Flags())
	opt.runFlags(cmd.Flags())
	cmd.Flags().StringVar(&opt.expect, "expect", "", "run only if the changes are exactly those of the saved plan in `file`")
	opt.unattendedFlags(cmd.Flags())
	return cmd
}

func playbookName(args []string) string {
	if len(args) == 0 {
		return "renew"
	}
	return args[0]
}

func runPlaybook(ctx context.Context, std streams, docs documents, opt options, playbook string) error {
	if opt.isUnattended() {
		return runUnattended(ctx, std, docs, opt, playbook)
	}
	if err := opt.check(); err != nil {
		return err
	}
	run := newJob(std, docs, opt)
	var err error
	if run.expected, err = expectedPlan(&run.settings, opt, &playbook); err != nil {
		return err
	}
	if run, err = run.load(ctx, playbook); err != nil {
		return err
	}
	run.playbook = playbook
	if opt.try {
		return run.rehearse(ctx, docs, playbook)
	}
	return run.run(ctx)
}

// run runs the plan. If another one is expected, it first compares them. Unless --yes was given,
// it shows the plan and asks for confirmation.
func (l job) run(ctx context.Context) error {
	if !l.yes || l.expected != nil {
		if err := l.confirmPlan(ctx); err != nil {
			return err
		}
	}
	surviveSIGPIPE()
	rep, err := l.execute(ctx, false, l.Run)
	if err != nil {
		return err
	}
	return l.finish(ctx, rep)
}

// confirmPlan finds out what the run would change, compares that with the expected plan, if
// any, and unless --yes was given shows it and asks. The error is nil if the run may start.
func (l job) confirmPlan(ctx context.Context) error {
	std := l.prompts.std
	if !l.yes && !std.terminal() {
		if _, err := l.Compile(); err != nil {
			return err
		}
		if l.playbook == "" {
			return usageError{display.Errorf("no terminal to ask for confirmation; use --yes")}
		}
		if reason := l.WhyWait(nil); reason != "" {
			return usageError{withNext(display.Errorf("no terminal to ask for confirmation"), reason)}
		}
		return usageError{display.Errorf("no terminal to ask for confirmation; check the plan with '%s', then use --yes", l.planCommand())}
	}
	rep, err := l.dryRun(ctx)
	if err != nil {
		return err
	}
	if rep.Outcome == launch.Interrupted { // it has not seen everything
		return l.outcome(rep)
	}
	onlyWaitsAtGate := rep.Outcome == launch.Waiting && rep.toApprove().Err == nil // The run says so itself.
	if rep.Err == nil || onlyWaitsAtGate && l.yes {
		if err := l.checkExpected(rep.toApprove()); err != nil || l.yes {
			return err
		}
		if rep.Outcome != launch.Due {
			l.printLacking(rep)
			return nil // the run verifies that, and reports what needs attention
		}
		rep = rep.toApprove() // A gate may open while the user reads the plan.
	}
	style := std.style(std.err, l.verbose)
	if rep.Origin.Resumes != "" {
		found := overview.New(rep.Report, time.Now())
		found.Language = style.Language
		fmt.Fprintln(std.err, display.Wrap(found.Resuming(rep.Origin.Playbook)+".", style.Width, 0))
	}
	l.prompts.out.Warned(rep.Report)
	if rep.Err != nil {
		report.Plan(std.err, rep.shownBeforeNext(), style)
		return l.failedPlan(rep, display.Message("the run was not started"))
	}
	report.PlanDetails(std.err, rep.Report, style)
	fmt.Fprintln(std.err)
	printCluster(std, rep.Origin)
	report.Summary(std.err, rep.Report, style) // It comes last, because the beginning of a long plan leaves the screen.
	l.printLacking(rep)
	yes, err := l.prompts.Confirm(ctx, display.Message("Run this plan?"))
	if err != nil {
		return err
	}
	if !yes {
		return &exitError{code: 1, text: display.Message("cancelled, nothing was changed")}
	}
	return nil
}

// printLacking names the gates and hooks of the site that the run after a plan would lack.
func (l job) printLacking(plan result) {
	printDifferences(l.prompts.std, l.Lacks(plan.Result), nil)
}

// printDifferences prints how a command differs from the old one of its cluster.
func printDifferences(std streams, warnings, notes []string) {
	for _, note := range notes {
		fmt.Fprintln(std.err, std.layout(display.Message("note: %s", note)))
	}
	for _, warning := range warnings {
		fmt.Fprintln(std.err, std.layout(display.Message("warning: %s", warning)))
	}
}

// layout translates a message for the standard error, and breaks its lines.
func (std streams) layout(message string) string {
	style := std.style(std.err, false)
	return display.Fix(display.Line(style.Text(message)), style.Width, 2)
}

// failedPlan returns the error for a plan that was shown and would fail. It does not repeat what the
// plan says, only what else has failed, or if there is nothing else, the given text.
func (l job) failedPlan(rep result, text string) error {
	err := l.outcome(rep)
	if exit, ok := errors.AsType[*exitError](err); ok && rep.Outcome != launch.Interrupted {
		exit.text = cmp.Or(l.shownError(rep, report.OtherFailures(rep.Report)), text)
	}
	return err
}

// finish prints the report of a run, and returns the error for its exit code.
func (l job) finish(ctx context.Context, rep result) error {
	std := l.prompts.std
	if rep.LogErr != nil {
		rep.Next = append([]string{adviceForUnwritable(l.runDir)}, rep.Next[:min(1, len(rep.Next))]...)
	}
	l.holdAdviceBack(rep)
	printErr := l.printReport(rep)
	style := std.style(std.err, false)
	l.printWhereToLook(rep)
	for _, hint := range []string{l.kubeconfigHint(rep), l.timerHint(rep)} {
		if hint != "" {
			fmt.Fprintln(std.err, hint)
		}
	}
	for _, line := range rep.Unfinished {
		fmt.Fprintln(std.err, display.Fix(style.Scope.Text(display.English, line), style.Width, 2))
	}
	if rep.Outcome == launch.Postponed { // It has no error that could carry them.
		for _, step := range rep.Next {
			fmt.Fprintln(std.err, nextLine(step, style))
		}
	}
	copyErr := l.copyCheckpoint(ctx, rep)
	if outcome := l.outcome(rep); outcome != nil {
		return outcome
	}
	return errors.Join(printErr, rep.LogErr, copyErr)
}

// timerHint tells somebody at a terminal who has renewed certificates how to have that done by a timer, or why none is
// suggested, unless this machine has one.
func (l job) timerHint(rep result) string {
	in, style := rep.Origin.Invocation, l.prompts.std.style(l.prompts.std.err, false)
	isAtTerminal := !l.forTimer && style.Width > 0
	isRenewal := rep.Origin.Undoes == "" && (in.BasedOn == "" || in.BasedOn == playbookName(nil)) // A recovery is not.
	if !isAtTerminal || !isRenewal {
		return ""
	}
	hasRenewed := rep.Outcome.OK() && status.Of(rep.Report, in, time.Now()).Run.Renewed > 0
	if !hasRenewed || timer.Installed(timer.Dir) {
		return ""
	}
	if why := l.WhyNoTimer(rep.Result); why != "" {
		return display.Wrap(display.Line(style.Text(why)), style.Width, 0)
	}
	install := command.New("install-timer").ForUser()
	if strings.ContainsAny(in.Playbook, "/.") { // It is a file.
		install = install.Add(in.Playbook)
	}
	return display.Labeled(style.Say("to renew automatically from now on:"), install.Add(l.RepeatFlags()...).String(), style.Width)
}

// printReport prints the report of a run. The JSON form includes what to do next.
func (l job) printReport(rep result) error {
	var text bytes.Buffer
	if l.output == "json" {
		if err := report.JSON(&text, rep.Report, rep.Next...); err != nil {
			return err
		}
	} else {
		style := l.prompts.std.style(l.prompts.std.out, l.verbose)
		report.Result(&text, rep.shownAfterRun(), style)
		found := overview.New(rep.Report, time.Now())
		found.Language = style.Language
		hasFoundNothing := rep.Outcome.OK() && found.NoMaster()
		if (len(rep.Report.Postponed()) > 0 || hasFoundNothing) && found.Sentence() != "" {
			fmt.Fprintln(&text, display.Wrap(found.Sentence(), style.Width, 0))
		}
		if again := found.RenewedAgain(); again != "" && rep.Origin.Undoes != "" && rep.Outcome.OK() {
			fmt.Fprintln(&text, display.Wrap(again, style.Width, 0))
		}
	}
	if _, err := l.prompts.std.out.Write(text.Bytes()); err != nil { // the run itself succeeded
		return &exitError{code: 3, text: display.Message("cannot print the report: %v; see the audit log for what was done", err)}
	}
	return nil
}
