package engine

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"certbook/engine/language"
	"certbook/schema"
	"certbook/schema/lazy"
)

// Before a playbook is compiled, each of its places is replaced by ordinary steps. The first one opens the
// place: it finds out whether something changes, and its outputs are what expressions call change. Copies of the
// overlays' steps follow, each with the condition change.active. If no overlay uses a place, nothing is added.

// lookAhead is the step that finds out for one host whether the run will change it. The opener of before_run
// reads that of all hosts.
const lookAhead = "look_ahead"

// placedStep is what the engine knows about a step that is at a place, or opens one.
type placedStep struct {
	place  string            // its name, or lookAhead
	opener string            // the id of the step that has opened the place; "" if this is that step
	ids    map[string]string // the ids in the plan of the steps at places so far, by those in their overlays

	// The remaining fields are those of an opener.
	watched   map[string]bool // the steps whose changes count
	earlier   string          // the opener from which it takes the node and the stage; may be ""
	beforeRun string          // the opener of before_run; may be ""
	holdingUp []string        // the steps that an emergency skips
}

// opens reports whether the step opens a place. p may be nil.
func (p *placedStep) opens() bool { return p != nil && p.opener == "" }

// placeExpander replaces the places of a playbook by steps.
type placeExpander struct {
	registry Registry
	book     *schema.Playbook // as the overlays have left it
	placed   map[string]*placedStep
	taken    map[string]bool   // the ids of all steps so far
	ids      map[string]string // see placedStep
	openers  map[string]string // by place: the id of its latest opener
	d        schema.Diagnostics
}

// expandPlaces returns a playbook with steps instead of places, and what is known about those steps.
func expandPlaces(book *schema.Playbook, registry Registry) (*schema.Playbook, map[string]*placedStep, error) {
	e := placeExpander{
		registry: registry,
		book:     book,
		placed:   map[string]*placedStep{},
		taken:    map[string]bool{},
		ids:      map[string]string{},
		openers:  map[string]string{},
	}
	for _, step := range book.Steps() {
		e.taken[step.ID.Value] = true
	}
	e.checkPlaces()
	out := *book
	out.Plays = nil
	for i, play := range book.Plays {
		for _, place := range play.Places {
			e.insert(&play, place, e.steps(i, place))
		}
		isOnlyForPlaces := len(play.Places) > 0 && len(play.Steps)+len(play.Finally) == 0
		if !isOnlyForPlaces {
			out.Plays = append(out.Plays, play)
		}
	}
	out.NotApplied = slices.Concat(book.NotApplied, missingPlaces(book))
	return &out, e.placed, e.d.Err()
}

// checkPlaces reports the mistakes in declarations that only show in the whole playbook.
func (e *placeExpander) checkPlaces() {
	first := map[string]schema.Pos{}
	for _, play := range e.book.Plays {
		for _, place := range play.Places {
			at, twice := first[place.Name]
			if twice && (place.Name == schema.BeforeRun || place.Name == schema.AfterRun) {
				e.d.Add(place.Pos, "the place %s is already declared (at %s); a run reaches it only once", place.Name, at)
			}
			first[place.Name] = place.Pos
			for _, id := range place.Ignore {
				if !e.taken[includedID(id)] {
					e.d.Add(id.Pos, "ignore: no step %q%s", id.Value, schema.Suggest(id.Value, slices.Sorted(maps.Keys(e.taken))))
				}
			}
		}
	}
}

// includedID returns the id that a step has after its file was included.
func includedID(id schema.Text) string {
	if src := id.Pos.Source; src != nil && src.StepIDs[id.Value] != "" {
		return src.StepIDs[id.Value]
	}
	return id.Value
}

// missingPlaces returns a note for each insertion at a place that the playbook does not declare.
func missingPlaces(book *schema.Playbook) []*schema.Diagnostic {
	var notes []*schema.Diagnostic
	for _, placed := range book.Placed {
		if !book.HasPlace(placed.At.Value) {
			text := fmt.Sprintf("playbook %q has no place %s, so these steps do not run", book.Name.Value, placed.At.Value)
			notes = append(notes, &schema.Diagnostic{Pos: placed.At.Pos, Message: text})
		}
	}
	return notes
}

