package engine

import (
	"cmp"
	"context"
	"fmt"

	"certbook/engine/internal/resume"
	"certbook/schema/display"
)

// To take over a lock ends the commands of its run. That is right for a command that runs again. But the work of one that
// the user calls done would be cut in half, so this file refuses the resume while such a command is still running.

// commandFinder is a Machine that can tell which commands of a run are still running.
type commandFinder interface {
	RunningCommands(ctx context.Context, run string) (groups []int, err error)
}

// doneCommand is a command that the user has named with --done, and whose end nobody has seen.
type doneCommand struct {
	resume.StepKey
	on string // see PlannedStep.On
}

// haveDoneCommandsEnded fails the hosts of those commands that are still running, and reports whether there is none.
func (x *execution) haveDoneCommandsEnded(ctx context.Context) bool {
	haveEnded := true
	for _, command := range x.plan.past.doneCommands {
		h := x.hosts[command.Host]
		if h == nil || h.err != nil {
			continue
		}
		if err := x.checkHasEnded(ctx, command); err != nil {
			haveEnded = false
			h.err, h.outcome = err, OutcomeUnchanged
			x.emit(Event{Kind: HostFinished, Host: h.name, Outcome: h.outcome, Error: err.Error()})
		}
	}
	return haveEnded
}

// checkHasEnded returns an error if the operation has left a running command on the machine of a step.
func (x *execution) checkHasEnded(ctx context.Context, command doneCommand) error {
	machine := x.hosts[cmp.Or(command.on, command.Host)]
	if machine == nil || x.plan.isController(machine.name) { // The controller has no lock.
		return nil
	}
	finder, canTell := machine.conn.(commandFinder)
	if !canTell {
		return nil
	}
	lock, err := machine.conn.ReadLock(ctx)
	if err != nil || lock == nil || !x.Lock.isRelated(lock.Run) {
		return err
	}
	groups, err := finder.RunningCommands(ctx, lock.Run)
	if err != nil || len(groups) == 0 {
		return err
	}
	kill := "sudo kill -s TERM --"
	for _, group := range groups {
		kill += fmt.Sprintf(" -%d", group)
	}
	return display.Errorf("the command of step %s is still running on %s, and the resume would kill it; wait until it has ended, or end it there: %s",
		command.Step, machine.name, display.Command(kill))
}
