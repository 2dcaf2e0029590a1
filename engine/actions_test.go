package engine_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"certbook/engine"
	"certbook/schema"
)

// setAction sets a key to a value, like most actions. It cannot be reverted.
type setAction struct {
	Key   string `yaml:"key" required:"true" doc:"the key"`
	Value string `yaml:"value" default:"done"`
	Path  string `yaml:"path" doc:"the file that Apply writes"`
	Reads string `yaml:"reads" doc:"a file that Check reads"`
}

func (a *setAction) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	if _, writable := p.(engine.Host); writable {
		return engine.Result{}, errors.New("Check was handed a host")
	}
	res := engine.Result{}
	if a.Reads != "" {
		files, err := p.ReadFiles(ctx, a.Reads)
		if err != nil {
			return engine.Result{}, err
		}
		if files[0].Pending {
			res.Changes = append(res.Changes, engine.Change{Subject: a.Reads, To: "read again"})
		}
	}
	out, err := p.Query(ctx, engine.Command{Argv: []string{"get", a.Key}})
	if err != nil {
		return engine.Result{}, err
	}
	have := string(out.Stdout)
	res.Outputs = seen{Have: have, Count: len(have)}
	change := engine.Change{Subject: a.Key, Path: a.Path, From: have, To: a.Value}
	if have != a.Value {
		res.Changes = append(res.Changes, change)
	} else {
		res.Done = append(res.Done, change)
	}
	return res, nil
}

func (a *setAction) Apply(ctx context.Context, h engine.Host) error {
	_, err := h.Exec(ctx, engine.Command{Argv: []string{"set", a.Key, a.Value}})
	return err
}

// putAction is setAction with Revert.
type putAction struct{ setAction }

func (a *putAction) Revert(ctx context.Context, h engine.Host) error {
	_, err := h.Exec(ctx, engine.Command{Argv: []string{"undo", a.Key}})
	return err
}

// followAction depends on the keys of the others. It has nothing to do if its key was
// set after theirs, or once it has set it.
type followAction struct {
	Key string `yaml:"key" required:"true"`
	Of  string `yaml:"of" required:"true"`

	applied bool
}

func (a *followAction) Follow() { a.applied = false }

func (a *followAction) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	want, err := p.Query(ctx, engine.Command{Argv: []string{"get", a.Of}})
	if err != nil {
		return engine.Result{}, err
	}
	have, err := p.Query(ctx, engine.Command{Argv: []string{"get", a.Key}})
	if err != nil || a.applied || string(have.Stdout) == string(want.Stdout) {
		return engine.Result{}, err
	}
	return engine.Result{Changes: []engine.Change{{Subject: a.Key}}}, nil
}

func (a *followAction) Apply(ctx context.Context, h engine.Host) error {
	want, err := h.Query(ctx, engine.Command{Argv: []string{"get", a.Of}})
	if err != nil {
		return err
	}
	_, err = h.Exec(ctx, engine.Command{Argv: []string{"set", a.Key, string(want.Stdout)}})
	a.applied = err == nil
	return err
}

// waitAction only waits.
type waitAction struct{ setAction }

// lookAction is a query: it has outputs, and fails if its key is "bad".
type lookAction struct {
	Key    string          `yaml:"key" default:"look"`
	Reads  string          `yaml:"reads"`
	Before schema.Duration `yaml:"before" default:"30d"`
	Names  []string        `yaml:"names"`
	N      int             `yaml:"n"`
	Text   string          `yaml:"text"`
	Flag   bool            `yaml:"flag"`
	Mode   string          `yaml:"mode" enum:"fast|slow"`
	Even   int             `yaml:"even"`
}

func (a *lookAction) Validate() error {
	if a.Even%2 != 0 {
		return fmt.Errorf("even is %d", a.Even)
	}
	return nil
}

