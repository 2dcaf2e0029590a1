package engine

import "context"

// Restorer is a Reverter or Follower that can also take back what an earlier run has done with
// the same step. An [Undoer] needs no such method: its Revert must work without Apply.
type Restorer interface {
	Applier

	// Restore is Revert for the Apply of another process. For a Follower it is called before Follow.
	Restore(ctx context.Context, h Host, earlier Attempt) error
}

// Attempt is what the log of an earlier run says about its Apply of a step.
type Attempt struct {
	Workspace
	Changes  []Change          // that it intended
	Replaced map[string]string // by path: the SHA-256 that a file had before; the last files may be missing
	Verified bool              // the step has succeeded

	restored bool // a later rollback has restored the files of the host
}

// Repeater is an action whose Check cannot always tell whether an earlier run has applied it.
type Repeater interface {
	Applier

	// Repeat says what it means to run it again, with these arguments.
	Repeat() Repeat
}

// Repeat says what it means to run a step again.
type Repeat int

const (
	RepeatChecks Repeat = iota // Check finds out what is left to do, as for any other action
	RepeatActs                 // it has its effect a second time
	RepeatAsks                 // it only asks again
)
