package engine

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"certbook/engine/language"
	"certbook/schema"

	"github.com/expr-lang/expr/types"
)

// Compiler compiles documents into a Plan.
type Compiler struct {
	Registry  Registry
	Playbook  *schema.Playbook
	Overlays  []*schema.Overlay
	Inventory *schema.Inventory
	Set       map[string]schema.Value // variables with the highest precedence
	Limit     schema.Hosts            // the hosts to work on; nil for all
	Run       RunInfo

	// Declared reports whether another playbook that may be used with the same
	// documents declares a variable; nil if there is none.
	Declared func(name string) bool

	// Cache has the work of earlier compilations that only looked for errors; nil for none.
	Cache *Cache

	// Facts is the zero value of what [Runner.Gather] returns.
	//
	// Deprecated: use the outputs of a step.
	Facts any
}

// Compile checks every step for every host. It returns the plan, or all errors together
// as a *multierror.Error of *schema.Diagnostic.
func (c Compiler) Compile() (*Plan, error) {
	playbook := c.Playbook
	for _, o := range c.Overlays {
		var err error
		if playbook, err = playbook.With(o); err != nil {
			return nil, err
		}
	}
	missing := missingPlaces(playbook)
	playbook, placed, err := expandPlaces(playbook, c.Registry)
	if err != nil {
		return nil, err
	}
	read := map[string]bool{}
	b := &builder{Compiler: c, playbook: playbook, placed: placed, plan: &Plan{
		Name: playbook.Name.Value, Run: c.Run, Warnings: slices.Clone(playbook.Warnings),
		Documents: c.documents(playbook), registry: c.Registry, loops: map[string]*PlannedStep{}, secrets: &secrets{}, outputs: map[string]bool{},
	},
		secret:      map[string]bool{},
		unknown:     map[string]bool{},
		previous:    types.Map{},
		varNames:    map[string]bool{},
		playVars:    map[string]string{},
		readVars:    read,
		readIn:      map[string]map[string]bool{"": read},
		assigned:    map[string][]schema.Value{},
		expressions: map[expressionKey]*language.Expression{},
		budget:      language.NewBudget(),
		scopes:      map[string]language.Scope{},
		numbers:     map[variableValue]int{},
	}
	if c.Limit != nil || c.Facts != nil { // These change what expressions can read, and the cache does not know how.
		b.Cache = nil
	}
	if b.Cache != nil {
		release := b.Cache.lend(b)
		defer release()
	}
	b.allSteps = playbook.Steps()
	b.runValues = c.Run.values()
	b.literals = map[literalKey]literalValue{}
	b.listed = b.listHosts()
	b.plan.Hosts = b.hosts(nil)
	b.signatures = map[string]PlannedHost{}
	for _, h := range b.plan.Hosts {
		b.signatures[h.signature] = h
	}
	for _, play := range playbook.Plays {
		for name := range play.Vars {
			b.playVars[name] = cmp.Or(b.playVars[name], play.Name.Value)
		}
	}
	b.specs = b.stepSpecs()
	limit := b.limit()
	for name, h := range b.plan.Hosts {
		if limit != nil && !limit[name] {
			h.excluded = true
			b.plan.Hosts[name] = h
		}
	}
	for _, play := range playbook.Plays {
		b.play(play, limit)
	}
	if b.budget.Spend(0) == nil { // otherwise not all steps were checked
		b.bindExcluded()
		b.checkDisabled()
		b.checkUnused()
		b.warnOfMissingPlaces(missing)
		b.warnMisleading()
	}
	b.addOrigins()
	b.maskSecrets()
	if err := b.d.Err(); err != nil {
		return nil, err
	}
	b.budget.Lift()
	slices.Sort(b.plan.Warnings)
	b.plan.AssumedSecret = slices.Sorted(maps.Keys(b.unknown))
	b.plan.Assumed, b.plan.facts = b.plan.AssumedSecret, c.Facts
	return b.plan, nil
}

// documents returns the name and hash of every document that playbook, the result of all
// overlays, was made from.
func (c Compiler) documents(playbook *schema.Playbook) map[string]string {
	docs := map[string]string{c.Playbook.Source.Name: c.Playbook.Source.SHA256()}
	for _, o := range c.Overlays {
		docs[o.Source.Name] = o.Source.SHA256()
	}
	for _, s := range playbook.Steps() {
		sources := []*schema.Source{s.ID.Pos.Source}
		for _, argument := range s.With {
			sources = append(sources, argument.Source)
		}
		for _, src := range sources {
			if src != nil && src.Included.Source != nil {
				docs[src.Name] = src.SHA256()
			}
		}
	}
	for _, v := range c.Playbook.Vars {
		if src := v.Declared.Source; src != nil && src.Included.Source != nil {
			docs[src.Name] = src.SHA256()
		}
	}
	docs[c.Inventory.Source.Name] = c.Inventory.Source.SHA256()
	if sealed := c.Inventory.Sealed; sealed != nil {
		docs[sealed.Name] = sealed.SHA256() // of the encrypted file: secrets could be guessed from their hash
	}
	return docs
}

