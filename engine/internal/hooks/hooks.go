// Package hooks replaces the hook points of a playbook by ordinary steps, before it is compiled.
//
// A place is a named point in a playbook, such as before_host, at which overlays can insert steps without knowing the
// IDs of that playbook. The first step that replaces it is its opener: it finds out whether the run changes anything
// there, and expressions read its outputs as "change". Copies of the overlays' steps follow, each with the condition
// change.active. If no overlay uses any place, nothing is added. engine/run_places.go has the action of the openers.
package hooks

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"certbook/engine/language"
	"certbook/engine/language/reads"
	"certbook/schema"
	"certbook/schema/lazy"
)

// LookAhead names an extra opener in front of before_run. It finds out for one host whether the run will change
// that host. The opener of before_run then reads its result on all hosts.
const LookAhead = "look_ahead"

// WhenActive begins the condition of each step at a place.
const WhenActive = language.Change + ".active"

// Step is what the engine knows about a step that is at a place, or opens one.
type Step struct {
	Place  string            // the name of the place, or LookAhead
	Opener string            // the ID of the place's opener; "" if this step is the opener
	IDs    map[string]string // the ID in the plan of each step at a place so far, by its ID in the overlay
	When   *schema.Text      // the condition that the overlay has given the step; may be nil

	// Later has the IDs of later steps that this one may read all the same; see stepsUntilFormerCopy. They count as skipped.
	Later []string

	// The remaining fields are only set for an opener.
	Watched   map[string]bool // the IDs of the steps whose changes make the place active
	Earlier   string          // the ID of the opener on whose outputs this one builds, or ""
	BeforeRun string          // the ID of the opener of before_run, or ""
	HoldingUp []string        // the IDs of the steps that an emergency skips, because they could delay it
	OnlyGates bool            // whether the place is one of earlyGates
}

// Opens reports whether the step opens a place. It is false for nil.
func (p *Step) Opens() bool { return p != nil && p.Opener == "" }

// IsForWholeRun reports whether a run reaches the place with this name only once, and not for each host.
func IsForWholeRun(name string) bool { return schema.Place{Name: name}.IsForWholeRun() }

// PrecedesWholeRun reports whether the place with this name comes once, before all changes of a run.
func PrecedesWholeRun(name string) bool {
	place := schema.Place{Name: name}
	return place.IsForWholeRun() && place.Precedes()
}

// Action is what the expansion has to know about the action of a step.
type Action struct {
	Postpones bool // It may leave its host to a later run.
	Acts      bool // It does more than judge, ask or wait.

	IsSilentGate func(with schema.Arguments) bool // It is a gate that asks no person. This may be nil.
}

// expander replaces the places of a playbook by steps.
type expander struct {
	actionOf func(name string) Action
	onlyAsks func(hook schema.Step) bool
	book     *schema.Playbook  // with the overlays applied
	placed   map[string]*Step  // by ID: the steps that were added so far
	takenIDs map[string]bool   // the IDs of the playbook's steps and of the added ones
	ids      map[string]string // see Step.IDs
	openers  map[string]string // by place: the ID of its latest opener
	errs     schema.Diagnostics
}

// Expand returns a playbook with steps instead of places, and what is known about those steps. onlyAsks tells the
// hooks that leave nothing behind, such as a query.
func Expand(book *schema.Playbook, actionOf func(name string) Action, onlyAsks func(hook schema.Step) bool) (*schema.Playbook, map[string]*Step, error) {
	e := expander{
		actionOf: actionOf,
		onlyAsks: onlyAsks,
		book:     book,
		placed:   map[string]*Step{},
		takenIDs: map[string]bool{},
		ids:      map[string]string{},
		openers:  map[string]string{},
	}
	for _, step := range book.Steps() {
		e.takenIDs[step.ID.Value] = true
	}
	e.checkPlaces()
	out := *book
	out.Plays = nil
	for i, play := range book.Plays {
		play.Steps = slices.Concat(e.earlyGates(i), play.Steps)
		for _, place := range play.Places {
			e.insert(&play, place, e.expand(i, place))
		}
		isOnlyForPlaces := len(play.Places) > 0 && len(play.Steps)+len(play.Finally) == 0
		if !isOnlyForPlaces {
			out.Plays = append(out.Plays, play)
		}
	}
	out.NotApplied = slices.Concat(book.NotApplied, Missing(book))
	return &out, e.placed, e.errs.Err()
}

