package documents

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"certbook/engine"
	"certbook/engine/language/reads"
	"certbook/playbooks"
	"certbook/schema"
	"certbook/schema/display"
	"certbook/schema/lazy"
)

// A step at a place goes into every playbook, but it may read a step or a variable that only some of them have. A site
// tests its overlays with renewals, and meets the other playbooks in an emergency. So those run without such a step,
// unless it is a gate or a cleanup; see refusals.go.

// Misfit is a step at a place that cannot be compiled with a playbook.
type Misfit struct {
	Playbook    string
	Step        string // its id in the overlay
	Place       string
	IsRequired  bool   // It is a gate or a cleanup without which a new run does not start.
	IsAssertion bool   // It is no gate, but can keep a run from changing hosts by failing.
	Problem     string // the first error, with its position
}

// Warning says that the playbook runs without the step.
func (m Misfit) Warning() string {
	return display.Message("%s runs without the step %s, which does not fit that playbook: %s; see docs/reference/overlays.md#what-a-step-may-read",
		m.Playbook, m.Step, m.Problem)
}

// WithoutMisfits returns the documents in which the steps at places that cannot be compiled are disabled, and these
// steps. It returns no steps if the documents have other errors, too.
//
// The compiler decides what fits, because an error need not be in the lines of its step. It can also be in a variable
// that the step reads, in an included file, or in another overlay.
func (l *Loaded) WithoutMisfits() (*Loaded, []Misfit) {
	steps := l.stepsAtPlaces()
	if len(steps) == 0 || l.Validate() == nil { // Nothing needs to be left out.
		return l, nil
	}
	hasOtherErrors := l.without(steps).Validate() != nil
	if hasOtherErrors {
		return l, nil
	}
	var misfits []Misfit
	var leftOut []schema.Step
	book := withFitting(l.Playbook, l.allOverlays())
	fitUpTo := 0                 // The steps before this index are known to compile without those that were left out.
	for i, step := range steps { // Each step is tried with the earlier ones that fit, since it may read their results.
		var err error
		if i >= fitUpTo {
			fitUpTo, err = l.tryFrom(i, steps, leftOut)
		}
		problem := ""
		if err != nil {
			problem = describeProblem(err)
		} else if isGate(step) {
			problem = problemOfLookups(step, steps[:i], misfits)
		}
		if problem != "" {
			fitUpTo = 0
			leftOut = append(leftOut, step)
			misfits = append(misfits, Misfit{
				Playbook: l.Playbook.Name.Value, Step: step.ID.Value, Place: placeOf(book, step), Problem: problem,
				IsAssertion: isGuard(step) && !isGate(step),
			})
		}
	}
	fitting := l.without(leftOut)
	fitting.misfits = misfits
	fitting.markRequiredMisfits()
	return fitting, fitting.misfits
}

// tryFrom compiles the documents with the steps up to the index first, or returns the error. It then tries twice as many
// further steps each time, so that a few misfits among many steps need few compilations. The steps before end compile.
func (l *Loaded) tryFrom(first int, steps, leftOut []schema.Step) (end int, err error) {
	compileUpTo := func(end int) error { return l.without(slices.Concat(leftOut, steps[end:])).Validate() }
	end = first + 1
	if err := compileUpTo(end); err != nil {
		return first, err
	}
	for more := 2; end < len(steps); more *= 2 {
		next := min(end+more, len(steps))
		if compileUpTo(next) != nil {
			break
		}
		end = next
	}
	return end, nil
}

// problemOfLookups returns why one of the earlier steps that a gate needs does not fit, or "". Without that step, the gate
// might never close.
func problemOfLookups(gate schema.Step, earlier []schema.Step, misfits []Misfit) string {
	needed := reads.Of(gate, reads.AllKeys).FieldsOf("steps")
	for _, step := range slices.Backward(earlier) {
		if slices.Contains(needed, step.ID.Value) {
			needed = append(needed, reads.Of(step, reads.AllKeys).FieldsOf("steps")...)
		}
	}
	for _, misfit := range misfits {
		if slices.Contains(needed, misfit.Step) {
			return misfit.Problem
		}
	}
	return ""
}

// backupSteps matches an expression that reads a step in which a renewal makes its backups.
var backupSteps = lazy.Regexp(`steps\??\.backup_(kubernetes|pki)\b`)

