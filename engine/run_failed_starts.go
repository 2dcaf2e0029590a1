package engine

import (
	"cmp"
	"errors"
	"slices"

	"certbook/internal/contract"
)

// Not every setting that keeps a process from starting can be foreseen. So the log says with which changed inputs a
// process has failed to start, and a resumed run does not try the same on the next host.

// processOnHost identifies a service or a component.
type processOnHost struct{ host, process string }

func (v stepView) NoteChangedInputs(process string, inputs []string) {
	host, _ := v.Entry()
	v.s.changedInputs.Store(processOnHost{host, process}, inputs)
}

// notStarted returns [Event.NotStarted] for the error of a step.
func (s *stepRun) notStarted(err error) map[string][]string {
	failure, isOfStart := errors.AsType[*contract.StartError](err)
	if !isOfStart {
		return nil
	}
	inputs, hasChanged := s.changedInputs.Load(processOnHost{s.machine().name, failure.Process})
	if !hasChanged {
		return nil
	}
	return map[string][]string{failure.Process: inputs.([]string)}
}

// addFailedStarts folds what the end of a step says about them. A step that was cut off has not seen the result.
func (op *loggedOperation) addFailedStarts(e Event) {
	if e.CutOff {
		return
	}
	for process, inputs := range e.NotStarted {
		failed := contract.FailedStart{Host: cmp.Or(e.On, e.Host), Process: process, Inputs: inputs}
		op.failedStarts = append(op.failedStarts, failed)
	}
}

// failedStartsElsewhere returns those that the earlier attempts have seen on other hosts than that of the probe.
func (v stepView) failedStartsElsewhere() []contract.FailedStart {
	host, _ := v.Entry()
	isOwn := func(failed contract.FailedStart) bool { return failed.Host == host }
	return slices.DeleteFunc(slices.Clone(v.s.plan.past.failedStarts), isOwn)
}