// checkPlaces reports the mistakes in declarations that only show in the whole playbook.
func (e *expander) checkPlaces() {
	first := map[string]schema.Pos{}
	for _, play := range e.book.Plays {
		for _, place := range play.Places {
			at, twice := first[place.Name]
			if twice && place.IsForWholeRun() {
				e.errs.Add(place.Pos, "the hook point %s is already declared (at %s); a run reaches it only once",
					place.Name, at)
			}
			first[place.Name] = place.Pos
			for _, id := range place.Ignore {
				if !e.takenIDs[includedID(id)] {
					e.errs.Add(id.Pos, "ignore: no step %q%s", id.Value, schema.Suggest(id.Value, slices.Sorted(maps.Keys(e.takenIDs))))
				}
			}
		}
	}
}

// includedID returns the ID that a step has in the playbook. An include may have renamed the steps of its file.
func includedID(id schema.Text) string {
	if src := id.Pos.Source; src != nil && src.StepIDs[id.Value] != "" {
		return src.StepIDs[id.Value]
	}
	return id.Value
}

// Missing returns a note for each insertion at a place that the playbook does not declare.
func Missing(book *schema.Playbook) []*schema.Diagnostic {
	var notes []*schema.Diagnostic
	for _, placed := range book.Placed {
		if !book.HasPlace(placed.At.Value) {
			text := fmt.Sprintf("playbook %q has no hook point %s, so these steps do not run", book.Name.Value,
				placed.At.Value)
			notes = append(notes, &schema.Diagnostic{Pos: placed.At.Pos, Message: text})
		}
	}
	return notes
}

// insert puts the steps of a place into its play. Those that must also run after a failure go into finally.
func (e *expander) insert(play *schema.Play, place schema.Place, steps []schema.Step) {
	list := &play.Steps
	if place.RunsAfterFailure() {
		list = &play.Finally
	}
	*list = slices.Insert(slices.Clone(*list), insertionIndex(*list, place), steps...)
	if place.IsForWholeRun() {
		play.Serial = schema.Serial{} // The opener needs the results of all hosts, so they form one batch.
	}
}

// insertionIndex returns the index in a list at which the steps of a place belong. Overlays may have inserted
// other steps at the same point, by naming a neighbor. A place before the changes goes in front of those, and a
// later place behind them, so that a drain and an uncordon enclose them.
func insertionIndex(list []schema.Step, place schema.Place) int {
	switch {
	case place.Precedes():
		return slices.IndexFunc(list, hasID(place.Previous)) + 1
	case place.Next == "":
		return len(list)
	}
	return slices.IndexFunc(list, hasID(place.Next))
}

// expand returns the steps that replace a place. play is the index of its play.
func (e *expander) expand(play int, place schema.Place) []schema.Step {
	if len(e.book.Placed) == 0 {
		return nil
	}
	inserted := e.stepsAt(place.Name)
	// A place before the changes is opened even if it is empty, because the later openers read its outputs.
	if len(inserted) == 0 && !place.Precedes() {
		return nil
	}
	var steps, windows []schema.Step
	if place.Name == schema.BeforeRun {
		steps = append(steps, e.newOpenerStep(play, place, LookAhead))
		windows = e.earlyWindows()
	}
	opener := e.newOpenerStep(play, place, place.Name)
	return slices.Concat(steps, []schema.Step{opener}, e.copiesAt(play, place, opener, slices.Concat(windows, inserted)))
}

// copiesAt returns the copies of some hooks that follow the opener of a place. play is the index of its play.
func (e *expander) copiesAt(play int, place schema.Place, opener schema.Step, hooks []schema.Step) (steps []schema.Step) {
	inserted := e.stepsAt(place.Name)
	later := e.stepsUntilFormerCopy(play, place)
	e.ids = maps.Clone(e.ids) // The steps at earlier places must not see the IDs of this one.
	for _, step := range hooks {
		isEarlyWindow := !slices.ContainsFunc(inserted, hasID(step.ID.Value))
		hasOtherCopies := isEarlyWindow || e.isRepeated(place.Name)
		id := e.newID(play, step.ID.Value, hasOtherCopies)
		e.ids[step.ID.Value] = id
		e.placed[id] = &Step{Place: place.Name, Opener: opener.ID.Value, IDs: e.ids, When: step.When, Later: later}
		step.ID.Value = id
		steps = append(steps, e.adaptToPlace(step, place.Name))
	}
	return steps
}

