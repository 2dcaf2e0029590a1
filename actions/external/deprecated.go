package external

import (
	"certbook/actions/renew"
	"certbook/engine"
)

// Prepares does nothing.
//
// Deprecated: see [certbook/engine.Spec.Effect].
func (*RequestCerts) Prepares() {}

// Prepares does nothing.
//
// Deprecated: see [certbook/engine.Spec.Effect].
func (*SignCerts) Prepares() {}

// InstallCertsSpec describes the action install-certs.
//
// Deprecated: use [InstallCertsSpecFor].
func InstallCertsSpec() engine.Spec { return InstallCertsSpecFor(renew.Operator{}) }