func (a *lookAction) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	if a.Reads != "" {
		if _, err := p.ReadFiles(ctx, a.Reads); err != nil {
			return engine.Result{}, err
		}
	}
	out, err := p.Query(ctx, engine.Command{Argv: []string{"get", a.Key}})
	have := string(out.Stdout)
	if err == nil && have == "bad" {
		err = errors.New("it is bad")
	}
	return engine.Result{Outputs: seen{Have: have, Count: len(have), Names: []string{"x", have}, Text: a.Text, Span: a.Before.String()}}, err
}

type seen struct {
	Have  string   `expr:"have"`
	Count int      `expr:"count"`
	Names []string `expr:"names"`
	Text  string   `expr:"text" stable:"true"`
	Span  string   `expr:"span"`
}

// oddAction returns changes but cannot make them.
type oddAction struct{}

func (oddAction) Check(context.Context, engine.Probe) (engine.Result, error) {
	return engine.Result{Changes: []engine.Change{{Subject: "s", From: "a", To: "b"}}}, nil
}

// panicAction has a bug.
type panicAction struct{ putAction }

func (a *panicAction) Apply(ctx context.Context, h engine.Host) error {
	if err := a.putAction.Apply(ctx, h); err != nil {
		return err
	}
	var none []string
	return errors.New(none[len(a.Key)]) // out of range
}

// sayAction runs a command with a secret, which the host then repeats.
type sayAction struct{}

func (sayAction) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	_, err := p.Query(ctx, engine.Command{Argv: []string{"say", "token=s3cret-long s3cret"}, Mask: []string{"s3cret", "s3cret-long"}})
	return engine.Result{}, err
}

// keepAction is a RunLocker that locks a key.
type keepAction struct {
	Key string `yaml:"key" default:"lock" doc:"the key"`
}

func (a *keepAction) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	_, err := p.Query(ctx, engine.Command{Argv: []string{"get", a.Key}})
	return engine.Result{Outputs: seen{Have: "free"}}, err
}

func (a *keepAction) Acquire(ctx context.Context, h engine.Host) (engine.Result, time.Duration, error) {
	_, err := h.Exec(ctx, engine.Command{Argv: []string{"take", a.Key}})
	return engine.Result{Outputs: seen{Have: "taken"}}, time.Minute, err
}

func (a *keepAction) Renew(ctx context.Context, h engine.Host) error {
	_, err := h.Exec(ctx, engine.Command{Argv: []string{"renew", a.Key}})
	return err
}

func (a *keepAction) Release(ctx context.Context, h engine.Host) error {
	_, err := h.Exec(ctx, engine.Command{Argv: []string{"release", a.Key}})
	return err
}

// findAction reports a finding while its key is "bad".
type findAction struct {
	Key string `yaml:"key" required:"true"`
}

func (a *findAction) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	out, err := p.Query(ctx, engine.Command{Argv: []string{"get", a.Key}})
	res := engine.Result{}
	if string(out.Stdout) == "bad" {
		res.Findings = []engine.Finding{{What: a.Key + " is bad", Cure: "mend " + a.Key}}
	}
	return res, err
}

// tryAction is a findAction that makes changes.
type tryAction struct{ findAction }

func (a *tryAction) Apply(context.Context, engine.Host) error { return nil }

// commandAction runs a command like run-command. It has no state to check.
type commandAction struct {
	Key      string `yaml:"key" required:"true"`
	Void     bool   `yaml:"void" doc:"it turns out to change nothing"`
	Ask      bool   `yaml:"asks" doc:"it changes nothing"`
	Undo     bool   `yaml:"undo" doc:"it can be undone"`
	Harmless bool   `yaml:"harmless" doc:"nothing has to be undone"`

	out *seen
}

func (a *commandAction) QueryLine() string {
	if a.Ask {
		return a.Key
	}
	return ""
}

func (a *commandAction) Check(context.Context, engine.Probe) (engine.Result, error) {
	switch {
	case a.Ask:
		return engine.Result{Outputs: seen{}}, nil
	case a.out == nil:
		return engine.Result{Changes: []engine.Change{{Subject: a.Key, To: "run"}}}, nil
	}
	return engine.Result{Outputs: *a.out, Unchanged: a.Void}, nil
}

