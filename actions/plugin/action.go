package plugin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"certbook/engine"
	"certbook/engine/language"
	"certbook/schema"
	"certbook/schema/display"
)

// reader is the action of a plug-in without apply.
type reader struct {
	*program
	workspace engine.Workspace
	arguments reflect.Value  // pointer to a struct
	outputs   reflect.Value  // the last ones; invalid if there are none
	printed   map[string]any // the same, as the plug-in has printed them
	applied   bool
}

// changer is the action of a plug-in with apply.
type changer struct {
	reader
	refused bool // every attempt has failed before it changed anything
	started bool // an attempt may have changed something
}

var (
	_ engine.Parametric = (*changer)(nil)
	_ engine.Repeater   = (*changer)(nil)
	_ engine.Undoer     = (*changer)(nil)
	_ engine.Parametric = (*reader)(nil)
)

// answer is what check and apply print.
type answer struct {
	Changes  []change        `json:"changes"`
	Outputs  json.RawMessage `json:"outputs"`
	Warnings []string        `json:"warnings"`
}

type change struct {
	Subject string `json:"subject"`
	From    string `json:"from"`
	To      string `json:"to"`
	Why     string `json:"why"`
}

// Arguments implements engine.Parametric.
func (a *reader) Arguments() any { return a.arguments.Interface() }

// Check implements engine.Action.
func (a *reader) Check(ctx context.Context, _ engine.Probe) (engine.Result, error) {
	var res engine.Result
	if a.has("check") {
		got, err := a.call(ctx, "check")
		if err != nil {
			return res, err
		}
		for _, c := range got.Changes {
			res.Changes = append(res.Changes, engine.Change{Subject: c.Subject, From: c.From, To: c.To, Why: display.Verbatim(c.Why)})
		}
		for _, warning := range got.Warnings {
			res.Warnings = append(res.Warnings, display.Verbatim(warning))
		}
	} else if !a.applied {
		res.Changes = []engine.Change{{Subject: a.name, To: "run"}}
	}
	if a.outputs.IsValid() {
		res.Outputs = a.outputs.Elem().Interface()
	}
	switch {
	case a.outputsType == nil:
	case !a.outputs.IsValid() && a.has("apply") && !a.applied:
		res.Unknown = a.outputsOfApply()
	default:
		res.Unknown = a.omittedOutputs()
	}
	return res, nil
}

// omittedOutputs returns the outputs, and their parts, that the plug-in has left out or has printed as null.
func (a *reader) omittedOutputs() map[string]language.Unknown {
	omitted := map[string]language.Unknown{}
	addOmitted(omitted, "", a.outputsType, a.printed)
	return omitted
}

// addOmitted adds the paths of the parts that a type declares, and that the printed value lacks.
func addOmitted(omitted map[string]language.Unknown, prefix string, declared reflect.Type, printed any) {
	addPart := func(name string, t reflect.Type, value any) {
		if value == nil {
			omitted[prefix+name] = language.Unknown{IsOmitted: true}
		}
		addOmitted(omitted, prefix+name+".", t, value)
	}
	mapping, _ := printed.(map[string]any)
	switch declared.Kind() {
	case reflect.Struct:
		byName := map[string]any{}
		for name, value := range mapping {
			byName[strings.ToLower(name)] = value // The decoder ignores the case of names.
		}
		for field := range declared.Fields() {
			name := field.Tag.Get("expr")
			addPart(name, field.Type, byName[name])
		}
	case reflect.Map:
		for name, value := range mapping {
			if !strings.Contains(name, ".") { // A path cannot have such a key.
				addPart(name, declared.Elem(), value)
			}
		}
	case reflect.Slice:
		list, _ := printed.([]any)
		for i, value := range list {
			addOmitted(omitted, prefix+strconv.Itoa(i)+".", declared.Elem(), value)
		}
	}
}

// outputsOfApply returns all outputs as unknown, for a step that has had nothing to apply.
func (a *reader) outputsOfApply() map[string]language.Unknown {
	reason := display.Message("the plug-in had nothing to change, and its check has printed no outputs; give a default with ??")
	unknown := map[string]language.Unknown{}
	for _, output := range schema.Fields(a.outputsType) {
		unknown[output.Name] = language.Unknown{Reason: reason}
	}
	return unknown
}

// Apply implements engine.Applier.
func (a *changer) Apply(ctx context.Context, _ engine.Host) error {
	_, err := a.call(ctx, "apply")
	a.started = a.started || !errors.As(err, new(*refusal))
	a.refused = !a.started
	a.applied = err == nil
	return err
}

// Rollback implements engine.Undoer.
func (a *changer) Rollback() engine.Rollback {
	switch {
	case a.Harmless, a.refused:
		return engine.NothingToRevert
	case a.has("revert"):
		return engine.Reverted
	}
	return engine.NotReverted
}

// Revert implements engine.Reverter.
func (a *changer) Revert(ctx context.Context, _ engine.Host) error {
	_, err := a.call(ctx, "revert")
	a.applied = a.applied && err != nil
	return err
}

// call runs an operation with the arguments of the step.
func (a *reader) call(ctx context.Context, operation string) (answer, error) {
	input, err := json.Marshal(language.ValueOf(a.arguments))
	if err != nil {
		return answer{}, err
	}
	text, err := a.run(ctx, operation, a.workspace.Shell.Start(engine.Command{
		Stdin: input, Mask: a.secrets(),
		Env: []string{"CERTBOOK_RUN=" + a.workspace.Run, "CERTBOOK_STEP=" + a.workspace.Step},
	}))
	if err != nil {
		return answer{}, err
	}
	var got answer
	err = decode(text, &got)
	if err == nil && len(got.Outputs) > 0 {
		err = a.setOutputs(got.Outputs)
	}
	if err != nil {
		return got, fmt.Errorf("%s %s: %w", a.title(), operation, err)
	}
	return got, nil
}

func (a *reader) setOutputs(text []byte) error {
	if a.outputsType == nil {
		return errors.New("outputs: describe lists none")
	}
	a.outputs = reflect.New(a.outputsType)
	if err := decode(text, a.outputs.Interface()); err != nil {
		return fmt.Errorf("outputs: %w", err)
	}
	a.printed = nil
	return json.Unmarshal(text, &a.printed)
}

// secrets returns the values of secret arguments, which the program may repeat in an error.
func (a *reader) secrets() []string {
	var list []string
	for i, f := range schema.Fields(a.argumentsType) {
		if f.Secret {
			list = append(list, a.arguments.Elem().Field(i).String())
		}
	}
	return list
}
