package engine

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"certbook/engine/internal/hooks"
	"certbook/engine/internal/secret"
	"certbook/engine/language"
	"certbook/schema"

	"github.com/expr-lang/expr/types"
)

// Compiling finds every mistake that can be found without a host, so that none stops a run halfway. It works in
// this order:
//
//  1. The overlays are applied, and their places become ordinary steps (package hooks). A playbook without the place
//     before_run gets one for the gates (compile_implied_hook_point.go).
//  2. The variables of every host are evaluated (compile_variables.go).
//  3. Each play gets its hosts and batches (compile_plays.go).
//  4. Each step is bound to each host of its play (compile_steps.go). To bind a step means to compile its
//     expressions with the variables of that host, and to check its arguments as far as they are known.
//  5. The playbook is checked as a whole, for example for variables that nothing reads (compile_checks.go).
//
// An error in the first pass ends the compilation, because there is no whole playbook to check then. The other
// passes go on after an error, so that the user sees all errors at once. Only an exhausted budget stops them.
// The budget limits the time that a document can make the compiler spend; see [language.Budget].
//
// The signature of a host is a text with the names and types of its variables, without their values. Hosts with
// the same signature share their compiled expressions, so a thousand similar hosts cost little more than one.

// Compiler compiles documents into a Plan.
type Compiler struct {
	Registry  Registry
	Playbook  *schema.Playbook
	Overlays  []*schema.Overlay
	Inventory *schema.Inventory
	Set       map[string]schema.Value // variables with the highest precedence
	Limit     schema.Hosts            // the hosts to work on; nil for all
	Run       RunInfo

	// Passwords has by variable the texts that are passwords because of their use. They are hidden in all output.
	Passwords map[string][]string

	// HasLogged reports whether the log of the run that is resumed or undone has a step with an ID; nil for a new run.
	HasLogged func(step string) bool

	// Declared reports whether another playbook that may be used with the same
	// documents declares a variable; nil if there is none.
	Declared func(name string) bool

	// IsThisMachine reports whether SSH leads to the controller itself for a host of the inventory; nil if it never does.
	IsThisMachine func(host string) bool

	// AcceptSlips makes warnings of the errors about slips; see [schema.Source.Slips]. It is for the documents of a
	// run that has begun, which must not be edited. A run with an Operation always accepts them.
	AcceptSlips bool

	// IsRepair says that the run brings a broken cluster back. Like a run that has begun, it starts although its steps
	// have mistakes for which a new run is refused.
	IsRepair bool

	// AcceptUnused makes warnings of the errors about variables that nothing reads, such as misspelled ones.
	AcceptUnused bool

	// HasNoGates says that the gates of overlays do not apply to the playbook, because it does not change the cluster.
	HasNoGates bool

	// LostCleanups has the IDs of the cleanups in overlays that cannot run with the playbook. The run then starts no
	// hook at before_host that may need them.
	LostCleanups []string

	// OnlyOwnSteps says that only the mistakes in the user's steps are wanted. Such a plan must not be run.
	OnlyOwnSteps bool

	// Cache lets lint runs share their work; nil for none. A plan that was compiled with it must not be run.
	Cache *Cache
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
	playbook, implied := c.withImpliedHookPoint(playbook)
	missing := hooks.Missing(playbook)
	playbook, placed, err := hooks.Expand(playbook, c.Registry.actionAtPlace, c.hookOnlyAsks(playbook))
	if err != nil {
		return nil, err
	}

	b := newBuilder(c, playbook, placed)
	if c.Limit != nil || implied != nil { // These change what expressions can read, and the key of the cache ignores them.
		b.Cache = nil
	}
	if b.Cache != nil {
		release := b.Cache.lend(b)
		defer release()
	}
	b.checkSlips()
	b.refuseFormerNames(playbook.FormerIDs)
	b.addPlays()
	if b.hasBudgetLeft() { // Otherwise some steps were not compiled, and these checks would report false errors.
		b.bindExcludedHosts()
		if implied != nil {
			b.finishImpliedHookPoint(implied)
			missing = append(missing, implied.notes...)
		}
		b.findGates()
		b.checkDisabledSteps()
		b.checkCleanupArguments()
		b.checkReplacedSteps()
		b.checkUnusedVariables()
		b.warnOfMissingPlaces(missing)
		b.checkDoubts()
		b.checkRefusals()
		b.checkSerial()
	}
	return b.finish()
}

// addPlays evaluates the variables of the hosts, and binds the steps of all plays to their hosts.
func (b *builder) addPlays() {
	b.addHosts()
	b.specs = b.loadSpecs()
	b.unchecked = b.uncheckedSteps()
	b.applyLimit()
	for _, play := range b.playbook.Plays {
		b.addPlay(play)
	}
}