// builder is the state of one compilation.
type builder struct {
	Compiler
	expressions map[expressionKey]*language.Expression // compiled once for all hosts with the same signature
	scopes      map[string]language.Scope              // by signature
	numbers     map[variableValue]int                  // the different values of variables, numbered
	literals    map[literalKey]literalValue            // the values of variables without expressions
	allSteps    []schema.Step                          // of the playbook
	runValues   map[string]any
	listed      []listedHost           // all hosts
	signatures  map[string]PlannedHost // a host for each signature that occurs outside of plays
	memo        *memo                  // of the current play
	stepID      string                 // of the step that is being bound
	playbook    *schema.Playbook
	placed      map[string]*placedStep // the steps at places, and those that open them, by id
	plan        *Plan
	specs       map[string]Spec            // by step id
	previous    types.Map                  // the steps before the current one
	secret      map[string]bool            // variables that are secret on some host
	unknown     map[string]bool            // variables that can only come from secrets that are not open
	hostTypes   types.Map                  // the type of all hosts in expressions; nil until it is needed
	varNames    map[string]bool            // variables that some host has
	assigned    map[string][]schema.Value  // the values of each variable, on all hosts
	playVars    map[string]string          // variables of plays, and the first play that has them
	readVars    map[string]bool            // variables that expressions of the current play read; types.Extra for a computed name
	readIn      map[string]map[string]bool // the same by play; "" for variables of all plays that use others
	budget      *language.Budget           // what all evaluations may cost
	d           schema.Diagnostics
}

// variableValue identifies a value of a variable.
type variableValue struct {
	name  string
	value any // a scalar, or the writtenValue of a list or mapping
}

// writtenValue is a value as text, with the types of all scalars in it.
type writtenValue string

func write(value any) writtenValue {
	var b strings.Builder
	switch v := value.(type) {
	case []any:
		for _, item := range v {
			fmt.Fprintf(&b, "%s,", write(item))
		}
		return writtenValue("[" + b.String() + "]")
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			fmt.Fprintf(&b, "%q:%s,", name, write(v[name]))
		}
		return writtenValue("{" + b.String() + "}")
	}
	return writtenValue(fmt.Sprintf("%T(%#[1]v)", value))
}

// number returns the same number for the same value of a variable.
func (b *builder) number(name string, value any) int {
	key := variableValue{name, value}
	switch value.(type) {
	case []any, map[string]any:
		key.value = write(value)
	}
	n, known := b.numbers[key]
	if !known {
		n = len(b.numbers)
		b.numbers[key] = n
	}
	return n
}

// maskSecrets removes secrets from error messages, which quote the documents.
func (b *builder) maskSecrets() {
	b.d.Each(func(m *schema.Diagnostic) {
		m.Message, _ = b.plan.secrets.mask(m.Message)
		m.Hint, _ = b.plan.secrets.mask(m.Hint)
	})
}

var variableUse = regexp.MustCompile(`\bvars\.(\w+)`)

// addOrigins adds to errors in the playbook which document set the variables of that
// line, because the error may be there.
func (b *builder) addOrigins() {
	b.d.Each(func(m *schema.Diagnostic) {
		if m.Pos.Source == nil || m.Hint != "" {
			return
		}
		var origins []string
		for _, use := range variableUse.FindAllStringSubmatch(m.Pos.Source.Line(m.Pos.Line), -1) {
			for _, v := range b.assigned[use[1]] {
				if v.Source != m.Pos.Source {
					origins = append(origins, fmt.Sprintf("vars.%s is from %s", use[1], v.Pos()))
				}
			}
		}
		slices.Sort(origins)
		m.Hint = strings.Join(slices.Compact(origins), ", ")
	})
}

func (b *builder) stepSpecs() map[string]Spec {
	specs := map[string]Spec{}
	for _, s := range b.allSteps {
		if b.placed[s.ID.Value].opens() {
			specs[s.ID.Value] = openerSpec()
			continue
		}
		spec, ok := b.Registry[s.Action.Value]
		if !ok {
			names := slices.Sorted(maps.Keys(b.Registry))
			hint := schema.Suggest(s.Action.Value, names)
			if hint == "" {
				hint = "; 'certbook actions' lists them"
			}
			b.d.Add(s.Action.Pos, "unknown action %q%s", s.Action.Value, hint)
			continue
		}
		if spec.Load != nil {
			loaded, err := spec.Load()
			if err != nil {
				b.d.Add(s.Action.Pos, "action %q: %v", s.Action.Value, err)
				continue
			}
			spec = loaded
			b.plan.Documents[spec.Program] = spec.SHA256
		}
		specs[s.ID.Value] = spec.withDeprecated()
	}
	return specs
}

