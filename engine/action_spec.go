package engine

import (
	"context"
	"reflect"

	"certbook/engine/internal/hooks"
	"certbook/schema"
	"certbook/schema/display"
)

// Spec describes an action to the compiler, the documentation and the JSON Schemas.
type Spec struct {
	New       func(Workspace) Action // returns a new action without its defaults, which the decoder sets
	Effect    Effect                 // what Apply changes on a host
	Postpones bool                   // Check may end the play on a host, see Result.Postponed
	Anywhere  bool                   // a step may run it on another machine (on): it replaces no files, and expects nothing of the host
	Verb      string                 // what Apply does with the subjects of its changes, such as "renew"; "" without Apply
	Object    string                 // what these subjects are, in the singular, such as "certificate"
	Outputs   any                    // zero value of the struct of outputs, whose fields have expr and doc tags, and stable:"true" if no run changes them; nil if there are none
	Logged    bool                   // the outputs are evidence: the log has all of them, not only those that other steps use
	Outdates  bool                   // Apply may make the evidence of earlier steps untrue: it can replace certificates
	Summary   string                 // one line, without a period
	Doc       string                 // paragraphs: what it guarantees and what it refuses
	Example   string                 // YAML of one step

	// PostponesWith is for an action that only postpones if its arguments say so. It reports whether these do,
	// as they are written. It may be nil.
	PostponesWith func(schema.Arguments) bool

	// IsGate is for an action that can hold later steps back with an [AttentionError]. It reports whether a step with
	// these arguments does, as they are written. It may be nil. An action that postpones is always a gate.
	IsGate func(schema.Arguments) bool

	// Scope says on which kind of host the action works, and whether it needs root there.
	Scope Scope

	// Role is set for the few actions that reports, advice or rollbacks treat specially.
	Role Role

	// ChangesObjects is set if Apply changes objects in the cluster instead of files on the host.
	// 'certbook rollback' then has to revert the step itself, because restoring the files does not.
	ChangesObjects bool

	// OnlyRestarts is set if Apply restarts the subjects of its changes, and writes no file. See also [Restarter].
	OnlyRestarts bool

	// Rechecked is for an action that only reports problems. If a step of the user may have fixed them, the engine
	// repeats its Check at the end of the run. The new findings and warnings replace the old ones, unless Check fails.
	// With Logged, it also does that if a later step of the user may have made the evidence untrue.
	Rechecked bool

	// RestartsKubernetes is for a [Follower]. It reports whether a step with these changes has restarted
	// Kubernetes itself, which 'certbook rollback' restarts anyway. It may be nil.
	RestartsKubernetes func([]Change) bool

	// OldRuns is for an action that leaves a directory for each run on the host, such as a backup. It returns their
	// parent, and those of earlier runs that are not kept once this run has made its own. A plan names them, and the
	// engine removes them after the step has made its changes. It may be nil.
	OldRuns func(ctx context.Context, p Probe, a Action, run string, vars map[string]any) (parent string, old []string, err error)

	// CheckFiles is for an action whose changes replace the regular files that they name. It lets a plan fail if one
	// cannot be replaced. Its error counts only if it says on which paths it depends. It may be nil.
	CheckFiles func(ctx context.Context, p Probe, changes []Change) error

	// IsUp reports whether a service that a change names in [Cost.Keeps] answers now. If it does not, a plan does not
	// promise that it stays up. It may be nil.
	IsUp func(ctx context.Context, p Probe, service string) bool

	// ReadsVars names the variables that OldRuns follows.
	ReadsVars []string

	// Watch is for an action that can change any file without saying so, as a command can. It calls run, which applies
	// or undoes the step. What changes meanwhile in the files that the earlier steps have written or backed up, it adds
	// to their records, so that their rollback undoes it. It may be nil.
	Watch func(ctx context.Context, h Host, step string, earlier []Attempt, run func()) (changed []string, err error)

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

// Role says what a step of an action means for the cluster. Code outside the action asks for the role, and not
// for the action's name. The engine itself decides nothing by it.
type Role int

// The roles.
const (
	RoleNone          Role = iota
	RoleGuardsHealth       // It fails while the cluster cannot do without its host.
	RoleAwaitsNodes        // It gives the nodes time to come back, and reports those that have not.
	RoleRenewsDue          // It renews the due certificates of kubeadm, or of a site's own services.
	RoleRenewsEtcd         // It renews the certificates of an etcd that runs as a systemd unit.
	RoleParksManifest      // It may move the manifest of a static pod away for a moment.
	RolePublishesCA        // It writes the CA to cluster-info.
	RolePlansRotation      // Its outputs say which keys a run rotates, and whether it drops the old ones.
	RoleStoresKeys         // It writes the files in which a rotation keeps its keys.
	RoleUndoesRun          // It restores all files that another run has replaced.
	RoleRenewsKubelet      // It has the kubelet generate its serving certificate again.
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

// CanBeGate reports whether a step of the action can hold later steps back, given its arguments as they are written.
func (s Spec) CanBeGate(with schema.Arguments) bool {
	return s.Postpones || s.IsGate != nil && s.IsGate(with)
}

// argumentsOf returns a pointer to the struct whose fields are the arguments of an action.
func argumentsOf(a Action) any {
	if p, ok := a.(Parametric); ok {
		return p.Arguments()
	}
	return a
}

// effect returns the effect of an action with its arguments.
func (s Spec) effect(a Action) Effect {
	if _, applies := a.(Applier); !applies || queryOf(a) != "" {
		return Reads
	}
	if undoer, ok := a.(Undoer); ok && undoer.Rollback() == NothingToRevert {
		return Waits
	}
	return s.Effect
}

// verbFor returns what the action does to make some changes. One that restarts a process may reload or stop it instead.
func (s Spec) verbFor(changes ...Change) string {
	if s.OnlyRestarts && len(changes) == 1 {
		switch changes[0].To {
		case "reloaded":
			return display.Message("reload")
		case "stopped":
			return display.Message("stop")
		}
	}
	return s.Verb
}

// restartedBy returns what the action restarts to make some changes.
func (s Spec) restartedBy(changes []Change) (names []string) {
	for _, change := range changes {
		if s.OnlyRestarts && s.verbFor(change) == s.Verb {
			names = append(names, change.Subject)
		} else if change.Restarts != "" {
			names = append(names, change.Restarts)
		}
	}
	return names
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

// SkipsWithoutBackup reports whether a step at a hook point is skipped where no backup was made.
func (r Registry) SkipsWithoutBackup(step schema.Step) bool {
	return hooks.NeedsBackup(step, r.actionAtPlace(step.Action.Value))
}

// actionAtPlace describes an action to package hooks.
func (r Registry) actionAtPlace(name string) hooks.Action {
	spec := r[name]
	onlyJudges := spec.Verb == "" && spec.Load == nil // A plug-in has no verb until it is loaded.
	action := hooks.Action{Postpones: spec.Postpones, Acts: !onlyJudges && spec.Effect != Waits}
	if spec.Effect != Waits {
		action.IsSilentGate = spec.CanBeGate
	}
	return action
}