func (a *commandAction) Apply(ctx context.Context, h engine.Host) error {
	argv := []string{"say", a.Key}
	if a.Harmless {
		argv = append(argv, "harmless")
	}
	out, err := h.Exec(ctx, engine.Command{Argv: argv})
	if err == nil {
		a.out = &seen{Have: string(out.Stdout), Count: len(out.Stdout)}
	}
	return err
}

func (a *commandAction) Rollback() engine.Rollback {
	switch {
	case a.Harmless:
		return engine.NothingToRevert
	case a.Undo:
		return engine.Reverted
	}
	return engine.NotReverted
}

func (a *commandAction) Revert(ctx context.Context, h engine.Host) error {
	_, err := h.Exec(ctx, engine.Command{Argv: []string{"unsay", a.Key}})
	return err
}

// giveAction writes a file on the controller, takeAction reads it.
type giveAction struct {
	File string `yaml:"file" required:"true"`
}

func (a *giveAction) Check(context.Context, engine.Probe) (engine.Result, error) {
	return engine.Result{Changes: []engine.Change{{Subject: a.File, Controller: a.File}}}, nil
}

func (a *giveAction) Apply(context.Context, engine.Host) error { return errors.New("only planned") }

type takeAction struct{ giveAction }

func (a *takeAction) Check(_ context.Context, _ engine.Probe) (engine.Result, error) {
	var err error
	if a.File != "/tmp/y" {
		err = fmt.Errorf("no %s on the controller", a.File)
	}
	return engine.Result{Controller: a.File}, err
}

// laterAction ends a play without an error.
type laterAction struct {
	Open bool `yaml:"open"`
}

func (a laterAction) Check(context.Context, engine.Probe) (engine.Result, error) {
	if a.Open {
		return engine.Result{}, nil
	}
	return engine.Result{Postponed: "a freeze"}, nil
}

func registry() engine.Registry {
	all := engine.Registry{
		"later":   {New: func(engine.Workspace) engine.Action { return &laterAction{} }, Postpones: true},
		"omit":    {New: func(engine.Workspace) engine.Action { return &omitAction{} }, Outputs: seen{}, Program: "omit"},
		"give":    {New: func(engine.Workspace) engine.Action { return &giveAction{} }},
		"take":    {New: func(engine.Workspace) engine.Action { return &takeAction{} }},
		"command": {New: func(engine.Workspace) engine.Action { return &commandAction{} }, Anywhere: true, Outputs: seen{}},
		"find":    {New: func(engine.Workspace) engine.Action { return &findAction{} }},
		"try":     {New: func(engine.Workspace) engine.Action { return &tryAction{} }},
		"set":     {New: func(engine.Workspace) engine.Action { return &setAction{} }, Outputs: seen{}},
		"put":     {New: func(engine.Workspace) engine.Action { return &putAction{} }, Anywhere: true, Outputs: seen{}},
		"follow":  {New: func(engine.Workspace) engine.Action { return &followAction{} }, Anywhere: true},
		"wait":    {New: func(engine.Workspace) engine.Action { return &waitAction{} }, Effect: engine.Waits},
		"look":    {New: func(engine.Workspace) engine.Action { return &lookAction{} }, Anywhere: true, Outputs: seen{}},
		"odd":     {New: func(engine.Workspace) engine.Action { return &oddAction{} }},
		"panic":   {New: func(engine.Workspace) engine.Action { return &panicAction{} }},
		"keep":    {New: func(engine.Workspace) engine.Action { return &keepAction{} }, Outputs: seen{}},
		"restart": {New: func(engine.Workspace) engine.Action { return &restartAction{} }, Outputs: seen{}, OnlyRestarts: true},
		"say":     {New: func(engine.Workspace) engine.Action { return &sayAction{} }},
	}
	maps.Copy(all, optionalActions())
	return all
}
