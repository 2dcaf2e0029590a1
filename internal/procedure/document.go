package procedure

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"certbook/internal/reads"
	"certbook/schema"

	"gopkg.in/yaml.v3"
)

// This file looks into the site's files as they are today. It only takes what advice needs, and leaves mistakes to the
// run that loads them.

// Disk returns the content of a file, and whether it exists.
type Disk func(path string) (content string, exists bool)

// ReadFile is the [Disk] of this machine. A pipe, such as /dev/stdin, does not exist for a later command.
func ReadFile(path string) (content string, exists bool) {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return "", os.IsPermission(err)
	}
	data, _ := os.ReadFile(path) // A file without content counts as one that cannot be judged.
	return string(data), true
}

func (d Disk) lacks(path string) bool {
	_, exists := d(path)
	return !exists
}

// document is an overlay, a playbook, an inventory or a file of variables.
type document struct {
	Version int
	Vars    Variables

	Steps  []writtenStep // In an overlay, these change existing steps.
	Insert []block
	Plays  []block

	Overlays      []string
	Groups, Hosts map[string]struct{ Vars Variables }

	text string
}

// block is a play, or what an overlay inserts in one place.
type block struct {
	Steps, Finally []writtenStep
	Plays          []block
}

type writtenStep struct {
	ID, Action, When, Off string
	With                  Variables
}

func (d Disk) document(path string) (doc document) {
	doc.text, _ = d(path)
	_ = yaml.Unmarshal([]byte(doc.text), &doc) // The decoder skips the values of other types.
	return doc
}

// varsFile reads a file of --vars.
func (d Disk) varsFile(path string) (doc document) {
	doc.text, _ = d(path)
	_ = yaml.Unmarshal([]byte(doc.text), &doc.Vars) // The run reports a mistake.
	return doc
}

func (d Disk) documents(paths []string) []document { return mapped(paths, d.document) }

// file returns an overlay or a playbook with only the ids of the steps that it adds.
func (d Disk) file(path string) File {
	steps := mapped(d.document(path).addedSteps(), func(step writtenStep) Step { return Step{ID: step.ID} })
	return File{Path: Absolute(path), Steps: steps}
}

// inventory returns the overlays that an inventory names, and the variables that it gives to any host.
func (d Disk) inventory(path string) (overlays []string, vars Variables) {
	doc := d.document(path)
	vars = merged(doc.Vars)
	for _, owner := range slices.AppendSeq(slices.Collect(maps.Values(doc.Groups)), maps.Values(doc.Hosts)) {
		maps.Copy(vars, owner.Vars)
	}
	return mapped(doc.Overlays, func(file string) string {
		if filepath.IsAbs(file) {
			return file
		}
		return filepath.Join(filepath.Dir(path), file)
	}), vars
}

// addedSteps returns the steps that an overlay inserts, or all steps of a playbook.
func (d document) addedSteps() []writtenStep {
	return block{Plays: slices.Concat(d.Insert, d.Plays)}.allSteps()
}

func (b block) allSteps() []writtenStep {
	return slices.Concat(b.Steps, b.Finally, slices.Concat(mapped(b.Plays, block.allSteps)...))
}

func (d document) adds(id string) bool { return d.definitionOf(id) != "" }

// definitionOf returns what one of the added steps does, with the document's own values for its variables. It is ""
// if there is no such step.
func (d document) definitionOf(id string) string {
	steps := d.addedSteps()
	i := slices.IndexFunc(steps, func(step writtenStep) bool { return step.ID == id })
	if i < 0 {
		return ""
	}
	isRead := among(steps[i].variables(reads.When | reads.With))
	return fmt.Sprint(steps[i], d.Vars.except(func(name string) bool { return !isRead(name) }))
}

// variables returns those that the condition or the arguments of the step read.
func (s writtenStep) variables(keys reads.Keys) []string {
	var arguments yaml.Node
	_ = arguments.Encode(s.With) // They were decoded from YAML.
	step := schema.Step{When: &schema.Text{Value: s.When}, With: schema.Arguments{"": {Node: &arguments}}}
	return reads.Of(step, keys).FieldsOf("vars")
}

// readByWindows returns the variables in the arguments of the maintenance windows that some documents add.
func readByWindows(docs []document) (variables []string) {
	for _, step := range slices.Concat(mapped(docs, document.addedSteps)...) {
		if step.Action == "maintenance-window" {
			variables = append(variables, step.variables(reads.With)...)
		}
	}
	return variables
}

// clashesWith reports whether two documents add steps with the same id, so that no command can have both.
func (d document) clashesWith(other document) bool {
	return slices.ContainsFunc(d.addedSteps(), func(step writtenStep) bool { return other.adds(step.ID) })
}

func (d document) hasGate() bool {
	isGate := func(step writtenStep) bool {
		return slices.Contains([]string{"maintenance-window", "postpone", "confirm", "assert"}, step.Action)
	}
	return slices.ContainsFunc(d.addedSteps(), isGate)
}

// awaitsApproval reports whether the document has a gate of the kind that verifies a ticket.
func (d document) awaitsApproval() bool {
	return slices.ContainsFunc(d.addedSteps(), func(step writtenStep) bool { return step.With["attention"] == true })
}

// rewritesStep reports whether an overlay replaces any step, or changes one that others add. Nobody can tell whether the
// result is stricter, or does nothing.
func (d document) rewritesStep(others []document) bool {
	return slices.ContainsFunc(except(d.Steps, writtenStep.turnsOff), func(change writtenStep) bool {
		return change.Action != "" || change.isAddedBy(others)
	})
}

// loosens reports whether an overlay turns any step off, or changes a health gate or a step that others add.
func (d document) loosens(others []document) bool {
	return slices.ContainsFunc(d.Steps, func(change writtenStep) bool {
		isHealthGate := slices.Contains([]string{"gate", "healthy_before", "ca_gate", "etcd_gate"}, change.ID)
		return change.turnsOff() || isHealthGate || change.isAddedBy(others)
	})
}

func (s writtenStep) turnsOff() bool { return s.Off != "" || strings.EqualFold(s.When, "false") }

func (s writtenStep) isAddedBy(docs []document) bool {
	return slices.ContainsFunc(docs, func(d document) bool { return d.adds(s.ID) })
}

// readBy returns the function that tells whether any of some documents reads a variable, in a step or anywhere else.
func readBy(docs []document) func(variable string) bool {
	text := strings.Join(mapped(docs, func(d document) string { return d.text }), "\n")
	return func(variable string) bool {
		found, _ := regexp.MatchString(`\bvars\W{1,4}`+regexp.QuoteMeta(variable)+`\b`, text) // The name is quoted.
		return found
	}
}

// variablesOf returns what some documents set. The last one wins.
func variablesOf(docs []document) Variables {
	return merged(mapped(docs, func(d document) Variables { return d.Vars })...)
}