// stepsUntilFormerCopy returns the IDs of the steps from a place in external-etcd to the same place in its play etcd.
// Up to release 0.14.0, no earlier play had hook points for hosts, so a hook may expect those steps. In every other
// playbook, a hook that reads a later step must not run, because it would work with empty values.
// The overlays of stored runs need this. play is the index of the place's play.
func (e *expander) stepsUntilFormerCopy(play int, place schema.Place) (ids []string) {
	if cmp.Or(e.book.BasedOn.Value, e.book.Name.Value) != "external-etcd" {
		return nil
	}
	former := slices.IndexFunc(e.book.Plays, func(p schema.Play) bool { return p.Name.Value == "etcd" })
	var all []schema.Step
	var from, to int
	for i, other := range e.book.Plays[:former+1] {
		for _, same := range other.Places {
			if same.Name != place.Name || i < play {
				continue
			}
			to = len(all) + insertionIndex(other.Steps, same)
			if same.RunsAfterFailure() {
				to = len(all) + len(other.Steps) + insertionIndex(other.Finally, same)
			}
			if i == play {
				from = to
			}
		}
		all = slices.Concat(all, other.Steps, other.Finally)
	}
	for _, step := range all[from:to] {
		ids = append(ids, step.ID.Value)
	}
	return ids
}

// adaptToPlace returns a step of an overlay as it runs at a place.
func (e *expander) adaptToPlace(step schema.Step, place string) schema.Step {
	condition := WhenActive
	if NeedsBackup(step, e.actionOf(step.Action.Value)) {
		condition += " && " + language.Change + `.backup != ""`
	}
	readsBackup := reads.Of(step, reads.When|reads.With|reads.Each).Has(language.Change, "backup")
	if readsBackup && (schema.Place{Name: place}).Precedes() {
		e.errs.Add(step.ID.Pos, "change.backup is not known at %s, because the backup comes later; use it at after_host", place)
	}
	step.When = schema.Text{Value: condition, Pos: step.ID.Pos}.And(step.When)
	if e.isEmergency() { // Not even a machine that cannot be reached may hold up such a run.
		step.OnError = "warn"
	}
	switch place {
	case schema.BeforeRun:
		// A maintenance window runs on every host, because it reports the certificates there that cannot wait.
		step.Once = step.Once || !e.actionOf(step.Action.Value).Postpones
	case schema.AfterRun:
		// The step is in finally, where once is not allowed. Its opener is only active on one host instead.
		step.Once = false
	}
	return step
}

// NeedsBackup reports whether a step would work on an empty path where no backup was made, as at some places of
// restore-ca. Its failure would roll a repair back, so it is skipped there. A step that only judges or asks is never
// skipped, and neither is one that tests for the backup itself.
func NeedsBackup(step schema.Step, action Action) bool {
	worksOnBackup := reads.Of(step, reads.With|reads.Each).Has(language.Change, "backup")
	testsForBackup := reads.Of(step, reads.When|reads.With|reads.Each).Compares(language.Change, "backup")
	return worksOnBackup && !testsForBackup && action.Acts
}

// isEmergency reports whether the playbook says at before_run that each of its runs is an emergency, as recover does.
func (e *expander) isEmergency() bool {
	return slices.ContainsFunc(e.book.Plays, func(play schema.Play) bool {
		if len(play.Places) == 0 || play.Places[0].Name != schema.BeforeRun {
			return false
		}
		emergency := play.Places[0].With["emergency"]
		return !emergency.IsNull() && emergency.Plain() == true
	})
}

func hasID(id string) func(schema.Step) bool {
	return func(s schema.Step) bool { return s.ID.Value == id }
}

// stepsAt returns what the overlays insert at a place.
func (e *expander) stepsAt(place string) []schema.Step {
	var steps []schema.Step
	for _, placed := range e.book.Placed {
		if placed.At.Value == place {
			steps = append(steps, placed.Steps...)
		}
	}
	return steps
}

// dependsOnPlace reports whether a step reads something that may have another value at another place.
func dependsOnPlace(step schema.Step) bool {
	return reads.Of(step, reads.When|reads.With|reads.Each).HasRoot("steps", language.Change, "host", "hosts")
}

// earlyWindows returns copies of the steps at before_host that may postpone the run, such as a maintenance window,
// if they can already run at before_run. Without these copies, a closed window would not prevent what a playbook
// does before its first host, such as making new keys.
func (e *expander) earlyWindows() []schema.Step {
	var windows []schema.Step
	for _, step := range e.stepsAt(schema.BeforeHost) {
		mayPostpone := e.actionOf(step.Action.Value).Postpones && step.Off == ""
		if mayPostpone && !dependsOnPlace(step) {
			step.Once = true
			windows = append(windows, step)
		}
	}
	return windows
}

