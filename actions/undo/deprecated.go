package undo

import (
	"time"

	"certbook/engine"
)

// Prepares does nothing.
//
// Deprecated: see [certbook/engine.Spec.Effect].
func (*RepairRun) Prepares() {}

// UndoRunSpec describes the action undo-run.
//
// Deprecated: use [UndoRunSpecFor].
func UndoRunSpec(now func() time.Time) engine.Spec { return UndoRunSpecFor(now, nil) }