// readsBackupStep reports whether the line of a document at a position has such an expression.
func readsBackupStep(at schema.Pos) bool {
	if at.Source == nil {
		return false
	}
	lines := strings.Split(string(at.Source.Data), "\n")
	return at.Line >= 1 && at.Line <= len(lines) && backupSteps().MatchString(lines[at.Line-1])
}

// describeProblem returns the first error of a step. The compiler's advice to move the step does not help if it reads
// a backup step, so that is replaced.
func describeProblem(err error) string {
	first, ok := errors.AsType[*schema.Diagnostic](err)
	if !ok {
		return err.Error()
	}
	if readsBackupStep(first.Pos) {
		first = &schema.Diagnostic{Pos: first.Pos, Message: display.Message("it reads a backup step of renew; use change.backup for the path of the backup")}
	}
	return first.Line()
}

// FitRenewal reports whether a renewal can compile all of these steps. If it cannot, a step simply has a mistake.
func (l *Loaded) FitRenewal(misfits []Misfit) bool {
	renewal, err := l.forPlaybook("renew", l.cache)
	if err != nil {
		return false
	}
	renewal, mistakes := renewal.WithoutMisfits()
	isMistake := func(m Misfit) bool {
		return slices.ContainsFunc(mistakes, func(mistake Misfit) bool { return mistake.Step == m.Step })
	}
	return !slices.ContainsFunc(misfits, isMistake) && renewal.Validate() == nil
}

// MisfitsElsewhere returns the steps at places that do not fit the other shipped playbooks. A playbook that cannot run
// on this inventory anyway has none.
func (l *Loaded) MisfitsElsewhere() (misfits []Misfit) {
	// This is slow, so it is only done for the first of a fleet's clusters that have the same overlay files.
	if !l.usesPlaces() || !l.cache.markAsExamined(l.written) {
		return nil
	}
	cache := &Cache{}
	for _, name := range playbooks.Names() {
		if name == l.BasedOn() {
			continue
		}
		if other, err := l.forPlaybook(name, cache); err == nil {
			other.isOnlyForHooks = true
			_, found := other.WithoutMisfits()
			misfits = append(misfits, found...)
		}
	}
	return misfits
}

// forPlaybook loads what a shipped playbook can take of the same documents and flags, for all hosts. It prints nothing.
func (l *Loaded) forPlaybook(name string, cache *Cache) (*Loaded, error) {
	r := l.request
	r.Playbook, r.Limit, r.Cache, r.AnyVariables = name, "", cache, true
	// An overlay of -f must fit its playbook as a whole. Of one that the inventory names, a playbook takes what fits.
	r.Overlays, r.SiteOverlays = nil, slices.Concat(r.SiteOverlays, r.Overlays)
	r.Notice = func(...string) {}
	other, err := Load(r)
	if err != nil {
		return nil, err
	}
	if len(other.set) > 0 { // Searching the playbook is slow.
		other.set = usedBy(other.variablesReadWithout(nil), other.set)
	}
	return other, nil
}

// allOverlays returns the overlays that the inventory names or its variables turn on (site), and then those of -f.
func (l *Loaded) allOverlays() []*schema.Overlay { return slices.Concat(l.site, l.overlays) }

// stepsAtPlaces returns the steps at the places that the playbook has, in the order in which a run reaches them.
func (l *Loaded) stepsAtPlaces() []schema.Step { return l.stepsAt(schema.PlaceNames()...) }

// stepsAt returns the steps at those of some places that the playbook has.
func (l *Loaded) stepsAt(places ...string) (steps []schema.Step) {
	book := withFitting(l.Playbook, l.allOverlays())
	for _, place := range places {
		for _, placed := range book.Placed {
			if placed.At.Value == place && l.hasPlace(book, place) {
				steps = append(steps, placed.Steps...)
			}
		}
	}
	return steps
}

// hasPlace reports whether a playbook can take steps at a place. One that does not declare before_run takes the gates there.
func (l *Loaded) hasPlace(book *schema.Playbook, place string) bool {
	return book.HasPlace(place) || place == schema.BeforeRun && !l.hasNoGates()
}

// placeOf returns the place at which a step stands in a playbook with its overlays, or "".
func placeOf(book *schema.Playbook, step schema.Step) string {
	for _, placed := range book.Placed {
		if hasStep(placed.Steps, step) {
			return placed.At.Value
		}
	}
	return ""
}

