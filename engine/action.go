package engine

import (
	"context"
	"reflect"
	"time"
)

// Action implements the action of a step. It is a pointer to a struct whose fields are
// the step's arguments. The engine creates a new one for each step and host, so an
// action may keep what Check found until Apply and the second Check.
//
// Argument fields have the tags yaml (the name, in snake_case) and doc (one sentence),
// and optionally default (as written in YAML, may contain ${...}), examples (a YAML list
// of values, which editors show), enum (values separated by |), required:"true" and
// secret:"true" (it may hold a secret, because the action never makes it part of a command
// line or a message). A list that is a program and its arguments has command:"true". A field is a string, bool, int, float64, schema.Duration or
// schema.Value, or a slice, map or struct of these.
type Action interface {
	// Check compares the host with the desired state. It only gets a Probe and changes
	// nothing. If the Result has no Changes, nothing needs to be done. An action
	// without Apply is an assertion or a query, and returns an error if it fails.
	Check(ctx context.Context, p Probe) (Result, error)
}

// Applier is an action that can make the changes that Check found. The engine calls
// Check again afterwards; the step succeeds only if that returns no Changes.
type Applier interface {
	Action
	Apply(ctx context.Context, h Host) error
}

// Reverter is an action that can undo its Apply, even one that failed halfway. Revert
// is called at most once, in reverse order of the steps, with a context that an
// interrupt does not cancel.
type Reverter interface {
	Applier
	Revert(ctx context.Context, h Host) error
}

// Parametric is an action whose arguments are fields of another struct, because they are only
// known at run time.
type Parametric interface {
	Action

	// Arguments returns a pointer to that struct.
	Arguments() any
}

// Undoer is a Reverter whose arguments say whether it has to be undone, and can be.
type Undoer interface {
	Reverter

	// Rollback returns NotReverted, Reverted or, if nothing has to be undone,
	// NothingToRevert. Without arguments it is NotReverted.
	Rollback() Rollback
}

// Follower is an action whose object depends on files that other steps write, as a
// running process depends on the certificates that it has read. After a rollback the
// engine checks and applies it again, in forward order.
type Follower interface {
	Applier

	// Follow is called before that. The files have changed again, so the action must
	// forget what it recorded during Apply.
	Follow()
}

// RunLocker is an action that locks something beyond a host for the whole run, such as
// a cluster. This is not a change: Check returns none, and returns an error if the lock
// is not available. A plan only calls Check.
type RunLocker interface {
	Action

	// Acquire is called after Check has succeeded. It returns the interval at which
	// Renew is called, 0 if there is nothing to renew. Its Result becomes that of the
	// step.
	Acquire(ctx context.Context, h Host) (res Result, renew time.Duration, err error)

	// Renew is called while other steps work on the host. An error means that the lock
	// now belongs to somebody else, and the run starts no further step.
	Renew(ctx context.Context, h Host) error

	// Release is called at the end of the run, however it ends.
	Release(ctx context.Context, h Host) error
}

// Validator is an action with rules beyond the types of its arguments. Validate is
// called when the plan is compiled if no argument depends on the run, otherwise just
// before Check.
type Validator interface {
	Validate() error
}

// Result is what Check returns.
type Result struct {
	Changes  []Change // what differs from the desired state; Apply would change it
	Done     []Change // what this action has changed, with evidence
	Outputs  any      // the outputs, of the type of Spec.Outputs; a field with the tag secret:"true" may hold a secret
	Warnings []string // for people; never fail a step

	// Findings are problems on the host that this step does not fix. They never fail a
	// step, but a run that ends with one asks for attention.
	Findings []Finding

	// Due is when a run will next have something to do on the host, such as renewing a
	// certificate; zero if unknown. The last step that knows it counts.
	Due time.Time

	// Public is set if outputs that may hold a secret hold none, so that the log and
	// the report may contain them.
	Public bool

	// Unchanged is set after Apply if it changed nothing after all. The step is then
	// ok, not changed.
	Unchanged bool

	// Noticed is set by a query that has seen a change. The step is ok, but changed for expressions.
	Noticed bool

	// Postponed is why nothing more is to be done in this play on the host for now, in a
	// few words. The play then ends there without an error. Only actions whose Spec
	// says Postpones may set it.
	Postponed string

	// Controller is the file on the controller that Check has looked at, if any, even
	// if Check failed. In a plan, another step may create it first.
	Controller string
}

// Change is one difference between the current and the desired state. It never holds a
// secret. Path is pending for later steps of a plan. Subjects with the same reason have the
// same text in Why.
type Change struct {
	Subject string            `json:"subject" doc:"what differs, such as a certificate, a file or a component"`
	Object  string            `json:"object,omitempty" doc:"what the subject is, if not what the action usually changes"`
	Path    string            `json:"path,omitempty" doc:"the file that is written"`
	From    string            `json:"from,omitempty" doc:"the current state, in a few words"`
	To      string            `json:"to,omitempty" doc:"the desired or new state"`
	Why     string            `json:"why,omitempty" doc:"the reason, in a few words; missing if from is the reason"`
	Before  map[string]string `json:"before,omitempty" examples:"[{serial: 5f2c, not_after: '2026-12-01T08:00:00Z'}]" doc:"details of the old state, such as the serial number"`
	After   map[string]string `json:"after,omitempty" examples:"[{serial: 61d0, not_after: '2027-12-01T08:00:00Z'}]" doc:"the same details of the new state"`
	Backup  string            `json:"backup,omitempty" doc:"where on the host a copy of the old state is"`
	Down    int64             `json:"down_ms,omitempty" doc:"how long this service was down for its clients, at most, in milliseconds"`

	DownSince time.Time `json:"down_since,omitzero" doc:"when that began, by the clock of the machine that ran Certbook"`

	Controller string   `json:"-"` // the file on the controller that Apply writes, if any
	Cost       Cost     `json:"-"`
	Content    *Content `json:"-"` // of the file that Apply writes; nil if unknown
}

