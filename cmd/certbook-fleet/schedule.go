package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"certbook/schema/advice"
	"certbook/schema/display"

	"github.com/spf13/cobra"
	"go.temporal.io/api/enums/v1"
	"go.temporal.io/api/serviceerror"
	"go.temporal.io/sdk/client"
	"go.temporal.io/sdk/temporal"
)

func scheduleCommand(conn *connection) *cobra.Command {
	var o order
	var cron string
	var remove bool
	cmd := &cobra.Command{
		Use:   "schedule FILE",
		Short: "Schedule regular rollouts in Temporal",
		Long: `Sets, shows or removes the schedule of a fleet. Each time, a worker rereads the
fleet file and starts a rollout, unless one is still running. One that waits for
an approval looks at its clusters again.`,
		Example: `  certbook-fleet schedule fleet.yaml --cron '30 2 * * *'
  certbook-fleet schedule fleet.yaml --cron 'CRON_TZ=Asia/Seoul 0 3 * * MON'`,
		Args: arguments(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			changed := cmd.Flags().Changed
			switch set := changed("cron"); {
			case set && (remove || cron == ""):
				return wrongUsage{display.Errorf("--cron needs times, and excludes --remove; write it like --cron '30 2 * * *'")}
			case !set && slices.ContainsFunc([]string{"playbook", "set", "absent-after", "lost-after"}, changed):
				return wrongUsage{display.Errorf("these flags are stored with the times; give --cron, too")}
			case set:
				if _, err := o.load(args[0]); err != nil {
					return err
				}
			}
			s, err := conn.openNamed(cmd, args[0])
			if err != nil {
				return err
			}
			defer s.Close()
			err = s.schedule(cmd.Context(), o, cron, remove)
			if _, none := errors.AsType[*serviceerror.NotFound](err); none {
				return advice.WithNext(display.Errorf("%q has no schedule", s.name), advice.Manual(s.command("schedule", "--cron", "30 2 * * *")))
			} else if _, invalid := errors.AsType[*serviceerror.InvalidArgument](err); invalid {
				return wrongUsage{display.Errorf("--cron %q: %v; write it like --cron '30 2 * * *'", cron, err)}
			}
			return err
		},
	}
	o.flags(cmd.Flags())
	cmd.Flags().StringVar(&cron, "cron", "", "the `times`, as in a crontab; in UTC, unless they begin with CRON_TZ=ZONE")
	cmd.Flags().BoolVar(&remove, "remove", false, "remove the schedule; a running rollout continues")
	return cmd
}

func (s session) schedule(ctx context.Context, o order, cron string, remove bool) error {
	handle := s.ScheduleClient().GetHandle(ctx, fleetID(s.name))
	if remove {
		if _, err := handle.Describe(ctx); err != nil {
			return err
		}
		if err := handle.Delete(ctx); err != nil {
			return err
		}
		fmt.Fprintln(s.out, "Removed the schedule.")
		return nil
	}
	if cron != "" {
		spec := client.ScheduleSpec{CronExpressions: temporalCron(cron)}
		action := &client.ScheduleWorkflowAction{ID: "certbook-scheduled/" + s.name, TaskQueue: fleetID(s.name), Workflow: scheduledWorkflow, Args: []any{o},
			WorkflowExecutionTimeout: time.Hour} // workers that come back later start nothing at an unexpected time
		_, err := s.ScheduleClient().Create(ctx, client.ScheduleOptions{ID: handle.GetID(), Spec: spec, Action: action, Overlap: enums.SCHEDULE_OVERLAP_POLICY_SKIP, CatchupWindow: time.Hour})
		if errors.Is(err, temporal.ErrScheduleAlreadyRunning) {
			err = handle.Update(ctx, client.ScheduleUpdateOptions{DoUpdate: func(old client.ScheduleUpdateInput) (*client.ScheduleUpdate, error) {
				old.Description.Schedule.Spec, old.Description.Schedule.Action = &spec, action
				return &client.ScheduleUpdate{Schedule: &old.Description.Schedule}, nil
			}})
		}
		if err != nil {
			return err
		}
	}
	described, err := handle.Describe(ctx)
	switch {
	case err != nil:
		return err
	case described.Schedule.State.Paused:
		return display.Errorf("the schedule %s is paused in Temporal, so it starts no rollout", handle.GetID())
	case len(described.Info.NextActionTimes) == 0:
		return display.Errorf("the times of the schedule never come; set others with --cron")
	}
	fmt.Fprintf(s.out, "The next rollout of %s starts at %s.\n", s.name, described.Info.NextActionTimes[0].UTC().Format("2006-01-02 15:04 MST"))
	return nil
}
