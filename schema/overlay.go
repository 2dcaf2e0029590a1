package schema

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"certbook/schema/display"
)

// Overlay is a YAML document that changes a playbook for one site.
type Overlay struct {
	Version     int              `yaml:"version" required:"true" doc:"the version of the language; 1"`
	Name        Text             `yaml:"name" doc:"the overlay's name; by default that of its file"`
	Description string           `yaml:"description" doc:"what it is for"`
	Vars        map[string]Value `yaml:"vars" examples:"[{renew_before: 60d}]" doc:"variables; they override those of the playbook and its plays"`
	Plays       []PlayPatch      `yaml:"plays" doc:"changes to plays"`
	Steps       []StepPatch      `yaml:"steps" doc:"changes to steps"`
	Insert      []Insertion      `yaml:"insert" doc:"steps and plays to add"`

	Source *Source
}

// PlayPatch changes the play with this name. Fields that are not set remain unchanged.
type PlayPatch struct {
	Name      Text             `yaml:"name" required:"true" doc:"the play to change"`
	Hosts     Hosts            `yaml:"hosts" examples:"[[masters, '!m3']]" doc:"replacement hosts"`
	Vars      map[string]Value `yaml:"vars" examples:"[{patience: 10m}]" doc:"variables to set for the steps of this play"`
	Serial    *Serial          `yaml:"serial" examples:"[1, [1, 3, 25%]]" doc:"the new batch size"`
	OnFailure string           `yaml:"on_failure" enum:"rollback|isolate|stop|continue" doc:"the new failure policy"`

	MaxFailures *MaxFailures `yaml:"max_failures" examples:"[1, 5%]" doc:"how many hosts may fail before the run ends"`

	Optional bool `yaml:"optional" doc:"change nothing if the playbook lacks this play; 'certbook lint' reports it"`
}

// StepPatch changes the step with this ID. Fields that are not set remain unchanged.
type StepPatch struct {
	ID       Text          `yaml:"id" required:"true" examples:"[backup_kubernetes]" doc:"the step to change"`
	Action   *Text         `yaml:"action" examples:"[run-command]" doc:"the new action; the step then loses its arguments and retries, and keeps the rest"`
	With     Arguments     `yaml:"with" examples:"[{keep: 20}]" doc:"arguments to set; null resets an argument to its default"`
	Each     Change[Items] `yaml:"each" examples:"[[haproxy, keepalived]]" doc:"the new items; null removes them"`
	On       Change[Text]  `yaml:"on" examples:"[controller, lb1]" doc:"the new machine; null: the step's own host"`
	When     Change[Text]  `yaml:"when" examples:"[steps.expiry.due > 0]" doc:"the new condition; null removes it"`
	Retry    Change[Retry] `yaml:"retry" doc:"the new retries; null removes them"`
	Timeout  *Duration     `yaml:"timeout" examples:"[20m]" doc:"the new timeout"`
	OnError  string        `yaml:"on_error" enum:"fail|warn" doc:"what happens if the step fails"`
	Off      Change[Text]  `yaml:"off" examples:"[our storage snapshots /etc every hour]" doc:"disables the step; the text is the reason, which the plan and the log show; null enables a step that an earlier overlay has disabled"`
	Optional bool          `yaml:"optional" doc:"change nothing if the playbook lacks this step; 'certbook lint' reports it"`
}

// Change is a new value for an optional setting, which null removes. The zero value
// changes nothing.
type Change[T any] struct {
	Given bool
	To    *T // nil removes the setting
	Pos   Pos
}

func (c *Change[T]) unmarshal(d *Decoder, v Value) {
	c.Given, c.Pos = true, v.Pos()
	if !v.IsNull() {
		c.To = new(T)
		d.Decode(v, c.To)
	}
}

// kind returns the type of the new value.
func (Change[T]) kind() reflect.Type { return reflect.TypeFor[T]() }

// ParseOverlay parses an overlay, and returns all errors together; see [Diagnostics.Err].
func ParseOverlay(src *Source) (*Overlay, error) {
	var d Decoder
	o := &Overlay{Source: src}
	top, ok := parseSteps(src, &d.Diagnostics)
	if !ok || refuseOther(top, KindOverlay, &d.Diagnostics) {
		return nil, d.Err()
	}
	d.Decode(top, o)
	checkVersion(&d, top, o.Version)
	if o.Name.Value == "" {
		o.Name = Text{Value: strings.TrimSuffix(filepath.Base(src.Name), filepath.Ext(src.Name)), Pos: top.Pos()}
	}
	o.checkPatches(&d)
	o.checkInsertions(&d, top)
	if err := d.Err(); err != nil {
		return nil, err
	}
	return o, nil
}