// builder is the state of one compilation.
type builder struct {
	Compiler
	playbook *schema.Playbook       // Compiler.Playbook with the overlays applied and the places expanded
	allSteps []schema.Step          // the steps of all its plays
	placed   map[string]*hooks.Step // by ID: the steps at places, and those that open the places
	specs    map[string]Spec        // by step ID; a step whose action is unknown is missing

	unchecked map[string]bool // see uncheckedSteps

	writtenActions map[schema.Pos]string // see Compiler.originalActions

	plan   *Plan
	errs   schema.Diagnostics
	budget *language.Budget

	// These fields describe the hosts.
	inventoryHosts  []inventoryHost
	selected        map[string]bool        // the hosts that --limit selects; nil without --limit
	hostBySignature map[string]PlannedHost // one host for each signature (see above), without the variables of plays
	allHostsType    types.Map              // the type of "hosts" in expressions; nil until it is needed
	groupsType      types.Map              // the type of "groups" in expressions
	runValues       map[string]any         // the value of "run" in expressions

	// These fields describe the variables of all hosts together.
	knownVars      map[string]bool             // the variables that are declared, or that some host has outside of plays
	secretVars     map[string]bool             // the variables that are secret on some host
	assumedSecrets map[string]bool             // the variables that can only be in the secrets, which were not decrypted
	assignments    map[string][]schema.Value   // by name: the values that documents give the variable
	playOfVar      map[string]string           // by name: the first play that has the variable among its own
	readVarsByPlay map[string]map[string]bool  // readVars of each play; "" has what the playbook's variables read
	literals       map[literalKey]literalValue // the decoded values that have no expressions
	valueIDs       map[variableValue]int       // see valueID

	// These fields follow the compiler through the playbook.
	stepID       string    // the step that is being bound
	earlierSteps types.Map // by ID: the types of the results of the steps before it

	// readVars has the variables that the current play reads. An expression such as vars[host.name] may read any
	// of them. It adds the key types.Extra, which is the expression library's marker for "any other name".
	readVars map[string]bool

	// These fields keep what was compiled in the current play, because most hosts have the same signature.
	scopes      map[string]language.Scope // by signature
	expressions map[expressionKey]*language.Expression
	memo        *memo
}

func newBuilder(c Compiler, playbook *schema.Playbook, placed map[string]*hooks.Step) *builder {
	readOutsidePlays := map[string]bool{overrulingVariable: true}
	b := &builder{
		Compiler: c,
		playbook: playbook,
		allSteps: playbook.Steps(),
		placed:   placed,
		plan: &Plan{
			Name:      playbook.Name.Value,
			BasedOn:   playbook.BasedOn.Value,
			Run:       c.Run,
			Warnings:  slices.Clone(playbook.Warnings),
			Documents: c.documentHashes(playbook),
			registry:  c.Registry,
			loops:     map[string]*PlannedStep{},
			secrets:   &secret.Set{},
			outputs:   map[string]bool{},
			isRepair:  c.IsRepair,

			lostCleanups: c.LostCleanups,
		},
		writtenActions:  c.originalActions(),
		budget:          language.NewBudget(),
		hostBySignature: map[string]PlannedHost{},
		runValues:       c.Run.values(),
		knownVars:       map[string]bool{},
		secretVars:      map[string]bool{},
		assumedSecrets:  map[string]bool{},
		assignments:     map[string][]schema.Value{},
		playOfVar:       map[string]string{},
		readVarsByPlay:  map[string]map[string]bool{"": readOutsidePlays},
		literals:        map[literalKey]literalValue{},
		valueIDs:        map[variableValue]int{},
		earlierSteps:    types.Map{},
		readVars:        readOutsidePlays,
		scopes:          map[string]language.Scope{},
		expressions:     map[expressionKey]*language.Expression{},
	}
	for _, play := range playbook.Plays {
		for name := range play.Vars {
			b.playOfVar[name] = cmp.Or(b.playOfVar[name], play.Name.Value)
		}
	}
	return b
}

// documentHashes returns the SHA-256 of every document by its name. A resumed run compares them, to be sure
// that it runs the same steps. playbook is the result of applying all overlays.
func (c Compiler) documentHashes(playbook *schema.Playbook) map[string]string {
	hashes := map[string]string{}
	for _, source := range c.documents(playbook) {
		hashes[source.Name] = source.SHA256()
	}
	return hashes
}

