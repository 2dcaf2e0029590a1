package undo

import (
	"certbook/actions/internal/record"
	"certbook/engine"
	"context"
)

// This file undoes what copy-file has fetched from a host to the controller.

func (a *UndoRun) selection(p engine.Probe) record.Selection {
	return record.Selection{Runs: a.runs(), Host: record.OriginOf(a.workspace, p).Host, Force: a.Force}
}

// checkController adds the files on the controller to the result of Check.
func (a *UndoRun) checkController(ctx context.Context, p engine.Probe, res *engine.Result) error {
	files, conflicts, err := a.Controller.Pending(ctx, a.selection(p))
	for _, file := range files {
		change := a.undoing(file.Path+" on the controller", file.IsNew)
		change.Object = "fetched file" // A summary lists these apart from the files of the host.
		res.Changes = append(res.Changes, change)
	}
	res.Done = append(res.Done, a.fetched...)
	res.Findings = append(res.Findings, conflicts...)
	return err
}

func (a *UndoRun) undoOnController(ctx context.Context, h engine.Host) error {
	var before engine.Result
	if err := a.checkController(ctx, h, &before); err != nil {
		return err
	}
	a.fetched = before.Changes
	_, err := a.Controller.Undo(ctx, record.OriginOf(a.workspace, h), a.selection(h)) // The next Check reports the conflicts.
	return err
}
