package launch

import (
	"errors"

	"certbook/schema/display"
)

// Why a job could not begin, for [errors.Is].
var (
	ErrInvalid     = errors.New("invalid options or documents")
	ErrNoLog       = errors.New("the run directory cannot be written to")
	ErrInterrupted = display.Errorf("interrupted") // at a question, or while waiting for another run
)

// usageError is an [ErrInvalid].
type usageError struct{ error }

func (e usageError) Unwrap() []error { return []error{e.error, ErrInvalid} }

// logError is an [ErrNoLog].
type logError struct{ error }

func (e logError) Unwrap() []error { return []error{e.error, ErrNoLog} }
