package engine

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"certbook/engine/language"
	"certbook/schema"

	"github.com/expr-lang/expr/types"
)

// RunInfo identifies a run.
type RunInfo struct {
	ID      string    // sorts by time, and is a valid file name
	Started time.Time // UTC
	Plan    bool      // nothing is changed

	Operation string // of a run that resumes another: the ID of the first attempt, which is run.id in expressions
}

func (r RunInfo) operation() string { return cmp.Or(r.Operation, r.ID) }

// failed changes during the run; everything else is known from the start.
var runTypes = types.Map{"id": types.String, "started": types.String, "dry": types.Bool, "failed": types.Bool}

func (r RunInfo) values() map[string]any {
	return map[string]any{"id": r.operation(), "started": r.Started.UTC().Format(time.RFC3339), "dry": r.Plan, "failed": false}
}

// Plan is a playbook compiled for an inventory: everything is decoded, type-checked and
// valid, and no host has been contacted. It is immutable.
type Plan struct {
	Name          string // of the playbook
	Run           RunInfo
	Plays         []PlannedPlay
	Hosts         map[string]PlannedHost // every host of the inventory
	Documents     map[string]string      // name to SHA-256 of each document
	Unused        []string               // what this playbook does not use, with its place: values in the inventory, and optional changes of overlays
	Warnings      []string               // the former names that the documents use, with their places
	AssumedSecret []string               // variables that are assumed to be in the inventory's secrets, which are not open

	registry Registry
	loops    map[string]*PlannedStep // the steps with each, by their ids
	secrets  *secrets
	outputs  map[string]bool // names that expressions select, including outputs of steps
	past     earlierAttempts

	original *Plan                   // of a rollback: the plan of the operation, with its results
	toUndo   map[string][]stepToUndo // and what it has to undo, by host

	// Deprecated: use AssumedSecret.
	Assumed []string
	facts   any // see Compiler.Facts
}

// PlannedHost is one host of the inventory and what is known about it.
type PlannedHost struct {
	Name   string
	Groups []string
	Vars   map[string]any

	GetsSecret bool // a step passes it a secret, possibly one of another host

	address   string
	excluded  bool            // by --limit
	openEnded bool            // it may have more variables, from secrets that are not open
	signature string          // the names and types of its variables
	invalid   map[string]bool // variables without a value, because of an error or an unknown secret
	values    map[string]int  // a number for the value of each variable, which hosts with the same value share
	item      any             // while a step with each is compiled: its current item
}

// PlannedPlay is a play with its hosts in batches.
type PlannedPlay struct {
	Name      string
	Group     string     // what the playbook selects: a group, a host, or a list of these
	Batches   [][]string // host names
	OnFailure string     // rollback, isolate, stop or continue
	Steps     []PlannedStep
	Finally   []PlannedStep

	maxFailures int // how many hosts may fail before the run ends

	place    string // the first place that it declares, or ""
	runsLast bool   // it has only finally, which runs at the end of each attempt, even after a failure

	vars           map[string]PlannedHost // all hosts, with the variables that they have in this play
	excluded       []string               // hosts that --limit excludes, and that are queried anyway; see compile_limit.go
	excludedByName map[string]bool        // those that --limit excludes by name

	ended []string   // hosts on which an earlier run has finished every step; only finally is left
	all   [][]string // Batches with the hosts that earlier runs have finished; nil if there were none
}

// Hosts returns the hosts of all batches.
func (p PlannedPlay) Hosts() []string { return slices.Concat(p.Batches...) }

// hostsFromBatchOf returns the hosts in the batch of a host and in the later batches. It includes those that
// earlier attempts have finished.
func (p PlannedPlay) hostsFromBatchOf(host string) []string {
	batches := p.all
	if batches == nil {
		batches = p.Batches
	}
	first := slices.IndexFunc(batches, func(batch []string) bool { return slices.Contains(batch, host) })
	return slices.Concat(batches[first:]...)
}