// Content is the text of a file before and after a change, without its secrets. It is shown on
// request and never logged.
type Content struct{ Old, New string }

// Cost is what a change costs while it is made. The zero value means that this is unknown.
type Cost struct {
	Takes time.Duration // how long it typically takes, as measured
	Keeps string        // the service of the host that stays up for its clients meanwhile, such as "API"
	Stops string        // the service that is down meanwhile

	Restores string // the service that is down until the change is made
}

// Spec describes an action to the compiler, the documentation and the JSON Schemas.
type Spec struct {
	New       func(Workspace) Action // returns a new action without its defaults, which the decoder sets
	Effect    Effect                 // what Apply changes on a host
	Postpones bool                   // Check may end the play on a host, see Result.Postponed
	Anywhere  bool                   // a step may run it on another machine (on): it replaces no files, and expects nothing of the host
	Verb      string                 // what Apply does with the subjects of its changes, such as "renew"; "" without Apply
	Object    string                 // what these subjects are, in the singular, such as "certificate"
	Outputs   any                    // zero value of the struct of outputs, whose fields have expr and doc tags; nil if there are none
	Logged    bool                   // the outputs are evidence: the log has all of them, not only those that other steps use
	Outdates  bool                   // Apply may make the evidence of earlier steps untrue: it can replace certificates
	Summary   string                 // one line, without a period
	Doc       string                 // paragraphs: what it guarantees and what it refuses
	Example   string                 // YAML of one step

	// Scope says on which kind of host the action works, and whether it needs root there.
	Scope Scope

	// ChangesObjects is set if Apply changes objects in the cluster instead of files on the host.
	// 'certbook rollback' then has to revert the step itself, because restoring the files does not.
	ChangesObjects bool

	// RestartsKubernetes is for a [Follower]. It reports whether a step with these changes has restarted
	// Kubernetes itself, which 'certbook rollback' restarts anyway. It may be nil.
	RestartsKubernetes func([]Change) bool

	// Conclude adds to a report what follows from the outputs on all hosts together. It may be nil.
	Conclude func(*Report)

	// Load returns the Spec of an action that is not part of Certbook. It is called if a
	// document uses the action; until then, all other fields are unset.
	Load func() (Spec, error)

	Program string // the file that implements such an action
	SHA256  string // and its hash, which a resumed run compares
}

// Scope says on which kind of host an action works. 'certbook rollback' concludes from it what a host is,
// and so what it has to restart and check there.
type Scope int

// The scopes. All but ScopeAnyHost need root, because they read the keys of a control plane.
const (
	ScopeNode          Scope = iota // a master or a worker
	ScopeEtcd                       // a member of an etcd that runs as a systemd unit
	ScopeSiteService                // a host with one of the site's own services, such as a load balancer
	ScopeAnyHostAsRoot              // any host
	ScopeAnyHost                    // any host, as any user
)

// Effect says what an action changes on a host.
type Effect int

const (
	Changes  Effect = iota // the host; only a Reverter or Follower can undo it
	Prepares               // something that is not used until another step uses it
	Waits                  // nothing that has to be undone: it waits, or asks or tells somebody
	Reads                  // nothing: it has no Apply, or only queries with these arguments
)

// Arguments returns the type of the struct whose fields are the action's arguments.
func (s Spec) Arguments() reflect.Type { return reflect.TypeOf(argumentsOf(s.New(Workspace{}))).Elem() }

// argumentsOf returns a pointer to the struct whose fields are the arguments of an action.
func argumentsOf(a Action) any {
	if p, ok := a.(Parametric); ok {
		return p.Arguments()
	}
	return a
}

// effect returns the effect of an action with its arguments.
func (s Spec) effect(a Action) Effect {
	if querier, ok := a.(Querier); ok && querier.QueryLine() != "" {
		return Reads
	}
	if _, applies := a.(Applier); !applies {
		return Reads
	}
	if undoer, ok := a.(Undoer); ok && undoer.Rollback() == NothingToRevert {
		return Waits
	}
	return s.Effect
}

// Rollback says what a rollback does with a step.
type Rollback int

const (
	NotReverted     Rollback = iota // nothing: its changes remain
	Reverted                        // undoes it
	Reapplied                       // applies it again after the files that it depends on were reverted
	NothingToRevert                 // the step changed nothing
)

// Rollback returns what a rollback does with a step of this action, unless its arguments
// say something else ([Undoer]).
func (s Spec) Rollback() Rollback { return s.rollback(s.New(Workspace{})) }

// rollback returns what a rollback does with an action with its arguments.
func (s Spec) rollback(a Action) Rollback {
	if undoer, ok := a.(Undoer); ok {
		return undoer.Rollback()
	}
	if _, ok := a.(Reverter); ok {
		return Reverted
	}
	if _, ok := a.(Follower); ok {
		return Reapplied
	}
	if _, applies := a.(Applier); !applies || s.Effect != Changes {
		return NothingToRevert
	}
	return NotReverted
}

// Registry maps the names of actions to their descriptions.
type Registry map[string]Spec

// Querier is an action that, with some arguments, only runs a query: a program that a
// document names. Such a step locks no host, and a plan does not run it (see
// [Runner.Queries]), so that it is safe to plan a document that you have not read.
type Querier interface {
	Applier

	// QueryLine returns the command line, or "" if the action is not a query.
	QueryLine() string
}
