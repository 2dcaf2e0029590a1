package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"certbook/schema"
	"certbook/schema/advice"
	"certbook/schema/display"

	"github.com/spf13/cobra"
	"go.temporal.io/sdk/client"
)

func approveCommand(conn *connection) *cobra.Command {
	var plans string
	cmd := &cobra.Command{
		Use:   "approve FILE|FLEET WAVE",
		Short: "Approve the current plans of a wave",
		Long: `Approves the current plans of a wave. The status command shows them, and prints
this command with --plans, so that it approves no others. A cluster whose plan
changes needs another approval.`,
		Args: arguments(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := conn.openNamed(cmd, args[0])
			if err != nil {
				return err
			}
			defer s.Close()
			return s.approve(cmd.Context(), args[1], plans)
		},
	}
	cmd.Flags().StringVar(&plans, "plans", "", "approve only if the plans still have this `ID`, as printed by status")
	return cmd
}

func (s session) approve(ctx context.Context, wave, plans string) error {
	if err := s.requireRunning(ctx); err != nil {
		return err
	}
	now, _, err := s.current(ctx)
	if err != nil {
		return err
	}
	var waves []string
	for _, w := range now.Waves {
		waves = append(waves, w.Name)
	}
	if !slices.Contains(waves, wave) {
		return wrongUsage{display.Errorf("the rollout has no wave %q, only %s%s", wave, display.Names(waves, 10), schema.Suggest(wave, waves))}
	}
	if plans != "" && plans != now.PlansID(wave) {
		return s.seeStatus(display.Errorf("the plans that wait in wave %q are no longer those of --plans, so nothing was approved", wave))
	}
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	var approved int
	update, err := s.UpdateWorkflow(ctx, client.UpdateWorkflowOptions{WorkflowID: fleetID(s.name), UpdateName: approveUpdate, Args: []any{wave}, WaitForStage: client.WorkflowUpdateStageCompleted})
	if err == nil {
		err = update.Get(ctx, &approved)
	}
	switch {
	case err != nil:
		return s.seeStatus(display.Errorf("the approval may not have arrived: %v", err))
	case approved == 0:
		return s.seeStatus(display.Errorf("no cluster of wave %q waits for an approval", wave))
	}
	now.printPlans(s.out, wave)
	fmt.Fprintf(s.out, "Approved the plans of %s in wave %s.\n", display.Count(approved, "cluster"), wave)
	return nil
}

func cancelCommand(conn *connection) *cobra.Command {
	return &cobra.Command{
		Use:   "cancel FILE|FLEET",
		Short: "Cancel a rollout, letting running clusters finish",
		Args:  arguments(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := conn.openNamed(cmd, args[0])
			if err != nil {
				return err
			}
			defer s.Close()
			if err := s.requireRunning(cmd.Context()); err != nil {
				return err
			}
			if err := s.CancelWorkflow(cmd.Context(), fleetID(s.name), ""); err != nil {
				return err
			}
			fmt.Fprintf(s.out, "No other cluster will start; the running ones are finished.\nnext: %s\n", s.command("status", "--wait"))
			return nil
		},
	}
}

func (s session) requireRunning(ctx context.Context) error {
	switch _, err := ended(ctx, s, s.name); {
	case errors.Is(err, errRunning):
		return nil
	case err == nil, errors.Is(err, errAborted):
		return s.seeStatus(display.Errorf("the last rollout of %q has ended", s.name))
	default:
		return s.explain(err)
	}
}

// seeStatus advises to look at the rollout after a problem.
func (s session) seeStatus(problem error) error {
	return advice.WithNext(problem, advice.Manual(s.command("status")))
}
