package launch

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"certbook/actions"
	"certbook/actions/plugin"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/playbooks"
	"certbook/schema"
	"certbook/schema/display"

	"github.com/hashicorp/go-multierror"
)

// loaded are the parsed documents.
type loaded struct {
	playbook  *schema.Playbook
	site      []*schema.Overlay // those that the inventory names, which come first
	overlays  []*schema.Overlay
	inventory *schema.Inventory
	set       map[string]schema.Value
	varsFiles []map[string]schema.Value // what each file of --vars sets; set has the values that win
	limit     schema.Hosts
	plugins   engine.Registry            // actions that are not part of Certbook
	declared  func(variable string) bool // by another playbook
	cache     *LintCache                 // may be nil

	warnings []string // about the documents

	// These two describe the overlays of the inventory that are for other playbooks, and apply only in part.
	partialVars  []map[string]schema.Value // all variables of each, also those that were left out
	omittedSteps []*schema.Diagnostic

	operation string    // the ID of the first attempt, if there was one
	started   time.Time // zero for now

	backsOut *loggedRotation // the only rotation that the run may back out of; nil unless it is a rollback
}

// load reads all documents and returns their errors together. If the playbook can be parsed
// far enough, these include errors that only show when the steps are compiled.
func (c *Cluster) load(ctx context.Context, playbook string) (*loaded, error) {
	o := c.opt
	cache := c.lintCache()
	out := loaded{plugins: cache.installedPlugins(), declared: playbooks.Declares, cache: cache}
	if o.AnyVariables {
		out.declared = func(string) bool { return true }
	}
	var errs *multierror.Error
	add := func(err error) {
		if err != nil {
			errs = multierror.Append(errs, err)
		}
	}
	var err error
	var broken error
	out.playbook, broken = cache.readPlaybook(playbook)
	for _, name := range o.Overlays {
		overlay, err := cache.readOverlay(name)
		add(err)
		out.overlays = append(out.overlays, overlay)
	}
	out.inventory, err = c.Inventory(ctx)
	add(err)
	out.set, err = schema.ParseSet(o.Set)
	add(err)
	out.limit = o.Selection()
	if out.playbook != nil && errs == nil {
		add(checkBasedOn(out.playbook))
		add(c.addSiteOverlays(&out, playbook))
		add(out.addVars(o.Vars))
		add(out.addOptional())
		for _, play := range out.playbook.Plays {
			c.explain(out.inventory, play.Hosts)
		}
	}
	if broken != nil {
		if out.playbook != nil && errs == nil {
			_, err := out.compile(actions.Context{}, "", true)
			add(err)
		}
		errs = multierror.Append(&multierror.Error{Errors: []error{broken}}, errs.WrappedErrors()...)
	}
	if errs != nil {
		errs.ErrorFormat = display.Errors
		return nil, usageError{errs}
	}
	return &out, nil
}

// ReadPlaybook reads a shipped playbook, given its name, or a file.
func ReadPlaybook(name string) (*schema.Playbook, error) {
	isPath := strings.ContainsAny(name, "/.")
	if !isPath {
		src, err := playbooks.Source(name)
		if err == nil {
			return schema.ParsePlaybook(src)
		}
		if _, statErr := os.Stat(name); statErr != nil {
			if strings.HasSuffix(err.Error(), "?") { // it suggests a name
				return nil, err
			}
			return nil, display.Errorf("%w; to use your own file, give its path, such as ./%s.yaml", err, name)
		}
	}
	src, err := schema.ReadSource(name)
	if err != nil {
		return nil, err
	}
	return schema.ParsePlaybook(src)
}

// ReadOverlay reads the file of an overlay.
func ReadOverlay(name string) (*schema.Overlay, error) {
	var uncached *LintCache
	return uncached.readOverlay(name)
}

// Selection returns Limit in the form that [schema.Inventory.Select] takes.
func (o Documents) Selection() schema.Hosts { return hostsOf("--limit", o.Limit) }

// hostsOf returns the names in the value of a flag.
func hostsOf(flag, s string) schema.Hosts {
	if s == "" {
		return nil
	}
	var hosts schema.Hosts
	src := &schema.Source{Name: flag, Data: []byte(s), Flag: true}
	at := 1
	for name := range strings.SplitSeq(s, ",") {
		hosts = append(hosts, schema.Text{Value: strings.TrimSpace(name), Pos: schema.Pos{Source: src, Line: 1, Column: at}})
		at += len(name) + 1
	}
	return hosts
}

// compiler returns a compiler that has the documents, and so knows the values of their variables.
func (l *loaded) compiler() engine.Compiler {
	return engine.Compiler{
		Playbook: l.withIgnoreWindow(), Overlays: slices.Concat(l.site, l.overlays), Inventory: l.inventory,
		Set: l.set, Limit: l.limit, Declared: l.declared, Cache: l.cache.engineCache(),
	}
}

// compile compiles the documents for the run or plan with this ID; "" is a new one.
func (l *loaded) compile(ctx actions.Context, id string, plan bool) (*engine.Plan, error) {
	now := time.Now().UTC()
	if id = cmp.Or(id, history.NewID(now)); !history.IsID(id) {
		return nil, fmt.Errorf("%w: %q is not an ID from history.NewID", ErrInvalid, id)
	}
	ctx.RealRun = !plan
	ctx.IgnoreWindows = l.ignoresWindows()
	registry := withPlugins(actions.Registry(ctx), l.plugins)
	if l.backsOut != nil {
		l.backsOut.restrict(registry)
	}
	compiler := l.compiler()
	compiler.Registry = registry
	compiler.Run = engine.RunInfo{ID: id, Operation: l.operation, Started: cmp.Or(l.started, now), Plan: plan}
	compiled, err := compiler.Compile()
	if err != nil {
		return nil, usageError{err}
	}
	return compiled, nil
}

// Actions returns the actions that playbooks can use here. Plug-ins are not loaded.
func Actions() engine.Registry {
	return withPlugins(actions.Registry(actions.Context{}), plugin.Installed(plugin.Dirs(home())))
}

// withPlugins adds plug-ins to the actions of Certbook, which they cannot replace.
func withPlugins(own, plugins engine.Registry) engine.Registry {
	all := maps.Clone(plugins)
	maps.Copy(all, own)
	return all
}
