package refusal

import (
	"errors"

	"certbook/schema/advice"
)

// Final marks an error that no waiting removes, so that its step is not tried again. wayOut is what the run then
// advises in place of "fix the problem and try again": its text, and the variables that the next command needs.
func Final(err error, wayOut advice.Advice) error { return &final{err, wayOut} }

// IsFinal reports whether an error is from [Final].
func IsFinal(err error) bool { return errors.As(err, new(*final)) }

type final struct {
	error
	wayOut advice.Advice
}

// Permanent is what the engine asks of an error before it tries a step again.
func (*final) Permanent() bool { return true }

// WayOut is what the advice after a run asks of its error.
func (f *final) WayOut() advice.Advice { return f.wayOut }

func (f *final) Unwrap() error { return f.error }
