package basic

// Waits does nothing.
//
// Deprecated: see [certbook/engine.Spec.Effect].
func (*Confirm) Waits() {}
