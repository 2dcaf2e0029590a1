package undo

// Prepares does nothing.
//
// Deprecated: see [certbook/engine.Spec.Effect].
func (*RepairRun) Prepares() {}