// documents returns the documents of a run, with the files that they include.
func (c Compiler) documents(playbook *schema.Playbook) []*schema.Source {
	var sources []*schema.Source
	add := func(source *schema.Source) {
		if !slices.Contains(sources, source) {
			sources = append(sources, source)
		}
	}
	addIfIncluded := func(source *schema.Source) {
		if source != nil && source.Included.Source != nil {
			add(source)
		}
	}
	add(c.Playbook.Source)
	for _, overlay := range c.Overlays {
		add(overlay.Source)
	}
	for _, step := range playbook.Steps() {
		addIfIncluded(step.ID.Pos.Source)
		for _, argument := range step.With {
			addIfIncluded(argument.Source)
		}
	}
	for _, variable := range c.Playbook.Vars {
		addIfIncluded(variable.Declared.Source)
	}
	add(c.Inventory.Source)
	if encrypted := c.Inventory.Sealed; encrypted != nil {
		add(encrypted) // The hash of the decrypted file would let somebody guess the secrets.
	}
	return sources
}

// loadSpecs returns the Spec of each step's action, by the ID of the step. It loads the plug-ins that are used.
func (b *builder) loadSpecs() map[string]Spec {
	specs := map[string]Spec{}
	for _, step := range b.allSteps {
		if b.placed[step.ID.Value].Opens() {
			specs[step.ID.Value] = openerSpec()
			continue
		}
		action := step.Action
		spec, known := b.Registry[action.Value]
		if !known {
			similar := schema.SuggestAction(action.Value, slices.Sorted(maps.Keys(b.Registry)))
			b.errs.Add(action.Pos, "unknown action %q%s", action.Value, cmp.Or(similar, "; 'certbook actions' lists them"))
			continue
		}
		if spec.Load != nil {
			var err error
			if spec, err = spec.Load(); err != nil {
				b.errs.Add(action.Pos, "action %q: %v", action.Value, err)
				continue
			}
			b.plan.Documents[spec.Program] = spec.SHA256
		}
		if spec.PostponesWith != nil {
			spec.Postpones = spec.PostponesWith(step.With)
		}
		specs[step.ID.Value] = spec
	}
	return specs
}

// spend takes a cost from the budget. If the budget is exhausted, it reports an error at pos and returns false.
func (b *builder) spend(cost int, pos schema.Pos) bool {
	err := b.budget.Spend(cost)
	if err != nil {
		b.errs.Add(pos, "%v", err)
	}
	return err == nil
}

func (b *builder) hasBudgetLeft() bool { return b.budget.Spend(0) == nil }

// costOfValue returns what decoding a value takes from the budget: one unit, and more if it has much text.
func costOfValue(value schema.Value) int {
	const bytesPerUnit = 64 // The budget charges the same for the variables that an expression reads.
	return 1 + language.TextSize(value.Node)/bytesPerUnit
}

// warn adds a warning to the plan, unless the plan already has it.
func (b *builder) warn(text string) {
	if !slices.Contains(b.plan.Warnings, text) {
		b.plan.Warnings = append(b.plan.Warnings, text)
	}
}

// finish returns the plan, or all errors.
func (b *builder) finish() (*Plan, error) {
	b.errs.Each(b.addVariableOrigins)
	b.errs.Each(b.maskSecrets)
	if err := b.errs.Err(); err != nil {
		return nil, err
	}
	b.budget.Lift() // The compiled expressions keep the budget, and it must not limit them during the run.
	slices.Sort(b.plan.Warnings)
	b.plan.AssumedSecret = slices.Sorted(maps.Keys(b.assumedSecrets))
	return b.plan, nil
}

// variableUse matches a variable in an expression, and captures its name.
var variableUse = regexp.MustCompile(`\bvars\.(\w+)`)

// addVariableOrigins adds a hint to an error that says which other documents set the variables in its line.
// The mistake is often there, and not in the line that fails.
func (b *builder) addVariableOrigins(problem *schema.Diagnostic) {
	source := problem.Pos.Source
	if source == nil || problem.Hint != "" {
		return
	}
	var origins []string
	for _, use := range variableUse.FindAllStringSubmatch(source.Line(problem.Pos.Line), -1) {
		name := use[1]
		for _, value := range b.assignments[name] {
			if value.Source != source {
				origins = append(origins, fmt.Sprintf("vars.%s is from %s", name, value.Pos()))
			}
		}
	}
	slices.Sort(origins)
	problem.Hint = strings.Join(slices.Compact(origins), ", ")
}

// maskSecrets removes secrets from an error, because errors quote values from the documents.
func (b *builder) maskSecrets(problem *schema.Diagnostic) {
	problem.Message, _ = b.plan.secrets.HideKnown(problem.Message)
	problem.Hint, _ = b.plan.secrets.HideKnown(problem.Hint)
}
