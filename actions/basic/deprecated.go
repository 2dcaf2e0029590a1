package basic

// Waits does nothing.
//
// Deprecated: see [certbook/engine.Spec.Effect].
func (*Confirm) Waits() {}

// Printed returns what the engine shows of the step.
//
// Deprecated: the report of the step has it.
func (a *RunCommand) Printed() string { return a.Describe().Printed }

// UndoLine returns the command that Revert runs.
//
// Deprecated: use the field Undo.
func (a *RunCommand) UndoLine() string { return a.Describe().Undo }

// Printed returns what the engine shows of the step.
//
// Deprecated: the report of the step has it.
func (a *HTTPRequest) Printed() string { return a.Describe().Printed }

// UndoLine returns the request that Revert sends.
//
// Deprecated: use the field Undo.
func (a *HTTPRequest) UndoLine() string { return a.Describe().Undo }

// IgnoreLeftovers makes the command run even if the path in Creates exists.
//
// Deprecated: in a run, the action finds out by itself that it has failed before.
func (a *RunCommand) IgnoreLeftovers() { a.hasFailed = true }
