package engine

import (
	"time"

	"certbook/schema/advice"
	"certbook/schema/display"
)

// Kind is the kind of an Event.
type Kind string

// The kinds of events, in the order in which they occur.
const (
	RunStarted      Kind = "run-started"
	LockTakenOver   Kind = "lock-taken-over" // an abandoned lock of another run
	HostLocked      Kind = "host-locked"     // a failure: another run holds the lock, so this one does not start
	PlayStarted     Kind = "play-started"
	BatchStarted    Kind = "batch-started"
	HostConnected   Kind = "host-connected"
	HostUnreachable Kind = "host-unreachable"
	StepStarted     Kind = "step-started"
	StepSkipped     Kind = "step-skipped" // its condition is false, or an overlay disables it
	StepPending     Kind = "step-pending" // plan: it depends on something that the plan skips
	StepPlanned     Kind = "step-planned" // plan: Changes would be made
	StepOK          Kind = "step-ok"      // nothing to change
	StepIntent      Kind = "step-intent"  // Changes are about to be made
	StepChanged     Kind = "step-changed" // Done is verified
	StepWaiting     Kind = "step-waiting" // for what Message says
	StepRetry       Kind = "step-retry"
	StepFailed      Kind = "step-failed"
	StepReverting   Kind = "step-reverting" // a rollback is about to undo it
	StepReverted    Kind = "step-reverted"
	RevertFailed    Kind = "revert-failed"
	CommandRun      Kind = "command"
	FileWritten     Kind = "file-written"
	ConnectionLost  Kind = "connection-lost" // The run tries to reconnect until the time in Until.
	Reconnected     Kind = "reconnected"     // The run has the connection and its lock back.
	LockLost        Kind = "lock-lost"       // nothing more is changed on the host, or a lock has expired or could not be released
	HostFinished    Kind = "host-finished"
	stepRechecked   Kind = "step-rechecked" // Findings and Warnings replace those that the step has reported.
	Interrupted     Kind = "interrupted"
	Notified        Kind = "notified" // a message about the run was sent, or could not be sent: Error
	RunFinished     Kind = "run-finished"
)

// Durable reports whether an event of this kind must be on stable storage before the
// run continues.
func (k Kind) Durable() bool {
	switch k {
	case RunStarted, LockTakenOver, HostLocked, LockLost, StepIntent, StepChanged, StepFailed, StepReverting, StepReverted, RevertFailed, HostFinished, Interrupted, RunFinished:
		return true
	}
	return false
}

