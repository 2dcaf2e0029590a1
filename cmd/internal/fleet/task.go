package fleet

import (
	"slices"
	"time"
)

// Step is what is to be done with a cluster next.
type Step string

// The steps.
const (
	Look   Step = "look"   // find out what a run would change
	Run    Step = "run"    // resume what was cut off, or run what is due
	Verify Step = "verify" // check that a changed cluster is healthy
	Done   Step = ""       // nothing, in this rollout

	Recheck Step = "recheck" // check that a cluster is healthy now, before others are changed

	Check Step = "check" // what 'certbook check' does; it is no step of a rollout
)

// Task is one step on one cluster.
type Task struct {
	Rollout  string `json:"rollout"` // its ID
	Playbook string `json:"playbook"`
	Cluster  string `json:"cluster"`
	Site     string `json:"site"`
	Step     Step   `json:"step"`
	Number   int    `json:"number"`           // counts the tasks of this cluster in this rollout
	Expect   string `json:"expect,omitempty"` // change nothing unless this is still the digest of the plan

	Undo string `json:"undo,omitempty"` // the task looks at, or runs, the rollback of the rollout with this ID

	// A run stores these with the cluster before it changes anything, so that later rollouts know them.
	Budget     Budget        `json:"budget,omitzero"`
	NeedsProof bool          `json:"needs_proof,omitempty"` // the cluster has to pass a health check afterwards
	Soak       time.Duration `json:"soak,omitempty"`        // the time between the run and that check

	BeforeSoak  bool `json:"before_soak,omitempty"`  // of a verification: a healthy cluster is verified again after its soak
	AfterChange bool `json:"after_change,omitempty"` // of a recheck: the cluster must still have this rollout's change
	LastWave    bool `json:"last_wave,omitempty"`    // of both: no other cluster relies on this one as its canary
}

// Same reports whether two tasks are deliveries of the same one.
func (t Task) Same(other Task) bool {
	return t.Rollout == other.Rollout && t.Number == other.Number && t.Step == other.Step
}

// Outcome is how a task has ended.
type Outcome string

// The outcomes. Those that package launch has, too, mean the same.
const (
	NotDue  Outcome = "not-due"
	Due     Outcome = "due" // of a run: its plan is not the one that was approved, and nothing was changed
	Changed Outcome = "changed"
	Healthy Outcome = "healthy"
	Waiting Outcome = "waiting" // for somebody, such as an approver or the owner of an external CA; see [Result.Held]

	// NoKubernetes is the outcome of a health check in the last wave if no host has a control plane, or had one
	// before. There is nothing to check then. In any other wave, such a cluster is unhealthy.
	NoKubernetes Outcome = "no-kubernetes"

	// These cost no budget, and are tried again.
	Offline   Outcome = "offline"
	Busy      Outcome = "busy"
	Postponed Outcome = "postponed"
	Absent    Outcome = "absent" // no controller has taken the task; the others of its site are put off, too

	// These cost budget, unless they are the outcome of a look.
	Failed      Outcome = "failed" // the hosts are unchanged, or were restored
	Manual      Outcome = "manual" // changes were left, which need attention
	Interrupted Outcome = "interrupted"
	Unhealthy   Outcome = "unhealthy"
	Undone      Outcome = "undone" // the change of this rollout is no longer in place
	Lost        Outcome = "lost"   // its process or controller has ended, and nobody knows how far it got
)

// The outcomes of a check. A verification ends with Attention if the cluster was already damaged before its change.
const (
	Fine      Outcome = "fine"
	Attention Outcome = "attention"
	Urgent    Outcome = "urgent" // a certificate has expired, or is refused
)

// FailsHealthCheck reports whether a health check with this outcome has found the cluster damaged or out of order.
func (o Outcome) FailsHealthCheck() bool { return o == Unhealthy || o == Attention || o == Manual }

// Result is what a rollout needs to know about a task that has ended.
type Result struct {
	Outcome   Outcome   `json:"outcome,omitempty"`
	Expires   time.Time `json:"expires,omitzero"`    // of the first certificate; zero if unknown
	Plan      string    `json:"plan,omitempty"`      // if it is due: the digest of what a run would change
	Run       string    `json:"run,omitempty"`       // ID of the run, if there was one
	Attention bool      `json:"attention,omitempty"` // there is a problem that the playbook does not fix
	Urgent    bool      `json:"urgent,omitempty"`    // a certificate expires before the postponed run can take place

	// LastDays says that a certificate in use is due, and has less than ten days left. It decides nothing in a rollout.
	LastDays bool `json:"last_days,omitempty"`

	UnhealthyBefore bool `json:"unhealthy_before,omitempty"` // of a look: the cluster fails the health check as it is

	Opens time.Time `json:"opens,omitzero"` // if it is held back: when its gates open; zero if unknown

	NextStage string `json:"next_stage,omitempty"` // the playbook rotates keys, and has stopped before this stage

	// Held says that a cluster that is Waiting is tried again, and that others wait for it as for a postponed one.
	// The results of releases up to 0.10.0 lack it, so that Temporal replays their rollouts as they have happened.
	Held bool `json:"held,omitempty"`

	// NeedsProof says that a run was begun as one that needs it, whatever its wave says by now.
	NeedsProof bool `json:"needs_proof,omitempty"`
}

// isTemporary reports whether the task could not do its work now, and another try may.
func (r Result) isTemporary() bool {
	return r.Held || slices.Contains([]Outcome{Offline, Busy, Postponed, Absent}, r.Outcome)
}

// HasExpired reports whether a certificate of the cluster is known to have expired.
func (r Result) HasExpired(now time.Time) bool { return !r.Expires.IsZero() && r.Expires.Before(now) }

// LastStage is the stage that ends a rotation of keys.
const LastStage = "drop"

// Report is a result with what people want to know about it.
type Report struct {
	Result
	Due    time.Time `json:"due,omitzero"`     // when the next certificate is due; zero if unknown
	Reason string    `json:"reason,omitempty"` // of the outcome, or what needs attention
	Next   []string  `json:"next,omitempty"`   // what to do

	Fix     []string `json:"fix,omitempty"`     // the playbook, with its flags, whose rollout fixes what needs attention
	Outline string   `json:"outline,omitempty"` // what a run would change, in words that may leave the site

	Warnings []string `json:"warnings,omitempty"` // of a run, each with its hosts

	// RedactedSet has those values of --set in which the task has found a password, as they may be shown.
	RedactedSet []string `json:"redacted_set,omitempty"`
}
