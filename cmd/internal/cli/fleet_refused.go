package cli

import (
	"context"
	"errors"

	"certbook/cmd/internal/fleet"
	"certbook/cmd/internal/fleet/standalone"
	fleetview "certbook/cmd/internal/fleet/view"
	"certbook/playbooks/launch"
	"certbook/schema/display"
)

// afterRefusal does what the timer of a fleet still owes if its documents are refused. It recovers the expired clusters,
// reads the dates of all, and adds what has happened to the reason.
func (j *fleetJob) afterRefusal(ctx context.Context, reason error, dismiss []string) error {
	surviveSIGPIPE()
	recovery := *j
	recovery.Controller = j.DespiteRefusal()
	hasLeftChanges, news := recovery.recoverExpired(ctx, dismiss)
	if errors.Is(news, launch.ErrInterrupted) {
		return reason
	}
	j.readDates(ctx)
	reason = errors.Join(reason, news)
	if hasLeftChanges { // That is the worse news.
		return &exitError{code: 5, text: reason.Error()}
	}
	return reason
}

// recoverExpired rolls the recovery out. news has a line for each cluster that has expired.
func (j *fleetJob) recoverExpired(ctx context.Context, dismiss []string) (hasLeftChanges bool, news error) {
	signalled, stop := untilSignal(ctx)
	news = j.LimitToExpired(signalled, j.playbook)
	isInterrupted := signalled.Err() != nil
	stop()
	if isInterrupted {
		return false, launch.ErrInterrupted
	}
	if len(j.Fleet.Clusters) == 0 {
		return false, news
	}

	order := standalone.Order{Playbook: launch.RecoveryOf(j.playbook), Unattended: true, Dismiss: dismiss}
	order.Command = j.repeatCommand().Add("--unattended").String()
	doc, _, _, err := j.roll(ctx, order)
	if err != nil {
		return false, errors.Join(news, err)
	}
	for _, c := range doc.Clusters[:len(j.Fleet.Clusters)] { // The rest are those for which the rollout waits.
		line := display.Message("its certificates have expired, and the recovery has not succeeded: %s", c.State)
		switch fleet.Outcome(c.State) {
		case fleet.NotDue:
			continue
		case fleet.Changed:
			line = display.Message("its certificates had expired, and run %s has recovered it", c.Run)
		}
		news = errors.Join(news, display.Errorf("%s: %s", c.Name, line))
	}
	doc.RunCommand = order.Command
	return doc.ExitCode() == 5, errors.Join(news, j.print(doc))
}

// readDates puts into the status and the metrics what 'certbook fleet check' would.
func (j *fleetJob) readDates(ctx context.Context) {
	doc, err := j.survey(ctx, func(ctx context.Context, done func()) (*fleetview.FleetDocument, error) {
		return j.DespiteRefusal().Check(ctx, "", done)
	})
	if err != nil { // A signal has come, and the refusal is reported all the same.
		return
	}
	if status, err := j.Status(); err == nil { // 'fleet status' reports a rollout that cannot be read.
		doc.ShowRollout(status)
	}
	_ = j.WriteMetrics(doc, j.reporting.metrics) // recordFailure writes that file next, and reports the error.
}
