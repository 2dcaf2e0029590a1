package restart

// Waits does nothing.
//
// Deprecated: see [certbook/engine.Spec.Effect].
func (*WaitReady) Waits() {}