// isRepeated reports whether several plays declare a place.
func (e *expander) isRepeated(name string) bool {
	count := 0
	for _, play := range e.book.Plays {
		if slices.ContainsFunc(play.Places, func(p schema.Place) bool { return p.Name == name }) {
			count++
		}
	}
	return count > 1
}

var notInID = lazy.Regexp(`[^a-z0-9]+`)

// newID returns the ID in the plan of a step at a place. If its own ID would be ambiguous, the name of its play is
// put in front, as in trust.drain. This cannot collide with an ID from a document, because those have no dots.
func (e *expander) newID(play int, id string, ambiguous bool) string {
	prefix := notInID().ReplaceAllString(strings.ToLower(e.book.Plays[play].Name.Value), "_") + "."
	if ambiguous {
		id = prefix + id
	}
	for e.takenIDs[id] {
		id = prefix + id
	}
	e.takenIDs[id] = true
	return id
}

// newOpenerStep returns the step that opens a place. name is that of the place, or LookAhead.
func (e *expander) newOpenerStep(play int, place schema.Place, name string) schema.Step {
	opener := &Step{
		Place:     name,
		Watched:   e.watched(play, place),
		Earlier:   e.openers[buildsOn[name]],
		BeforeRun: e.openers[schema.BeforeRun],
	}
	// An opener watches the same steps as the one on which it builds. For example, a host is uncordoned for the
	// same changes for which it was drained. Only after_run always watches the whole playbook.
	if earlier := e.placed[opener.Earlier]; earlier != nil && name != schema.AfterRun {
		opener.Watched = earlier.Watched
	}
	for _, step := range slices.Concat(e.stepsAt(schema.BeforeRun), e.stepsAt(schema.BeforeHost)) {
		if step.Off == "" {
			opener.HoldingUp = append(opener.HoldingUp, step.ID.Value)
		}
	}
	id := e.newID(play, name, e.isRepeated(place.Name))
	e.placed[id] = opener
	e.openers[name] = id
	return schema.Step{
		ID:     schema.Text{Value: id, Pos: place.Pos},
		Action: schema.Text{Value: name, Pos: place.Pos},
		When:   place.When,
		With:   place.With,
	}
}

// buildsOn says for each opener which earlier one it reads, for example to know the name of the node.
var buildsOn = map[string]string{
	schema.BeforeRun:       LookAhead,
	schema.AfterHost:       schema.BeforeHost,
	schema.AlwaysAfterHost: schema.BeforeHost,
	schema.AfterRun:        schema.BeforeRun,
}

// watched returns the IDs of the steps whose changes make a place active. play is the index of its play.
func (e *expander) watched(play int, place schema.Place) map[string]bool {
	plays := e.book.Plays
	ownSteps := plays[play].Steps
	var steps []schema.Step
	switch place.Name {
	case schema.BeforeRun:
		steps = stepsOf(plays[play:])
	case schema.BeforeHost:
		steps = untilAfterHost(plays[play:])[insertionIndex(ownSteps, place):]
	case schema.AfterHost:
		steps = ownSteps[:insertionIndex(ownSteps, place)]
	case schema.AlwaysAfterHost:
		steps = ownSteps
	case schema.AfterRun:
		steps = stepsOf(plays)
	}
	ids := map[string]bool{}
	for _, step := range steps {
		ids[step.ID.Value] = true
	}
	for _, anyPlay := range plays { // What one place ignores is ignored at all places.
		for _, anyPlace := range anyPlay.Places {
			for _, id := range anyPlace.Ignore {
				delete(ids, includedID(id))
			}
		}
	}
	return ids
}

// stepsOf returns the steps of plays, without those in finally.
func stepsOf(plays []schema.Play) []schema.Step {
	var steps []schema.Step
	for _, play := range plays {
		steps = append(steps, play.Steps...)
	}
	return steps
}

// untilAfterHost returns the steps from the beginning of the first play to the place after_host that belongs to
// its before_host. That may be in a later play. Without one, it returns the steps of the first play.
func untilAfterHost(plays []schema.Play) []schema.Step {
	for i, play := range plays {
		for _, place := range play.Places {
			if place.Name == schema.BeforeHost && i > 0 {
				return plays[0].Steps
			}
			if place.Name == schema.AfterHost {
				return append(stepsOf(plays[:i]), play.Steps[:insertionIndex(play.Steps, place)]...)
			}
		}
	}
	return plays[0].Steps
}