// continues reports whether the play continues on the other hosts after one has failed.
func (p PlannedPlay) continues() bool { return p.OnFailure == "continue" || p.OnFailure == "isolate" }

// PlannedStep is a step with its arguments for each host of its play.
type PlannedStep struct {
	ID      string
	Name    string // a title, or ""
	Action  string
	Off     string        // the reason why it is disabled, or ""
	Timeout time.Duration // of each attempt; 0 for none
	Retry   schema.Retry  // Attempts is 1 when the step has no retry
	On      string        // the machine on which it runs if that is not its host: Controller or a host of the inventory
	Once    bool          // it runs on one host of the play
	Warns   bool          // on_error is warn: its failure is a finding

	readBy string // the step that reads its result on all hosts, including those that --limit excludes

	spec  Spec
	pos   schema.Pos
	args  map[string]schema.Value // as written, with defaults added
	hosts map[string]*boundStep   // of the hosts for which it differs from shared

	shared *boundStep // of all other hosts; nil for none

	items      map[string][]*PlannedStep // with each, instead of hosts: what the step stands for on each host
	documentID string                    // as in expressions; the ID of an item's step also names the item
	workspace  string                    // the name of its directories

	placed   *placedStep           // nil unless it is at a place, or opens one
	original *originalStep         // in a rollback: the step of the operation that it stands for
	own      func(*stepRun) Action // returns the action of a step that no document has
}

// boundStep is a step for one host.
type boundStep struct {
	when  *language.Expression // nil means true
	until *language.Expression
	item  any                             // the current item of each
	exprs map[string]*language.Expression // those in the arguments, by their text

	hostValues []evaluated // of those in the arguments that read the host, and were evaluated before the run

	effect Effect // of the action with these arguments
	repeat Repeat // likewise
}

// allSteps yields the steps of all plays, including those in finally.
func (p *Plan) allSteps(yield func(*PlannedStep) bool) {
	for i := range p.Plays {
		for _, steps := range [][]PlannedStep{p.Plays[i].Steps, p.Plays[i].Finally} {
			for j := range steps {
				if !yield(&steps[j]) {
					return
				}
			}
		}
	}
}

// specs returns the Spec of each step's action, by the ID of the step.
func (p *Plan) specs() map[string]Spec {
	all := map[string]Spec{}
	for step := range p.allSteps {
		all[step.ID] = step.spec
	}
	return all
}

// actions returns the actions that the plan uses.
func (p *Plan) actions() Registry {
	used := Registry{}
	for step := range p.allSteps {
		used[step.Action] = step.spec
	}
	return used
}

// HostNames returns the hosts that any play works on, sorted.
func (p *Plan) HostNames() []string {
	set := map[string]bool{}
	for _, play := range p.Plays {
		for _, h := range play.Hosts() {
			set[h] = true
		}
	}
	return slices.Sorted(maps.Keys(set))
}

// like reports whether a step that reads these variables, and nothing else of the host, is the
// same for both hosts.
func (h PlannedHost) like(other PlannedHost, variables []string) bool {
	return h.signature == other.signature && !slices.ContainsFunc(variables, func(name string) bool {
		return h.values[name] != other.values[name] || h.invalid[name] != other.invalid[name]
	})
}

// hostValues returns the host as expressions see it.
func (h PlannedHost) hostValues() map[string]any {
	groups := make([]any, len(h.Groups))
	for i, g := range h.Groups {
		groups[i] = g
	}
	return map[string]any{"name": h.Name, "addr": h.address, "groups": groups, "vars": h.Vars}
}

func (h PlannedHost) hostTypes() types.Map {
	return types.Map{"name": types.String, "addr": types.String, "groups": types.Array(types.String), "vars": h.varTypes()}
}

// varTypes returns the types of the host's variables. There may be more if the
// inventory's secrets are not open.
func (h PlannedHost) varTypes() types.Map {
	m := language.TypesOfValues(h.Vars)
	if h.openEnded {
		m[types.Extra] = types.Any
	}
	return m
}
