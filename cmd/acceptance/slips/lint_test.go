//go:build full

package slips_test

import (
	"fmt"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"certbook/cmd/internal/fleet"
	"certbook/engine"
	"certbook/playbooks/launch"
	"certbook/schema"

	"github.com/expr-lang/expr/parser"
)

// linted is what Certbook makes of a document.
type linted struct {
	err      error
	warnings string
	plan     string // It has all that a run depends on, but no positions and no titles.
}

// lint does what 'certbook lint' does, with another text in the place of the document.
func (d document) lint(t *testing.T, text string) linted {
	t.Helper()
	file := filepath.Join(d.dir, "document.yaml")
	write(t, file, text)
	var notices strings.Builder
	options := launch.Options{Lint: true, Notices: &notices}
	options.Inventory = filepath.Join(d.dir, "inventory.yaml")
	playbook := "renew"
	switch {
	case d.has("clusters"):
		return lintFleet(file)
	case d.has("hosts"):
		options.Inventory = file
	case !d.has("version"):
		options.Vars = []string{file}
	case d.has("plays") && !d.has("insert") && strings.Contains(d.text, "action:"):
		playbook = file
	default:
		options.Overlays = []string{file}
	}
	cluster := launch.New(options)
	job, err := cluster.Load(t.Context(), playbook)
	if err != nil {
		return linted{err: err}
	}
	plan, err := job.Compile()
	if err != nil {
		return linted{err: err}
	}
	for _, note := range job.Unused(plan) {
		fmt.Fprintln(&notices, note.Line())
	}
	inventory, err := cluster.Inventory(t.Context())
	return linted{err, notices.String(), describe(plan, inventory)}
}

func lintFleet(file string) linted {
	f, err := fleet.Load(file)
	if err != nil {
		return linted{err: err}
	}
	plan := fmt.Sprintln(f.Digest(), f.Waves, f.Resume)
	for _, c := range f.Clusters {
		plan += fmt.Sprintln(c.Inventory, c.Overlays)
	}
	return linted{plan: plan}
}

var (
	actions = launch.Actions()
	runID   = regexp.MustCompile(`\d{8}T\d{6}Z-\w+`)
)

func describe(plan *engine.Plan, inventory *schema.Inventory) string {
	var lines, used []string
	add := func(values ...any) { lines = append(lines, fmt.Sprintln(values...)) }
	for name, host := range plan.Hosts {
		listed := inventory.Hosts[name]
		add(name, host.Groups, fmt.Sprintf("%#v", host.Vars), listed.Address, listed.Connection, listed.Root, inventory.SSHOf(name))
	}
	for i, play := range plan.Plays {
		add(i, play.Batches, play.OnFailure, len(play.Steps))
		for j, step := range slices.Concat(play.Steps, play.Finally) {
			add(i, j, step.ID, step.Action, step.Off != "", step.Timeout, step.Retry, step.On, step.Once, step.Warns)
			used = append(used, step.Action)
		}
	}
	slices.Sort(used)
	for _, action := range slices.Compact(used) {
		for _, step := range plan.StepsOf(action) {
			add(step.Host, step.Written.ID, condition(step.Written.When), step.Written.Each, arguments(step.Written))
		}
	}
	slices.Sort(lines)
	return runID.ReplaceAllString(strings.Join(lines, ""), "RUN")
}

func condition(text *schema.Text) string {
	if text == nil {
		return ""
	}
	tree, _ := parser.Parse(text.Value) // It has compiled.
	return tree.Node.String()
}

// arguments returns the arguments of a step. Numbers and booleans are as its action gets them.
func arguments(step schema.Step) map[string]any {
	values := map[string]any{}
	for name, value := range step.With {
		values[name] = value.String()
	}
	if spec, isKnown := actions[step.Action.Value]; isKnown {
		for _, field := range schema.Fields(spec.Arguments()) {
			if written := step.With[field.Name]; !written.IsNull() && field.Type.Kind() <= reflect.Float64 {
				var decoder schema.Decoder
				target := reflect.New(field.Type)
				if decoder.Decode(written, target.Interface()); decoder.Empty() {
					values[field.Name] = target.Elem().Interface()
				}
			}
		}
	}
	return values
}
