// Package resume decides what a resumed run does with each step on each host: run it, skip it, check
// it again, or ask the user. It does no I/O, and knows neither actions nor the format of the log.
//
// A run and the runs that resume it are the attempts of one operation. The engine describes each step
// of the plan as a [Step]: what kind of step it is, and what the logs of the earlier attempts say about
// it. [Decide] returns a [Verdict] for each.
//
// The main rule is that the past is not decided twice. On each host, Decide looks for the last step that
// has acted: it may have left a change, or it has run a harmless command, such as a drain, whose effect
// still lasts. The steps after it run as in a new run. The operation has built on the steps up to it. They
// keep their conditions and results, because acting may have altered what a condition would read now.
// docs/reference/resuming.md has a table of the cases, and the test of this package has the same rows.
package resume

// Step is one step of the plan on one host.
type Step struct {
	ID string
	Definition
	History

	// outdated is set if the step's result belongs to work that was abandoned: a rollback has worked
	// on this step or an earlier one since it ran. For a step in finally, it is set if the step ran at
	// the end of an attempt that a later one has overtaken.
	outdated bool
}

// Definition is what the playbook and the action say about a step.
type Definition struct {
	// IsCommand is set if the engine cannot see what the step does, as with run-command.
	IsCommand bool
	// ReadOnly is set if the step only looks, asks or waits.
	ReadOnly bool
	// Prepares is set if the step makes something that only a later step puts to use.
	Prepares bool
	// TakesLock is set if the step takes a lock, which is released when the run ends.
	TakesLock bool
	// MayPostpone is set if the step may leave the play to a later run, as a maintenance window does, or if it
	// only looks something up for such a gate.
	MayPostpone bool

	// Idempotent is set if the step looks at the host first, and does only what is left.
	Idempotent bool
	// ActsEachTime is set if running the step a second time has its effect a second time.
	ActsEachTime bool

	// RestartsEachTime is set for a restart that cannot tell from the host whether it has already happened.
	RestartsEachTime bool
	// IsRoutine is set for a hook, and for a step of a built-in playbook. Such a step hardly cuts the connection.
	IsRoutine bool

	// Once is set if the step runs on one host of the play for all of them.
	Once bool
	// OnOtherMachine is set if the step runs on the controller or on another host.
	OnOtherMachine bool
	// MayFail is set if the step has on_error: warn.
	MayFail bool

	// Name is what expressions call the step. The items of a step with each have the same name.
	Name string
	// Reads has the names of the steps whose results the expressions of this step read.
	Reads []string
}

// History is what the logs of the earlier attempts say about a step. It is zero if none has reached it.
type History struct {
	Reached bool
	Status  Status

	// Failed is set if the step has failed its host by itself, not because its run was cut off.
	Failed bool
	// Applied is set if the step may have left a change that a rollback would have to revert.
	// It is never set for a harmless command.
	Applied bool
	// Uncertain is set if nobody saw the step's last change end, or its last undo succeed.
	Uncertain bool
	// Losses says how often in a row the connection or the lock was lost at this step.
	Losses int
	// EndedUnseen is set if the host saw the command end while the connection was lost, but its result is unknown.
	EndedUnseen bool

	Reverted  bool
	Postponed bool

	// WroteFiles is set if the step has changed files that a rollback restores. Those of a command are restored
	// with the earlier step that has written or backed them up.
	WroteFiles bool

	// OutputMissing is set if an expression reads an output of the step that the log does not have.
	OutputMissing bool
	// FinallyNeedsOutput is set if such an expression is in finally.
	FinallyNeedsOutput bool

	// Targets are the things that the step last set out to change.
	Targets []Target

	Times
}

// Status is the result that a step has in the logs.
type Status int

// The statuses. A step that has failed its host is Unfinished, because it has to be tried again.
const (
	Unfinished Status = iota
	OK
	Changed
	Skipped
	Tolerated // The step has failed with on_error: warn, and the run went on.
)

// Target is something that a step changes.
type Target struct {
	Subject string // such as a certificate, a node or a command line
	Path    string // the file that is written, if any
}

// Times says when things last happened to a step. A time is the number of an event in the logs of the
// operation, so it does not depend on any clock. Zero means never.
type Times struct {
	IntentAt int // The step announced a change.
	ResultAt int // The step got its result.
	PassedAt int // An attempt went past the step, perhaps with the result of an earlier attempt.
	UndoneAt int // A rollback worked on the step.
}

// hasResult reports whether the step has a result with which a run can go on. A failure of its host is none.
func (s Step) hasResult() bool { return s.Status != Unfinished }

// beganChange reports whether the step has ever announced a change, even one that was reverted later.
func (s Step) beganChange() bool { return s.IntentAt > 0 }

// ranAt returns when the step itself last did something.
func (s Step) ranAt() int { return max(s.IntentAt, s.ResultAt) }

// hasRun reports whether the step has got further than its condition.
func (s Step) hasRun() bool {
	return s.beganChange() || s.hasResult() && s.Status != Skipped
}

// servesOtherHosts reports whether a step with once has a result that spares the other hosts from running it.
func (s Step) servesOtherHosts() bool {
	succeeded := s.Status == OK || s.Status == Changed
	return s.Status == Tolerated || succeeded && !s.Reverted
}