// Event is one fact about a run. It never holds a secret.
type Event struct {
	Time      time.Time      `json:"time"`
	Kind      Kind           `json:"event"`
	Run       string         `json:"run"`
	Play      string         `json:"play,omitempty"`
	Host      string         `json:"host,omitempty"`
	On        string         `json:"on,omitempty"` // the machine on which the step runs if that is not Host, see PlannedStep.On
	Step      string         `json:"step,omitempty"`
	Action    string         `json:"action,omitempty"`
	Attempt   int            `json:"attempt,omitempty"` // from 1
	Message   string         `json:"message,omitempty"`
	Error     string         `json:"error,omitempty"`
	Changes   []Change       `json:"changes,omitempty"`  // planned or intended; on revert-failed: the files that are restored
	Done      []Change       `json:"done,omitempty"`     // made and verified
	Removed   []string       `json:"removed,omitempty"`  // at the end of a step: see StepReport.Removed
	Warnings  []string       `json:"warnings,omitempty"` // on step-intent: those of its changes; on run-started: those about the documents
	Printed   string         `json:"printed,omitempty"`  // at the end of a step: the text that it shows, such as the output of a command
	Findings  []Finding      `json:"findings,omitempty"`
	Argv      string         `json:"argv,omitempty"`   // of a command, secrets masked
	Effect    string         `json:"effect,omitempty"` // it "reads" or "changes" its host; Message has its purpose, see Command.Purpose
	Code      int            `json:"code,omitempty"`   // its exit status
	Path      string         `json:"path,omitempty"`   // of a written file
	Before    string         `json:"before,omitempty"` // SHA-256 of the old content, "-" if there was no file
	After     string         `json:"after,omitempty"`  // SHA-256 of the new content
	Millis    int64          `json:"ms,omitempty"`     // duration in milliseconds
	Hosts     []string       `json:"hosts,omitempty"`
	Left      []string       `json:"left,omitempty"` // what was not done: host/step
	Outcome   Outcome        `json:"outcome,omitempty"`
	Origin    *Origin        `json:"origin,omitempty"`    // on run-started
	Outputs   map[string]any `json:"outputs,omitempty"`   // of a step, unless they may be secret: those that other steps use, or all if they are evidence
	Ended     bool           `json:"ended,omitempty"`     // on host-finished: all steps of the play have finished there; on step-failed: only the host saw the command end
	Until     time.Time      `json:"until,omitzero"`      // on step-waiting: when the step gives up; on step-retry: when it tries again; on step-ok: see Result.Until
	Disabled  bool           `json:"disabled,omitempty"`  // on step-skipped: an overlay disables it
	Due       time.Time      `json:"due,omitzero"`        // of a step: when a run will next have something to do on the host
	Void      bool           `json:"void,omitempty"`      // at the end of a step: the intent before it changed nothing on the host that has to be undone
	Tolerated bool           `json:"tolerated,omitempty"` // on step-failed: on_error is warn, and the run continues; on host-unreachable: the run does not need the host; on step-reverted and revert-failed: of that step alone
	Stands    bool           `json:"stands,omitempty"`    // of a step in a resumed run: what an earlier attempt has logged about it stands
	CutOff    bool           `json:"cut_off,omitempty"`   // on step-failed, step-retry and revert-failed: the run was cancelled or has lost the host, and did not see the step end
	Lost      bool           `json:"lost,omitempty"`      // on step-failed and step-retry: it was cut off because the run has lost its connection or its lock
	Kept      bool           `json:"kept,omitempty"`      // on revert-failed: nothing has failed; the step has left valid files in place on purpose
	Noticed   bool           `json:"noticed,omitempty"`   // on step-ok: see Result.Noticed
	Digest    string         `json:"digest,omitempty"`    // at the end of a query: a salted, short hash of outputs that are used, but not logged
	Undoes    string         `json:"undoes,omitempty"`    // of a step of a rollback: the step of the operation that it undoes
	Closes    string         `json:"closes,omitempty"`    // likewise: the step in finally that it makes up for, as PLAY/STEP
	Cleanup   []string       `json:"cleanup,omitempty"`   // on step-intent: the steps at always_after_host that have to run after this one
	Harmless  bool           `json:"harmless,omitempty"`  // on step-intent of a step at a place: it leaves nothing to undo
	Overlay   string         `json:"overlay,omitempty"`   // at the end of a step that an overlay of the user has inserted, unless it only reads: its title, or its ID
	Finally   bool           `json:"finally,omitempty"`   // with Overlay: the step is one of those that always run at the end
	Waits     bool           `json:"waits,omitempty"`     // on run-finished: see Report.AttentionOnly; on step-failed: the step is a closed gate; on run-started: a person answers its confirm steps
	Stopped   string         `json:"stopped,omitempty"`   // on run-finished: only gates have ended it, which were "closed" or "declined"
	Guards    string         `json:"guards,omitempty"`    // at the end of a gate, or of the first step that it holds back: the rest of the "play" or of the "run"
	Locked    bool           `json:"locked,omitempty"`    // on run-finished: it has failed because another run was working
	Redacted  int            `json:"-"`                   // number of values that were removed because they are, or look like, secrets

	// On step-failed, NotStarted has a process that has failed to start, with its inputs that had changed.
	NotStarted map[string][]string `json:"not_started,omitempty"`

	Phrases []display.Phrase `json:"phrases,omitempty"` // to translate Findings in a later process
}