func (b *builder) limit() map[string]bool {
	if b.Limit == nil {
		return nil
	}
	set := map[string]bool{}
	before := b.d.Len()
	for _, h := range b.Inventory.Select(b.Limit, &b.d) {
		set[h] = true
	}
	if len(set) == 0 && b.d.Len() == before {
		b.d.Add(schema.Pos{}, "--limit %s matches no host", b.Limit)
	}
	return set
}

func (b *builder) play(play schema.Play, limit map[string]bool) {
	b.readVars = map[string]bool{}
	b.readIn[play.Name.Value] = b.readVars
	clear(b.scopes) // they refer to the previous play
	clear(b.expressions)
	out := PlannedPlay{Name: play.Name.Value, Group: play.Hosts.String(), OnFailure: play.OnFailure, vars: b.plan.Hosts}
	if len(play.Vars) > 0 {
		out.vars = b.hosts(play.Vars)
	}
	b.memo = b.findMemo()
	before := b.d.Len()
	unknown := &b.d
	if play.MayBeEmpty {
		unknown = &schema.Diagnostics{}
	}
	hosts := b.Inventory.Select(play.Hosts, unknown)
	if len(hosts) == 0 && b.d.Len() == before && !play.MayBeEmpty {
		b.d.Add(play.Hosts[0].Pos, "play %q has no hosts: %s is empty in inventory %s", play.Name.Value, play.Hosts, b.Inventory.Source.Name)
	}
	if limit != nil {
		out.excluded = slices.DeleteFunc(slices.Clone(hosts), func(h string) bool { return limit[h] })
		hosts = slices.DeleteFunc(hosts, func(h string) bool { return !limit[h] })
	}
	for _, h := range hosts {
		refused := b.Inventory.Hosts[h].Refused
		b.d.Append(&refused)
	}
	out.Batches = play.Serial.Batches(hosts)
	out.maxFailures = b.maxFailures(play, out.continues(), len(hosts))
	out.Steps = b.steps(play.Steps, out)
	out.Finally = b.steps(play.Finally, out)
	b.checkOrder(out)
	if len(play.Places) > 0 {
		out.place = play.Places[0].Name
		out.runsLast = out.place == schema.AfterRun
	}
	b.plan.Plays = append(b.plan.Plays, out)
}

// maxFailures returns how many of the hosts may fail before the run ends.
func (b *builder) maxFailures(play schema.Play, continues bool, hosts int) int {
	switch {
	case play.MaxFailures != nil && !continues:
		b.d.Add(play.MaxFailures.Pos, "max_failures: with on_failure: %s the run ends after the first failure; to continue on the other hosts, use isolate or continue", play.OnFailure)
	case play.MaxFailures != nil:
		return play.MaxFailures.Of(hosts)
	case continues:
		return hosts
	}
	return 0
}

// checkOrder reports steps that are in the wrong place: in finally, or because they would end a
// play when it has already changed the host, which would then be left half done.
func (b *builder) checkOrder(play PlannedPlay) {
	changes := ""
	for _, s := range play.Steps {
		if s.spec.Postpones && changes != "" {
			b.d.Add(s.pos, "step %q (%s) comes after step %q, which may change the host; put it before that, so that no host is left half done", s.ID, s.Action, changes)
		}
		if changes == "" && s.Off == "" && slices.ContainsFunc(s.bounds(), func(h *boundStep) bool { return h.effect == Changes }) {
			changes = s.ID
		}
	}
	for _, s := range play.Finally {
		if s.Once {
			b.d.Add(s.pos, "step %q: once is not possible in finally, which runs at the end of each batch; put the step into a play of its own", s.ID)
		}
		if s.spec.Postpones {
			b.d.Add(s.pos, "step %q (%s) has no effect in finally, because the other steps of the play have run then", s.ID, s.Action)
		}
	}
}

