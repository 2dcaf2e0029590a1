package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"certbook/engine/report"
	"certbook/engine/timer"
	"certbook/playbooks/launch"
	"certbook/schema/display"
)

// maxWait is how long an unattended run waits for another run to end.
const maxWait = time.Hour

// unattended runs the job for a timer. If there is nothing to do it prints nothing.
func (l job) unattended(ctx context.Context, playbook string) error {
	surviveSIGPIPE()
	var r result
	l, err := l.load(ctx, playbook)
	if err == nil {
		r, err = l.execute(ctx, false, func(ctx context.Context, ctl launch.Control) (*launch.Result, error) {
			ctl.Workers = l.BasedOn() == "renew"
			return l.Unattended(ctx, maxWait, ctl)
		})
	}
	switch {
	case errors.Is(err, launch.ErrInterrupted):
		return &exitError{code: 130, text: display.Message("interrupted while waiting for another run; nothing was changed")}
	case err != nil:
		launch.New(l.settings).NotStarted(ctx, err)
		return err
	case !r.Report.Run.Plan:
		return l.finish(ctx, r)
	case r.Outcome.OK() && r.Attention:
		return &exitError{code: r.attentionCode(), text: cmp.Or(r.News, urgentProblems(r), strings.Join(r.Unfinished, "\n"))}
	}
	return l.outcome(r)
}

// urgentProblems says why a timer fails on the days on which it does not repeat its message.
func urgentProblems(r result) string {
	var lines []string
	for _, problem := range report.Problems(r.Report) {
		if problem.Urgent {
			lines = append(lines, display.Names(problem.Hosts, 8)+": "+problem.What, "next: "+problem.Cure)
		}
	}
	return strings.Join(lines, "\n")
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