// checkPatches reports steps that the overlay changes twice, or disables without a reason.
func (o *Overlay) checkPatches(d *Decoder) {
	seen := map[string]Pos{}
	for _, s := range o.Steps {
		if first, twice := seen[s.ID.Value]; twice && s.ID.Value != "" {
			d.Add(s.ID.Pos, "step %q is changed twice (first at %s)", s.ID.Value, first)
		}
		seen[s.ID.Value] = s.ID.Pos
		if s.Off.To != nil && !s.Off.To.isReason() {
			d.Add(s.Off.To.Pos, "off: write the reason for disabling step %q, in a few words; to run the step, remove off", s.ID.Value)
		}
	}
}

// checkInsertions checks each insertion, and that no two of them add the same play or step.
func (o *Overlay) checkInsertions(d *Decoder, top Value) {
	list, _ := top.lookup("insert")
	newPlays, newSteps := map[string]Pos{}, map[string]Pos{}
	for i, in := range o.Insert {
		in.check(d, list.Items()[i], newPlays, newSteps)
	}
}

// isReason reports whether a text is a reason. Words and numbers that would normally
// enable or disable something are not: whoever writes "off: no" wants the step to run.
func (t Text) isReason() bool {
	switch word := strings.ToLower(strings.TrimSpace(t.Value)); word {
	case "", "true", "false", "yes", "no", "on", "off", "y", "n", "null", "none", "~":
		return false
	default:
		_, err := strconv.ParseFloat(word, 64)
		return err != nil
	}
}

// With returns a copy of the playbook with the changes of the overlay; p stays as it is. A change of a play or
// step that does not exist is an error, unless that change is optional; see Playbook.NotApplied.
//
// The insertions come before the changes, so that an overlay can also change what it inserts.
func (p *Playbook) With(o *Overlay) (*Playbook, error) {
	var d Diagnostics
	out := p.clone()
	out.overrideVars(o.Vars)
	inserter := inserter{Playbook: out, d: &d, lastStep: map[string]string{}, lastPlay: map[string]string{}}
	for _, in := range o.Insert {
		inserter.insert(in)
	}
	for _, patch := range o.Plays {
		if play := out.findPlay(patch.Name, patch.Optional, &d); play != nil {
			play.patch(patch)
		}
	}
	for _, patch := range o.Steps {
		out.patchStep(patch, &d)
	}
	if err := d.Err(); err != nil {
		return nil, err
	}
	return out, nil
}

// overrideVars gives variables new defaults, which also replace the values that plays have for them. A variable
// keeps its type.
func (p *Playbook) overrideVars(vars map[string]Value) {
	for name, value := range vars {
		variable := p.Vars[name]
		variable.Type = variable.Kind() // Kind may depend on the old default.
		variable.Default = value
		p.Vars[name] = variable
		for _, play := range p.Plays {
			delete(play.Vars, name)
		}
	}
}

// patchStep changes the step that a patch names.
func (p *Playbook) patchStep(patch StepPatch, d *Diagnostics) {
	errorsBefore := d.Len()
	if step := p.findStep(*p.presentID(&patch.ID), patch.Optional, d); step != nil {
		step.patch(patch, d)
		if patch.Action != nil && step.Off != "" && !patch.Off.Given {
			p.Warnings = append(slices.Clip(p.Warnings), display.Message("%s: the step %s is replaced, but does not run, "+
				"because %s has turned it off; to run it, add off: null", patch.ID.Pos, patch.ID.Value, step.OffPos))
		}
		return
	}
	looksLikeNewStep := patch.Action != nil
	if looksLikeNewStep && d.Len() > errorsBefore {
		d.list[errorsBefore].Hint = "to add a step, write insert: [{before: STEP, steps: [...]}]"
	}
}

// clone returns a copy of the playbook that an overlay can change without changing p.
func (p *Playbook) clone() *Playbook {
	out := *p
	out.Vars = maps.Clone(p.Vars)
	if out.Vars == nil {
		out.Vars = map[string]Variable{}
	}
	out.Plays = clonePlays(p.Plays)
	out.Placed = slices.Clone(p.Placed)
	for i := range out.Placed {
		out.Placed[i].Steps = slices.Clone(out.Placed[i].Steps)
	}
	out.NotApplied = slices.Clone(p.NotApplied)
	return &out
}

func clonePlays(plays []Play) []Play {
	plays = slices.Clone(plays)
	for i := range plays {
		plays[i].Steps = slices.Clone(plays[i].Steps)
		plays[i].Finally = slices.Clone(plays[i].Finally)
		plays[i].Vars = maps.Clone(plays[i].Vars)
	}
	return plays
}

