package history

import "certbook/engine"

// upgraded returns a function that passes the events of one log to add, as this version would have
// written them.
//
// The first release did not say whether all steps of a play had ended on a host. They had if its outcome
// was ok, unless another host of the batch had failed, which may have stopped this one halfway.
func upgraded(add func(engine.Event)) func(engine.Event) {
	failed := false
	return func(e engine.Event) {
		switch e.Kind {
		case engine.BatchStarted:
			failed = false
		case engine.StepFailed, engine.HostUnreachable, engine.LockLost:
			failed = true
		case engine.HostFinished:
			e.Ended = e.Ended || e.Outcome == engine.OutcomeOK && !failed
		}
		add(e)
	}
}