func (b *builder) steps(steps []schema.Step, in PlannedPlay) []PlannedStep {
	var list []PlannedStep
	hosts := in.Hosts()
	for _, s := range steps {
		spec, ok := b.specs[s.ID.Value]
		if !ok { // already reported; accept any use of it
			b.previous[s.ID.Value] = types.Map{types.Extra: types.Any}
			continue
		}
		p := PlannedStep{
			ID: s.ID.Value, Name: s.Name, Action: s.Action.Value, Off: s.Off, Timeout: s.Timeout.Std(), Once: s.Once, Warns: s.OnError == "warn",
			spec: spec, pos: s.ID.Pos, hosts: map[string]*boundStep{}, Retry: schema.Retry{Attempts: 1, Backoff: 1},
			args: b.argumentsWithDefaults(s, spec), documentID: s.ID.Value, workspace: s.ID.Value,
		}
		if s.Each != nil {
			p.items = map[string][]*PlannedStep{}
			b.plan.loops[p.ID] = &p
		}
		if s.Retry != nil {
			p.Retry = *s.Retry
		}
		if _, locks := spec.New(Workspace{}).(RunLocker); locks && p.Warns {
			b.d.Add(s.Action.Pos, "on_error: warn is not allowed for %s: without the lock, another run could change the cluster at the same time", p.Action)
		}
		p.On = b.machineOf(s, spec)
		b.place(&p)
		if !b.bindAll(&p, s, hosts, in.vars) {
			return list
		}
		if len(hosts) == 0 { // excluded by --limit: check it anyway
			b.checkWithoutHosts(p.unbound(), s, in.vars)
		}
		list = append(list, p)
		b.previous[s.ID.Value] = b.resultTypes(s, spec)
	}
	return list
}

// bindAll binds a step for several hosts, and reports whether the budget allows for more. It
// does that once for hosts on which everything is the same that the step reads.
func (b *builder) bindAll(p *PlannedStep, s schema.Step, hosts []string, vars map[string]PlannedHost) bool {
	if err := b.budget.Spend(len(hosts) / 20); err != nil { // to compare them
		b.d.Add(s.ID.Pos, "%v", err)
		return false
	}
	var shared sharedStep
	for _, name := range hosts {
		host := vars[name]
		if p.shared == nil {
			shared = b.recallStep(p.ID, host)
			if p.shared = shared.bound; p.shared != nil {
				continue
			}
		} else if b.fits(shared, host) {
			continue
		}
		before := b.d.Len()
		if !b.bind(p, s, host) {
			return false
		}
		if p.shared != nil || p.items != nil || b.d.Len() > before {
			continue
		}
		if step, ok := share(p.hosts[name], host); ok {
			shared = step
			p.shared = shared.bound
			delete(p.hosts, name)
			b.rememberStep(p.ID, shared)
		}
	}
	return true
}

// checkWithoutHosts checks a step of a play that has no hosts, with the first host of the inventory.
func (b *builder) checkWithoutHosts(p *PlannedStep, s schema.Step, vars map[string]PlannedHost) {
	if len(vars) > 0 {
		b.bindAll(p, s, []string{b.listed[0].Name}, vars)
	}
}

// bindOnce checks a step for one host, and one item of each, and evaluates what is known at
// compile time.
func (b *builder) bindOnce(p *PlannedStep, s schema.Step, host PlannedHost) *boundStep {
	out := &boundStep{exprs: map[string]*language.Expression{}, item: host.item}
	if err := b.budget.Spend(5); err != nil {
		b.d.Add(s.ID.Pos, "%v", err)
		return out
	}
	in := b.scope(host)
	if s.When != nil {
		out.when = b.condition(*s.When, in)
		b.evaluateCondition(out.when, host)
	}
	if s.Retry != nil && s.Retry.Until != nil {
		own := in
		own.Types = maps.Clone(in.Types)
		steps := maps.Clone(b.previous)
		steps[s.ID.Value] = language.StepTypes(p.spec.Outputs)
		own.Types["steps"] = steps
		out.until = b.condition(*s.Retry.Until, own)
	}
	b.arguments(p, s.Action.Pos, host, in, out)
	return out
}

// checkDisabled reports steps that an overlay disables although other steps need their
// outputs.
func (b *builder) checkDisabled() {
	if !slices.ContainsFunc(b.allSteps, func(s schema.Step) bool { return s.Off != "" }) {
		return
	}
	needed := map[string][]string{} // by step: the steps that need it
	disabled := map[string]bool{}
	for _, play := range b.plan.Plays {
		for _, s := range slices.Concat(play.Steps, play.Finally) {
			disabled[s.ID] = s.Off != ""
			for _, id := range s.needs() {
				if s.Off == "" {
					needed[id] = append(needed[id], s.ID)
				}
			}
		}
	}
	for _, s := range b.allSteps {
		if users := needed[s.ID.Value]; disabled[s.ID.Value] && len(users) > 0 {
			b.d.Add(s.OffPos, "step %q is disabled, but other steps need its outputs: %s; disable them as well", s.ID.Value, strings.Join(users, ", "))
		}
	}
}

// needs returns the steps whose outputs this step requires.
func (s PlannedStep) needs() []string {
	var list []string
	for _, host := range s.bounds() {
		for _, e := range host.expressions() {
			for _, n := range e.Requires {
				list = append(list, n.Step)
			}
		}
	}
	slices.Sort(list)
	return slices.DeleteFunc(slices.Compact(list), func(id string) bool { return id == s.ID })
}
