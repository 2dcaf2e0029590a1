package engine

import "context"

// This file has the optional methods of an action that action.go does not have, and the actions that the engine knows by
// their names.

// ExpiryAction names the action that reads the certificates of a host. Although it changes nothing, the report of its
// last step has in Done the certificates that commands have renewed since its first step.
const ExpiryAction = "check-expiry"

// RepairAction names the Applier that cleans up after a change that was cut off. Without arguments, it does so for
// the run of its workspace. The engine applies it after a reconnection, before it repeats the change.
const RepairAction = "repair-run"

// RestartAction names the [FinalChecker] that restarts static pods.
const RestartAction = "restart-container"

// FinalChecker is an action that can tell which processes a run has left with a replaced file.
type FinalChecker interface {
	// CheckAtEnd is called without arguments, after the last step of a run or a plan, even if no step has the action.
	CheckAtEnd(ctx context.Context, p Probe) []Finding
}

// Rehearser is an action that can tell before its turn that it would fail, for a reason that Check does not look for.
// A run finds that out by trying, so it usually does not ask.
type Rehearser interface {
	// Rehearse returns the error that the step would have. The probe shows the files of earlier steps as pending.
	//
	// A plan calls it after a Check that has found changes, and for a query. The error counts if it says on which
	// paths it depends (actions/internal/refusal), and no earlier step may write those. See
	// [Description.VerifiesUse] for the only other call.
	Rehearse(ctx context.Context, p Probe) error
}

// Reserver is a [Rehearser] that writes to a place which other hosts may want at the same moment, as for a backup in a
// shared directory. Later steps rely on that place, so a plan also warns if only an earlier step could provide it.
type Reserver interface {
	// Reserve is called after a Check that has found changes. It takes the place, and returns the changes with the
	// paths that they really get. That must be harmless, because it is not rolled back.
	Reserve(ctx context.Context, h Host) ([]Change, error)
}

// StartChecker is an Restarter that can tell whether a process would start again. No rollback can undo a
// restart, so the engine asks it on all hosts before the run's first change, and again just before its Apply.
type StartChecker interface {
	// MayNotStart is a quick look at all that MayRestart has named. It has the same arguments as that, and must not
	// change the action. Unless it returns true, the run does not work out in advance what the step restarts.
	MayNotStart(ctx context.Context, p Probe) bool

	// CheckStart is called after a Check that has found changes. It returns an error if those would stop a process
	// that does not start again. Otherwise prepare, which may be nil, gets what the start needs, such as an image.
	// That must be harmless, because it is not rolled back.
	CheckStart(ctx context.Context, p Probe, changes []Change) (prepare func(context.Context, Host) error, err error)
}

// StateKeeper is an Follower whose rollback depends on the state that its object had before the run, as a
// service that was stopped must be stopped again. Its own Check comes too late for that, because any earlier step may
// change the state.
type StateKeeper interface {
	// ReadState returns that state, or nil. An argument that depends on another step is still empty.
	ReadState(ctx context.Context, p Probe) map[string]string

	// RecallState gives it to the action that runs, which logs it in Change.Before. A later rollback passes those.
	RecallState(details map[string]string)
}

// NoteTaker is an action that keeps what its Check has seen in LockDir, for later runs. Like the lock, such
// notes are no change of the host, so they are neither logged nor rolled back.
type NoteTaker interface {
	// TakeNotes is called after Check, if the run has locked the host.
	TakeNotes(ctx context.Context, h Host)
}

// Concluder is an action that has to know whether its step has succeeded. That also depends on until, and on --done.
type Concluder interface {
	// Conclude is called after each try of a run. With --done, it is called without a Check.
	Conclude(ctx context.Context, h Host, hasSucceeded bool)
}

// Rechecker is an action whose repeated Check (action_recheck.go) can succeed without seeing everything. A component that is
// down uses no old certificate, for example, but its problem was not fixed.
type Rechecker interface {
	// HasMissed reports whether the Check that has just returned a result could not see what an earlier finding is
	// about. That finding then stays.
	HasMissed(now Result, earlier Finding) bool
}

// RestoreChecker is an Restorer that can tell whether it would refuse, because somebody else has changed the same
// thing. 'certbook rollback' asks it before it changes any host, unless it is forced.
type RestoreChecker interface {
	CheckRestore(ctx context.Context, p Probe, earlier Attempt) error
}

// ControllerUser is an action whose arguments may name files or directories of the controller.
type ControllerUser interface {
	// ControllerPaths returns those arguments. If the run belongs to another directory than the current one, as a
	// resumed run may, the engine makes them absolute after Validate.
	ControllerPaths() []*string
}

// Refuser is an action with arguments that would run, but not do what they say. Unlike Validate, it is asked before the
// run even if some arguments depend on other steps. Those are empty then, so it is asked again in its turn.
// A repair, a resume and a rollback are not refused.
type Refuser interface {
	// RefuseArguments returns the error about such arguments. isHostRemote says whether the step's host is another machine.
	RefuseArguments(isHostRemote bool) error
}

// Describer is an action with facts that depend on its arguments, or on what it has done. Those that never vary belong
// in Spec.
type Describer interface {
	// Describe may be called at any time, also before the run, when some arguments are still empty.
	Describe() Description
}

// Description has the facts of a [Describer]. Any other action has the zero value.
type Description struct {
	// Printed is a text for people, such as the output of a command. The terminal, the log and the report show it
	// however the step ends.
	Printed string

	// Subject is what a plan shows if it cannot know whether the step will run. See also the tag subject of arguments.
	Subject string

	// Outage is the service that such a step would stop, and for how long.
	Outage Cost

	// Undo is the command or request of Revert, for the plan of a rollback.
	Undo string

	// Creates is the path that the step's command creates. Steps with the same one take turns; see [Leftovers].
	Creates string

	// Pruned names the old versions of files that Apply has removed on the controller, or would remove.
	Pruned []string

	// IsOptional is set if a file that cannot be written does not fail the step. It then does not fail a plan either.
	IsOptional bool

	// IsCheckedEarly is set if a plan calls Check even if it cannot know whether the step will run. The error counts
	// if only other arguments can mend it.
	IsCheckedEarly bool

	// ReadsController is set if the step takes a file from the controller.
	ReadsController bool

	// RestartsEachTime is set if Check cannot tell from the host whether the restart has already happened. If the
	// connection is lost during the step, a resumed run asks before it repeats that.
	RestartsEachTime bool

	// SparesProcesses is set by an Restarter that does not itself restart or reload anything on its host, with
	// these arguments. Any other one is refused on a host whose root directory is no sandbox.
	SparesProcesses bool

	// VerifiesUse is set if the step fails while a process uses an old file. The action must be a [Rehearser]. If a
	// run would write files and then restart nothing, the engine rehearses the step before the first change.
	VerifiesUse bool
}

// WriteLogger is a Host that logs the files that are written through its methods.
type WriteLogger interface {
	// LogWrite logs a file that a script has written or removed. before and after are as in Replaced, or "" if
	// the old version was not saved.
	LogWrite(file, before, after string)
}
