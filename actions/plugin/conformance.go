package plugin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"certbook/engine"
	"certbook/engine/host"
	"certbook/schema"
	"certbook/schema/display"
)

// Test checks whether a program does what the protocol asks for, and calls passed for each rule
// that it follows. set has the arguments. Only with apply does the program change something, and
// that is undone if the program can do so.
func Test(ctx context.Context, file string, set map[string]schema.Value, apply bool, passed func(rule string)) error {
	p, err := open(file)
	if err != nil {
		return err
	}
	passed("describe prints a valid description")
	if _, err := p.run(ctx, "unknown", engine.Command{}); err == nil {
		return errors.New("an unknown operation must fail: exit with a status other than 0")
	}
	passed("an unknown operation fails")
	if !p.has("check") && !apply {
		return nil
	}
	spec := p.spec()
	action := p.action(engine.Workspace{Run: "test", Step: "test", Shell: host.CurrentShell()})
	if err := setArguments(action, spec, set); err != nil {
		return err
	}
	found, err := subjects(ctx, action)
	if err != nil {
		return err
	}
	if err := finds(ctx, action, found, "when it runs again, because it changes nothing"); err != nil {
		return err
	}
	if p.has("check") {
		passed("check prints a valid answer, twice the same")
	}
	changer, ok := action.(*changer)
	if !ok || !apply {
		return nil
	}
	if len(found) == 0 {
		return errors.New("cannot test apply: with these arguments, check finds nothing to change")
	}
	for _, rule := range []string{"apply makes the changes", "apply can be repeated, as after an interruption"} {
		if err := changer.Apply(ctx, nil); err != nil {
			return err
		}
		if err := finds(ctx, action, nil, "after apply"); err != nil {
			return err
		}
		passed(rule)
	}
	if !p.has("revert") {
		return nil
	}
	if err := changer.Revert(ctx, nil); err != nil {
		return err
	}
	if err := finds(ctx, action, found, "after revert"); err != nil {
		return err
	}
	passed("revert undoes apply")
	return nil
}

// finds returns an error if check finds something else than it should.
func finds(ctx context.Context, a engine.Action, want []string, when string) error {
	got, err := subjects(ctx, a)
	if err == nil && !slices.Equal(got, want) {
		err = fmt.Errorf("check must find %q %s, but it finds %q", want, when, got)
	}
	return err
}

// subjects returns what check finds.
func subjects(ctx context.Context, a engine.Action) ([]string, error) {
	res, err := a.Check(ctx, nil)
	var list []string
	for _, c := range res.Changes {
		list = append(list, c.Subject)
	}
	return list, err
}

// setArguments sets the arguments of an action, which gets its other defaults.
func setArguments(a engine.Parametric, spec engine.Spec, set map[string]schema.Value) error {
	args := maps.Clone(set)
	for _, f := range schema.Fields(spec.Arguments()) {
		_, given := set[f.Name]
		switch {
		case given:
		case strings.Contains(f.Default, "${"):
			return display.Errorf("argument %s: its default %s has a value only in a playbook; give one with --set %[1]s=VALUE", f.Name, f.Default)
		case f.Default != "":
			args[f.Name] = schema.Value{Node: f.DefaultNode(nil), Source: &schema.Source{Name: "default of " + f.Name, Flag: true}}
		}
	}
	var d schema.Decoder
	d.Arguments(args, schema.Pos{}, a.Arguments())
	return d.Err()
}