// patch makes the changes that an overlay has for the play.
func (p *Play) patch(patch PlayPatch) {
	if patch.Hosts != nil {
		p.Hosts = patch.Hosts
	}
	if p.Vars == nil {
		p.Vars = map[string]Value{}
	}
	maps.Copy(p.Vars, patch.Vars)
	if patch.Serial != nil {
		p.Serial, p.IsSerialFromOverlay = *patch.Serial, true
	}
	if patch.OnFailure != "" {
		p.OnFailure = patch.OnFailure
	}
	if patch.MaxFailures != nil {
		p.MaxFailures = patch.MaxFailures
	}
}

// stepLists returns every list of steps of the playbook. Those at places come first.
func (p *Playbook) stepLists() []*Steps {
	var lists []*Steps
	for i := range p.Placed {
		lists = append(lists, &p.Placed[i].Steps)
	}
	for i := range p.Plays {
		lists = append(lists, &p.Plays[i].Steps, &p.Plays[i].Finally)
	}
	return lists
}

// findStep returns the step that an overlay changes, or nil.
func (p *Playbook) findStep(id Text, optional bool, d *Diagnostics) *Step {
	var ids []string
	for _, list := range p.stepLists() {
		for i := range *list {
			if (*list)[i].ID.Value == id.Value {
				return &(*list)[i]
			}
			ids = append(ids, (*list)[i].ID.Value)
		}
	}
	p.reportMissing("step", id, ids, optional, d)
	return nil
}

// findPlay returns the play that an overlay changes, or nil.
func (p *Playbook) findPlay(name Text, optional bool, d *Diagnostics) *Play {
	var names []string
	for i := range p.Plays {
		if p.Plays[i].Name.Value == name.Value {
			return &p.Plays[i]
		}
		names = append(names, p.Plays[i].Name.Value)
	}
	p.reportMissing("play", name, names, optional, d)
	return nil
}

// reportMissing reports a step or play that the playbook does not have: as an error, or in NotApplied if the
// change is optional.
func (p *Playbook) reportMissing(kind string, name Text, names []string, optional bool, d *Diagnostics) {
	text := fmt.Sprintf("no %s %q in playbook %q", kind, name.Value, p.Name.Value)
	hint := Suggest(name.Value, names)
	if slices.Contains(PlaceNames(), name.Value) {
		hint = fmt.Sprintf(`; that is a hook point, so insert steps there with "at: %s"`, name.Value)
	}
	if !optional {
		d.Add(name.Pos, "%s%s", text, cmp.Or(hint, " (known: "+strings.Join(names, ", ")+")"))
		return
	}
	p.NotApplied = append(p.NotApplied, &Diagnostic{Pos: name.Pos, Message: clip(text + ", so this optional change was not applied" + hint)})
}

// patch makes the changes that an overlay has for the step.
func (s *Step) patch(p StepPatch, d *Diagnostics) {
	if p.Action != nil && p.Action.Value != s.Action.Value {
		s.Action = *p.Action
		s.Name, s.With, s.Retry = "", nil, nil // The title, the arguments and the retries belong to the old action.
	}
	if p.With != nil {
		s.With = s.With.patched(p.With)
	}
	if p.Each.Given {
		s.Each = p.Each.To
	}
	if p.On.Given {
		s.On = p.On.To
	}
	if p.When.Given {
		s.When = p.When.To
	}
	if p.Retry.Given {
		s.Retry = p.Retry.To
	}
	if p.Timeout != nil {
		s.Timeout, s.TimeoutPos = *p.Timeout, p.ID.Pos
	}
	if p.OnError != "" {
		s.OnError = p.OnError
	}
	switch {
	case p.Off.To != nil:
		s.Off, s.OffPos = p.Off.To.Value, p.Off.Pos
	case p.Off.Given && s.Off == "":
		d.Add(p.Off.Pos, "off: step %q is not disabled; to disable it, write the reason, in a few words", s.ID.Value)
	case p.Off.Given:
		s.Off, s.OffPos = "", Pos{}
	}
}

// patched returns a copy of the arguments with the changes of an overlay, in which null removes an argument.
func (a *Arguments) patched(changes Arguments) Arguments {
	out := Arguments{}
	maps.Copy(out, *a)
	for name, v := range changes {
		// A key with nothing after it has the effect of null. Such a key stays, so that an action can warn of it.
		isWrittenNull := v.IsNull() && v.Node.Value != ""
		if _, wasGiven := out[name]; isWrittenNull && wasGiven { // Any other name stays, because it may be misspelled.
			delete(out, name)
		} else {
			out[name] = v
		}
	}
	return out
}
