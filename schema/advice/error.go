package advice

import "strings"

// errorWithSteps is a problem together with what to do about it.
type errorWithSteps struct {
	problem error
	steps   []Advice
}

// WithNext adds to an error what the user can do next. Its text ends with a line for each step. A program that shows
// the steps in another way takes them from [SplitNext].
func WithNext(problem error, steps ...Advice) error {
	return &errorWithSteps{problem: problem, steps: steps}
}

func (e *errorWithSteps) Error() string {
	text := e.problem.Error()
	for _, step := range e.steps {
		text += step.lineOfError()
	}
	return text
}

func (e *errorWithSteps) Unwrap() error { return e.problem }

func (a Advice) lineOfError() string { return "\nnext: " + a.String() }

// SplitNext returns the text of an error without the steps of the errors that it wraps, and those steps.
func SplitNext(err error) (problems string, steps []Advice) {
	problems, steps = err.Error(), stepsIn(err)
	for _, step := range steps {
		problems = strings.Replace(problems, step.lineOfError(), "", 1)
	}
	return problems, steps
}

func stepsIn(err error) (steps []Advice) {
	switch e := err.(type) { //nolint:errorlint // This function visits the wrapped errors itself.
	case *errorWithSteps:
		return append(stepsIn(e.problem), e.steps...)
	case interface{ Unwrap() error }:
		return stepsIn(e.Unwrap())
	case interface{ Unwrap() []error }:
		for _, wrapped := range e.Unwrap() {
			steps = append(steps, stepsIn(wrapped)...)
		}
	}
	return steps
}