// insert puts the steps of a place into its play. Steps that overlays have inserted next to the place, by the ids
// of its neighbors, end up between the places before and after a host.
func (e *placeExpander) insert(play *schema.Play, place schema.Place, steps []schema.Step) {
	list := &play.Steps
	if place.Name == schema.AlwaysAfterHost || place.Name == schema.AfterRun {
		list = &play.Finally
	}
	*list = slices.Insert(slices.Clone(*list), position(*list, place), steps...)
	if place.Name == schema.BeforeRun || place.Name == schema.AfterRun {
		play.Serial = schema.Serial{} // All hosts are looked at before the first step runs.
	}
}

// position returns the index in a list at which the steps of a place belong.
func position(list []schema.Step, place schema.Place) int {
	switch {
	case place.Precedes():
		return slices.IndexFunc(list, hasID(place.Previous)) + 1
	case place.Next == "":
		return len(list)
	}
	return slices.IndexFunc(list, hasID(place.Next))
}

// steps returns the steps that replace a place of the play with this index.
func (e *placeExpander) steps(play int, place schema.Place) []schema.Step {
	own := e.stepsAt(place.Name)
	if len(e.book.Placed) == 0 || len(own) == 0 && !place.Precedes() { // Later places rely on the openers of the first two.
		return nil
	}
	var list []schema.Step
	if place.Name == schema.BeforeRun {
		list = append(list, e.opener(play, place, lookAhead))
		own = slices.Concat(e.earlyWindows(), own)
	}
	opener := e.opener(play, place, place.Name)
	list = append(list, opener)
	e.ids = maps.Clone(e.ids)
	for _, step := range own {
		isEarlyWindow := place.Name == schema.BeforeRun && !slices.ContainsFunc(e.stepsAt(place.Name), hasID(step.ID.Value))
		id := e.newID(play, step.ID.Value, isEarlyWindow || e.isRepeated(place.Name))
		e.ids[step.ID.Value] = id
		e.placed[id] = &placedStep{place: place.Name, opener: opener.ID.Value, ids: e.ids}
		step.ID.Value = id
		step.When = schema.Text{Value: language.Change + ".active", Pos: step.ID.Pos}.And(step.When)
		if e.isEmergency() { // Not even a machine that cannot be reached may hold up the run.
			step.OnError = "warn"
		}
		switch place.Name {
		case schema.BeforeRun: // A window is asked for every host, because it reports the certificates that cannot wait.
			step.Once = step.Once || !e.registry[step.Action.Value].Postpones
		case schema.AfterRun: // Its opener is active on one host only.
			step.Once = false
		}
		list = append(list, step)
	}
	return list
}