// without returns the documents in which some steps at places are disabled, and read nothing. Their ids remain, because
// other steps may be inserted next to them. The variables that only they have read are dropped: nothing would use
// these, and their values may be what does not fit.
func (l *Loaded) without(steps []schema.Step) *Loaded {
	all := maps.Clone(l.set)
	for _, overlay := range l.allOverlays() {
		all = lastWins(overlay.Vars, all)
	}
	readBySteps, readByOthers := usedBy(variablesOfSteps(steps), all), usedBy(l.variablesReadWithout(steps), all)
	withoutTheirs := func(vars map[string]schema.Value) map[string]schema.Value {
		vars = maps.Clone(vars)
		maps.DeleteFunc(vars, func(name string, _ schema.Value) bool {
			_, stepsReadIt := readBySteps[name]
			_, othersReadIt := readByOthers[name]
			return stepsReadIt && !othersReadIt
		})
		return vars
	}
	reduce := func(overlays []*schema.Overlay) (reduced []*schema.Overlay) {
		for _, overlay := range overlays {
			overlay = withDisabled(*overlay, steps)
			overlay.Vars = withoutTheirs(overlay.Vars)
			reduced = append(reduced, overlay)
		}
		return reduced
	}
	reduced := *l
	reduced.cache = nil // It would take a disabled step for the one that is written at the same position.
	reduced.site, reduced.overlays, reduced.set = reduce(l.site), reduce(l.overlays), withoutTheirs(l.set)
	return &reduced
}

// withDisabled returns an overlay that has empty, disabled steps in the place of some steps, and does not change these.
func withDisabled(overlay schema.Overlay, steps []schema.Step) *schema.Overlay {
	const reason = "it does not fit this playbook"
	overlay.Insert = slices.Clone(overlay.Insert)
	for i := range overlay.Insert {
		inserted := slices.Clone(overlay.Insert[i].Steps)
		for j, step := range inserted {
			if hasStep(steps, step) {
				inserted[j] = schema.Step{
					ID: step.ID, Timeout: step.Timeout, Off: reason, OffPos: step.ID.Pos,
					Action: schema.Text{Value: "print", Pos: step.ID.Pos}, With: schema.Arguments{"message": schema.Literal(reason, step.ID.Value)},
				}
			}
		}
		overlay.Insert[i].Steps = inserted
	}
	// A patch could bring back what does not fit, so those of the disabled steps are dropped. A shipped overlay knows no
	// steps of the user: its patch is for a step of the playbook that happens to have the same id, and stays.
	overlay.Steps = slices.DeleteFunc(slices.Clone(overlay.Steps), func(patch schema.StepPatch) bool {
		changesOne := slices.ContainsFunc(steps, func(step schema.Step) bool { return step.ID.Value == patch.ID.Value })
		return changesOne && !IsShipped(overlay.Source)
	})
	return &overlay
}

// BackupNotes returns a note for each step at a place that is skipped where no backup is made.
func (l *Loaded) BackupNotes(registry engine.Registry) (notes []*schema.Diagnostic) {
	for _, step := range l.stepsAtPlaces() {
		if registry.SkipsWithoutBackup(step) {
			notes = append(notes, &schema.Diagnostic{Pos: step.ID.Pos, Message: display.Message(
				"the step %s uses change.backup, so it is skipped in runs that make no backup, such as a repair that only restores ca.crt",
				step.ID.Value)})
		}
	}
	return notes
}

// hasStep reports whether a list has the step that stands at the same position of a document.
func hasStep(steps []schema.Step, step schema.Step) bool {
	return slices.ContainsFunc(steps, func(other schema.Step) bool { return other.ID == step.ID })
}

// variablesReadWithout returns the variables that the playbook, the inventory and all steps but some name.
func (l *Loaded) variablesReadWithout(except []schema.Step) []string {
	book := withFitting(l.Playbook, l.allOverlays())
	steps := slices.DeleteFunc(slices.Concat(book.Steps(), l.stepsAtPlaces()), func(step schema.Step) bool { return hasStep(except, step) })
	return slices.Concat(variablesOfPlaybook(l.Playbook), variablesOfSteps(steps), variablesNamedIn(l.Inventory.Source))
}
