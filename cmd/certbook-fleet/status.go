package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"strings"
	"time"

	"certbook/cmd/internal/fleet"
	"certbook/cmd/internal/fleet/view"
	"certbook/engine/report"
	"certbook/schema/display"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.temporal.io/api/enums/v1"
)

// answerTime is how long a command waits for a worker, which may have to replay a history first.
const answerTime = 2 * time.Minute

// showing says how to show a status.
type showing struct {
	output    string
	wait, all bool
}

func (o *showing) flags(f *pflag.FlagSet) {
	f.BoolVar(&o.wait, "wait", false, "wait until the rollout has ended or needs an approval")
	f.BoolVar(&o.all, "all", false, "list every cluster")
}

func statusCommand(conn *connection) *cobra.Command {
	var o showing
	cmd := &cobra.Command{
		Use:   "status FILE|FLEET",
		Short: "Show the running or the last rollout",
		Args:  arguments(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if o.output != "text" && o.output != "json" {
				return wrongUsage{display.Errorf("--output %q is unknown; use text or json", o.output)}
			}
			s, err := conn.openNamed(cmd, args[0])
			if err != nil {
				return err
			}
			defer s.Close()
			return s.status(cmd.Context(), o)
		},
	}
	o.flags(cmd.Flags())
	cmd.Flags().StringVarP(&o.output, "output", "o", "text", "output `format`: text, or json as in 'certbook fleet status'")
	return cmd
}

func hasEnded(phase fleet.Phase) bool { return fleet.Decision{Phase: phase}.Ended() }

func goesOnByItself(phase fleet.Phase) bool { return !hasEnded(phase) && phase != fleet.Approval }

func (s session) status(ctx context.Context, o showing) error {
	now, phase, err := s.current(ctx)
	pause := time.Second / 4
	for err == nil && o.wait && goesOnByItself(phase) {
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
		now, phase, err = s.current(ctx)
		pause = min(pause*5/4, 15*time.Second)
	}
	if err != nil {
		return err
	}
	doc := s.document(now, phase)
	if o.output == "json" {
		err = json.NewEncoder(s.out).Encode(doc)
	} else {
		err = s.print(doc, o.all)
	}
	if err != nil {
		return err
	}
	if !hasEnded(phase) {
		return exitCode(3)
	}
	doc.Command = view.Run // whose exit code tells how it has ended
	return exitCode(doc.ExitCode())
}

func (s session) print(doc *view.FleetDocument, all bool) error {
	var text strings.Builder
	_ = doc.Text(&text, report.Style{Language: language()}, all) // it writes to memory
	_, err := io.WriteString(s.out, display.Text(text.String()))
	return err
}

// current returns the state of the running rollout, which a worker has, or else that of the last one.
func (s session) current(ctx context.Context) (state, fleet.Phase, error) {
	now, err := ended(ctx, s, s.name)
	if err == nil {
		return now, now.Phase(), nil
	}
	if !errors.Is(err, errRunning) {
		return now, "", s.explain(err)
	}
	if now, err = s.query(ctx); err != nil {
		return now, "", err
	}
	if phase := now.Phase(); !hasEnded(phase) {
		return now, phase, nil
	}
	return now, fleet.Working, nil // it is about to end, or to continue as a new workflow
}

func (s session) query(ctx context.Context) (now state, err error) {
	queue, err := s.DescribeTaskQueue(ctx, fleetID(s.name), enums.TASK_QUEUE_TYPE_WORKFLOW)
	if err != nil {
		return now, err
	}
	patience := answerTime
	if len(queue.GetPollers()) == 0 { // or the server has just started
		patience = 10 * time.Second
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	answer, err := s.QueryWorkflow(ctx, fleetID(s.name), "", statusQuery)
	if err != nil {
		return now, display.Errorf("the rollout of %q has not ended, but no worker answers: %v; start 'certbook-fleet worker' at each site", s.name, err)
	}
	err = answer.Get(&now)
	return now, err
}

// explain adds to an error of [ended] what to do.
func (s session) explain(err error) error {
	switch {
	case errors.Is(err, errNone):
		return display.Errorf("Temporal has no rollout of %q, or no longer; start one with 'certbook-fleet start'", s.name)
	case errors.Is(err, errAborted):
		return display.Errorf("the last rollout of %q was terminated in Temporal, so its result is unknown; start another with 'certbook-fleet start'", s.name)
	}
	return err
}