// Origin records who started a run, where, and with which documents.
type Origin struct {
	User      string            `json:"user"`
	Machine   string            `json:"machine"`
	Version   string            `json:"version"`
	Playbook  string            `json:"playbook"`
	Documents map[string]string `json:"documents"` // name to SHA-256
	Plan      bool              `json:"plan,omitempty"`

	Invocation *Invocation `json:"invocation,omitempty"`
	Resumes    string      `json:"resumes,omitempty"` // the run that this one resumes
	Undoes     string      `json:"undoes,omitempty"`  // the run that this one rolls back, with those that resumed it

	BreakLock bool                `json:"break_lock,omitempty"` // it takes the place of unfinished runs on its hosts
	Displaces map[string][]string `json:"displaces,omitempty"`  // by run: the hosts where it cleans up after that one

	LeftOut []string `json:"left_out,omitempty"` // the masters of the inventory that it does not work on

	Repair advice.Advice `json:"repair,omitzero"` // the command of the repair that has started it, with absolute paths

	Previous *PreviousRun `json:"previous,omitempty"` // the run before this one on the same controller
}

// PreviousRun identifies the log of the previous run as it was when this run started.
type PreviousRun struct {
	Run  string `json:"run"`
	Line int    `json:"line"` // number of its last line
	Head string `json:"head"` // hash of that line
}

// Invocation is what a run was started with, so that it can be resumed.
type Invocation struct {
	HostChoice

	Playbook  string   `json:"playbook"`           // name or file
	BasedOn   string   `json:"based_on,omitempty"` // the built-in playbook that it is, or is a copy of
	Inventory string   `json:"inventory,omitempty"`
	Overlays  []string `json:"overlays,omitempty"`
	Vars      []string `json:"vars,omitempty"` // files
	Set       []string `json:"set,omitempty"`  // NAME=VALUE
	Limit     string   `json:"limit,omitempty"`
	Root      string   `json:"root,omitempty"`
	Exchange  string   `json:"exchange,omitempty"`
	Cluster   string   `json:"cluster,omitempty"` // its name

	// A run may have to match a saved plan. At most one of these names its file.
	SavedPlan string `json:"saved_plan,omitempty"` // The plan was named in place of the playbook, and has set all flags.
	Expect    string `json:"expect,omitempty"`     // The plan was given with --expect, beside the other flags.

	SiteOverlays []string `json:"site_overlays,omitempty"` // that a fleet names for the cluster

	Fleet   string `json:"fleet,omitempty"`   // name of the fleet whose rollout has started the run
	Rollout string `json:"rollout,omitempty"` // ID of that rollout
}

// Outcome is how a run, or a host in it, ended.
type Outcome string

// The outcomes. That of a run determines the exit code.
const (
	OutcomeOK          Outcome = "ok"          // everything was done
	OutcomeUnchanged   Outcome = "unchanged"   // failed before anything was changed
	OutcomeReverted    Outcome = "reverted"    // failed, and all changes were reverted and verified
	OutcomePartial     Outcome = "partial"     // failed, and needs manual attention
	OutcomeInterrupted Outcome = "interrupted" // stopped on request
	OutcomeStopped     Outcome = "stopped"     // of a host: the run ended before it was finished there, for a reason elsewhere
	OutcomeNotReached  Outcome = "not-reached" // likewise, and nothing was changed there
)

// HostChoice is what decides, besides the first inventory, which hosts there are and what they are
// for.
type HostChoice struct {
	MoreInventories []string `json:"more_inventories,omitempty"`
	AnsibleConfig   string   `json:"ansible_config,omitempty"` // file, directory or "none"; "" is the nearest one

	// The members of these groups, written like a limit; "" leaves them to the inventory.
	Masters string `json:"masters,omitempty"`
	Workers string `json:"workers,omitempty"`
	Etcd    string `json:"etcd,omitempty"`
}

// Flags returns the flags for this choice with the given first inventory.
func (c HostChoice) Flags(inventory string) []string {
	var words []string
	add := func(flag string, values ...string) {
		for _, value := range values {
			if value != "" {
				words = append(words, flag, value)
			}
		}
	}
	add("-i", inventory)
	add("-i", c.MoreInventories...)
	add("--ansible-config", c.AnsibleConfig)
	add("--masters", c.Masters)
	add("--workers", c.Workers)
	add("--etcd", c.Etcd)
	return words
}