// isEmergency reports whether every run of the playbook is an emergency.
func (e *placeExpander) isEmergency() bool {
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
func (e *placeExpander) stepsAt(place string) []schema.Step {
	var steps []schema.Step
	for _, placed := range e.book.Placed {
		if placed.At.Value == place {
			steps = append(steps, placed.Steps...)
		}
	}
	return steps
}

// readsItsPlace matches expressions that may have another value at another place.
var readsItsPlace = lazy.Regexp(`\b(steps|change|hosts?)\??[.\[]|\bgather\w*\(`)

// earlyWindows returns the steps at before_host that may postpone the run, and that can already be asked at
// before_run. Without them, a closed window would not prevent what comes before the first host, such as new keys.
func (e *placeExpander) earlyWindows() []schema.Step {
	var windows []schema.Step
	for _, step := range e.stepsAt(schema.BeforeHost) {
		text := fmt.Sprint(step.When, step.With, step.Each)
		if e.registry[step.Action.Value].Postpones && step.Off == "" && !readsItsPlace().MatchString(text) {
			step.Once = true
			windows = append(windows, step)
		}
	}
	return windows
}

// isRepeated reports whether several plays declare a place.
func (e *placeExpander) isRepeated(name string) bool {
	count := 0
	for _, play := range e.book.Plays {
		if slices.ContainsFunc(play.Places, func(p schema.Place) bool { return p.Name == name }) {
			count++
		}
	}
	return count > 1
}

var notInID = lazy.Regexp(`[^a-z0-9]+`)

// newID returns the id of a step at a place. It gets the name of its play in front, as in trust.drain, if its own
// id would be ambiguous. No document can give a step an id with a dot.
func (e *placeExpander) newID(play int, id string, ambiguous bool) string {
	prefix := notInID().ReplaceAllString(strings.ToLower(e.book.Plays[play].Name.Value), "_") + "."
	if ambiguous {
		id = prefix + id
	}
	for e.taken[id] {
		id = prefix + id
	}
	e.taken[id] = true
	return id
}

// opener returns the step that opens a place. name is that of the place, or lookAhead.
func (e *placeExpander) opener(play int, place schema.Place, name string) schema.Step {
	id := e.newID(play, name, e.isRepeated(place.Name))
	at := &placedStep{place: name, beforeRun: e.openers[schema.BeforeRun]}
	switch name {
	case schema.BeforeRun:
		at.earlier = e.openers[lookAhead]
	case schema.AfterHost, schema.AlwaysAfterHost:
		at.earlier = e.openers[schema.BeforeHost]
	case schema.AfterRun:
		at.earlier = e.openers[schema.BeforeRun]
	}
	at.watched = e.watched(play, place)
	if earlier := e.placed[at.earlier]; earlier != nil && name != schema.AfterRun {
		at.watched = earlier.watched
	}
	for _, step := range slices.Concat(e.stepsAt(schema.BeforeRun), e.stepsAt(schema.BeforeHost)) {
		if step.Off == "" {
			at.holdingUp = append(at.holdingUp, step.ID.Value)
		}
	}
	e.placed[id], e.openers[name] = at, id
	return schema.Step{
		ID:     schema.Text{Value: id, Pos: place.Pos},
		Action: schema.Text{Value: name, Pos: place.Pos},
		When:   place.When,
		With:   place.With,
	}
}

// watched returns the ids of the steps whose changes count for a place.
func (e *placeExpander) watched(play int, place schema.Place) map[string]bool {
	plays := e.book.Plays
	own := plays[play].Steps
	var steps []schema.Step
	switch place.Name {
	case schema.BeforeRun:
		steps = stepsOf(plays[play:])
	case schema.BeforeHost:
		steps = untilAfterHost(plays[play:])[position(own, place):]
	case schema.AfterHost:
		steps = own[:position(own, place)]
	case schema.AlwaysAfterHost:
		steps = own
	case schema.AfterRun:
		steps = stepsOf(plays)
	}
	ids := map[string]bool{}
	for _, step := range steps {
		ids[step.ID.Value] = true
	}
	for _, p := range plays {
		for _, other := range p.Places {
			for _, id := range other.Ignore {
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
				return append(stepsOf(plays[:i]), play.Steps[:position(play.Steps, place)]...)
			}
		}
	}
	return plays[0].Steps
}

// place tells a step of the plan what it has to do with a place.
func (b *builder) place(step *PlannedStep) {
	step.placed = b.placed[step.ID]
	if !step.placed.opens() {
		return
	}
	step.own = newOpener
	for _, output := range []string{"changing", "emergency", "node", "kubeadm", "stage", "down"} {
		b.plan.outputs[output] = true // Later openers read these, so the log must have them for a resumed run.
	}
}

// warnOfMissingPlaces says that steps of the site do not protect a playbook that changes something.
func (b *builder) warnOfMissingPlaces(missing []*schema.Diagnostic) {
	for _, play := range b.plan.Plays {
		for _, step := range play.Steps {
			if slices.ContainsFunc(step.bounds(), func(bound *boundStep) bool { return bound.effect == Changes }) {
				for _, note := range missing {
					b.warn(note.Line())
				}
				return
			}
		}
	}
}
