package engine

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"certbook/engine/language"
	"certbook/schema/display"
)

// This file keeps track of the outputs that are missing or truncated; see [Result.Unknown].

// omittedSuffix makes the key of an output's name with which the log says that a plug-in has not printed that output.
const omittedSuffix = " is omitted"

// unknownOutputs returns the outputs of a step that expressions must not take for empty.
func (r *stepResult) unknownOutputs(spec Spec) map[string]language.Unknown {
	logged, isFromLog := r.outputs.(map[string]any)
	hasNoAnswer := r.outputs == nil && (r.status == StatusFailed || r.status == StatusUnreachable)
	if spec.Outputs == nil || !isFromLog && !hasNoAnswer && r.items == nil {
		return r.unknown
	}
	unknown := map[string]language.Unknown{}
	for field := range reflect.TypeOf(spec.Outputs).Fields() {
		name := field.Tag.Get("expr")
		value, isLogged := logged[name]
		isAnswer := field.Tag.Get("secret") == "true" // It is what a program or a server has said, such as stdout.
		mayBeNull := slices.Contains([]reflect.Kind{reflect.Slice, reflect.Map, reflect.Pointer, reflect.Interface}, field.Type.Kind())
		switch {
		case hasNoAnswer && isAnswer && r.items == nil:
			unknown[name] = language.Unknown{Reason: display.Message("its step has failed; test steps.ID.failed first, or let a command succeed with its argument failed_when")}
		case isLogged && value == nil && !mayBeNull: // See logUnknownOutputs.
			unknown[name] = language.Unknown{Reason: display.Message("its step had nothing to do in the run that this one resumes")}
		}
	}
	for key := range logged {
		if path, isMark := strings.CutSuffix(key, omittedSuffix); isMark {
			unknown[path] = language.Unknown{IsOmitted: true}
		}
	}
	index := 0 // The lists of outputs only have the items that have run.
	for _, item := range r.items {
		for name, ofItem := range item.unknownOutputs(spec) {
			if output, part, isPart := strings.Cut(name, "."); isPart {
				unknown[fmt.Sprintf("%s.%d.%s", output, index, part)] = ofItem
			} else if soFar, isUnknown := unknown[name]; !isUnknown || soFar.IsOmitted || !ofItem.IsOmitted {
				ofItem.IsOfItem = true
				unknown[name] = ofItem
			}
			if ofItem.IsOmitted && !strings.Contains(name, ".") {
				unknown[fmt.Sprintf("%s.%d", name, index)] = language.Unknown{IsOmitted: true, IsOfItem: true}
			}
		}
		if item.outputs != nil || item.status.hasSucceeded() {
			index++
		}
	}
	maps.Copy(unknown, r.unknown)
	return unknown
}

// markUnknownOutputs replaces the unknown outputs among the values of a step by their reasons.
func (r *stepResult) markUnknownOutputs(spec Spec, values map[string]any) {
	unknown := r.unknownOutputs(spec)
	if len(unknown) == 0 {
		return
	}
	values[language.UnknownOutputs] = unknown
	if r.items == nil { // With a default, an expression gets the outputs of the other items.
		for name, why := range unknown {
			if !why.IsOmitted {
				delete(values, name)
			}
		}
	}
}

// logUnknownOutputs changes the outputs for the log, so that a resumed run does not take an unknown one for empty.
func logUnknownOutputs(logged map[string]any, unknown map[string]language.Unknown) {
	for name, why := range unknown {
		output, _, _ := strings.Cut(name, ".")
		switch _, isLogged := logged[output]; {
		case isLogged && why.IsOmitted:
			logged[name+omittedSuffix] = true
		case isLogged:
			logged[name] = nil
		}
	}
}
