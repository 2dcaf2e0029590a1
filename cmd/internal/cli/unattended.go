package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"certbook/engine/report"
	"certbook/engine/timer"
	"certbook/playbooks/launch"
	"certbook/schema/display"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// maxWait is how long an unattended run waits for another run to end.
const maxWait = time.Hour

// runUnattended runs a playbook for a timer. If there is nothing to do it prints nothing. However it ends, the status,
// the metrics and the channels learn of it.
func runUnattended(ctx context.Context, std streams, docs documents, opt options, playbook string) error {
	surviveSIGPIPE()
	err := opt.check()
	l := newJob(std, docs, opt)
	cluster := launch.New(l.settings)
	if err == nil {
		_, err = expectedPlan(&l.settings, opt, &playbook) // It refuses a saved plan.
	}
	if err == nil {
		l.Job, err = cluster.Load(ctx, playbook)
	}
	var r result
	if err == nil {
		r, err = l.execute(ctx, false, l.runIfDue)
	}
	if errors.Is(err, launch.ErrInterrupted) {
		err = &exitError{code: 130, text: display.Message("interrupted while waiting for another run; nothing was changed")}
	}
	if errors.Is(err, launch.ErrInvalid) {
		return l.finishRefused(ctx, cluster, playbook, err)
	}
	if err != nil {
		cluster.NotStarted(ctx, err)
		return err
	}
	etcdErr := l.finishEtcd(ctx, r)
	return l.worseOf(etcdErr, l.finishUnattended(ctx, cluster, r), r)
}

// finishRefused ends a timer whose documents are refused. It fails for that reason even if it has recovered the cluster.
func (l job) finishRefused(ctx context.Context, cluster *launch.Cluster, playbook string, refusal error) error {
	var recovery *launch.Job
	r, err := l.execute(ctx, false, func(ctx context.Context, ctl launch.Control) (r *launch.Result, err error) {
		recovery, r, err = cluster.AfterRefusal(ctx, playbook, refusal, maxWait, ctl)
		return r, err
	})
	if recovery == nil {
		return cmp.Or(err, refusal)
	}
	if l.Job = recovery; err == nil && r.Report.Run.Plan {
		err = l.outcome(r)
	} else if err == nil {
		err = l.finish(ctx, r)
	}
	if r.Result != nil && r.Outcome == launch.Manual { // Changes that are left halfway are the worse news.
		exitCode(l.prompts.std, refusal)
		return err
	}
	exitCode(l.prompts.std, err)
	return refusal
}

// finishUnattended prints the result of a timer's run or check, and returns the error for its exit code.
func (l job) finishUnattended(ctx context.Context, cluster *launch.Cluster, r result) error {
	l.holdAdviceBack(r)
	switch {
	case !r.Report.Run.Plan:
		return l.finish(ctx, r)
	case r.Outcome == launch.Interrupted:
		cluster.NotStarted(ctx, launch.ErrInterrupted)
	case r.Outcome.OK() && r.Attention:
		return attentionOfTimer(r)
	}
	return l.outcome(r)
}

func (l job) runIfDue(ctx context.Context, ctl launch.Control) (*launch.Result, error) {
	ctl.Workers = l.BasedOn() == "renew"
	return l.Unattended(ctx, maxWait, ctl)
}

// recordWrongCommandLine records the ending of an unattended run whose command line was refused, as after a typo in a
// crontab. It reads the flags that say where to record that, and skips those that it does not understand.
func recordWrongCommandLine(ctx context.Context, std streams, cmd *cobra.Command, args []string, reason error) {
	j := &fleetJob{std: std, given: pflag.NewFlagSet("", pflag.ContinueOnError)}
	flags := j.given
	flags.ParseErrorsAllowlist.UnknownFlags = true
	flags.SetOutput(io.Discard)
	j.docs.flags(flags)
	j.runFlags(flags)
	j.unattendedFlags(flags)
	_ = flags.ParseAll(args, func(flag *pflag.Flag, value string) error {
		_ = flags.Set(flag.Name, value) // A wrong value must not hide the flags after it.
		return nil
	})
	if cmd.Name() != "run" || !j.isUnattended() {
		return
	}
	_ = j.reporting.check() // The fault is recorded, too.
	if cmd.Parent().Name() == "fleet" {
		j.file = flags.Arg(2) // It follows the words "fleet run".
		j.recordFailure(ctx, reason)
		return
	}
	launch.New(newJob(std, j.docs, j.options).settings).NotStarted(ctx, reason)
}

// attentionOfTimer says why a timer needs a person. An urgent problem is also named on the days on which the timer
// does not repeat its message.
func attentionOfTimer(r result) error {
	var problems, fixes []string
	for _, problem := range report.Problems(r.Report) {
		if problem.Urgent && r.News == "" {
			problems, fixes = append(problems, display.Names(problem.Hosts, 8)+": "+problem.What), append(fixes, problem.Cure)
		}
	}
	text := cmp.Or(r.News, strings.Join(problems, "\n"), strings.Join(r.Unfinished, "\n"))
	return withNext(&exitError{code: r.attentionCode(), text: text}, fixes...)
}

// rehearse tries what a timer will need.
func (l job) rehearse(ctx context.Context, docs documents, playbook string) error {
	plan, err := l.Compile()
	if err != nil {
		return err
	}
	var windows timerWindows
	windows.add(plan)
	missesWindow := windows.checkInstalled(l.prompts.std.err, timer.Dir, docs, playbook)
	_, err = l.execute(ctx, true, l.Rehearse)
	if err := errors.Join(err, missesWindow); err != nil {
		return err
	}
	fmt.Fprintln(l.prompts.std.err, "an unattended run has what it needs")
	return nil
}
