package external

// Prepares does nothing.
//
// Deprecated: see [certbook/engine.Spec.Effect].
func (*RequestCerts) Prepares() {}

// Prepares does nothing.
//
// Deprecated: see [certbook/engine.Spec.Effect].
func (*SignCerts) Prepares() {}
