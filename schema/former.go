package schema

import (
	"fmt"
	"slices"
)

// NameKind says what a name stands for.
type NameKind string

// The kinds of former names.
const (
	VariableName NameKind = "variable" // Now is the text that expressions get if nothing sets it
	StepName     NameKind = "step"     // in a playbook; Now is the id of its successor
	ArgumentName NameKind = "argument" // of an action; it is ignored
	OutputName   NameKind = "output"   // of an action, in JSON; it is printed beside Now
	RootName     NameKind = "name"     // with which an expression can begin; it is an empty mapping
)

// Former is a name that a release had, and that therefore keeps working. A former name counts only where
// nothing has that name today. Schemas, help and suggestions do not list it.
type Former struct {
	Kind NameKind
	Name string
	In   []string // the playbooks or actions that had it; nil for all
	Now  string
	Note string // what has become of it, and what to do
}

const foundByItself = "is no longer needed: Certbook finds the certificates directory by itself; " +
	"remove it, and use steps.expiry.certificates_dir in your own steps"

const keptForRollback = "is ignored: old files are always kept where resume and rollback find them; remove it"

const decidedInGo = "is ignored: the step nothing_left is no longer an assertion; remove it, and name files that may stay in leave_out"

var formerNames = []Former{
	{VariableName, "certificates_dir", nil, "/etc/kubernetes/pki", foundByItself},
	{StepName, "nothing_expired", []string{"renew", "recover"}, "renewed_good", `is now called "renewed_good"; write that`},
	{ArgumentName, "stash", []string{"renew-certs", "gen-kubeconfig", "install-certs"}, "", keptForRollback},
	{ArgumentName, "save", []string{"copy-file", "restore-dir", "undo-run"}, "", keptForRollback},
	{ArgumentName, "park", []string{"restart-container"}, "", keptForRollback},
	{ArgumentName, "scratch", []string{"renew-certs", "gen-kubeconfig", "sign-certs"}, "", "is ignored: copies are always made in /run/certbook; remove it"},
	{ArgumentName, "that", []string{"require-nothing-left"}, "", decidedInGo},
	{ArgumentName, "attention", []string{"require-nothing-left"}, "", decidedInGo},
	{ArgumentName, "message", []string{"require-nothing-left"}, "", decidedInGo},
	{ArgumentName, "warning", []string{"require-nothing-left"}, "", decidedInGo},
	{RootName, "facts", nil, "", "is always empty; use outputs of steps, such as steps.preflight.runtime"},
	{OutputName, "RC", []string{"run-command"}, "rc", ""},
	{OutputName, "Stdout", []string{"run-command"}, "stdout", ""},
	{OutputName, "Stderr", []string{"run-command"}, "stderr", ""},
	{OutputName, "Changed", []string{"run-command"}, "did_change", ""},
}

// FormerNames returns the former names of one kind in a playbook or action.
func FormerNames(kind NameKind, in string) map[string]Former {
	var all map[string]Former
	for _, f := range formerNames {
		appliesHere := f.In == nil || slices.Contains(f.In, in)
		if f.Kind == kind && appliesHere {
			if all == nil {
				all = map[string]Former{}
			}
			all[f.Name] = f
		}
	}
	return all
}

// Warning returns what to tell somebody who uses the name at this place.
func (f Former) Warning(at Pos) string {
	return fmt.Sprintf("%s: %s %q %s", at, f.Kind, f.Name, f.Note)
}

// presentID returns the id that the step which an overlay names has today.
func (p *Playbook) presentID(id *Text) *Text {
	if id == nil {
		return nil
	}
	hasStep := func(id string) bool {
		return slices.ContainsFunc(p.Steps(), func(s Step) bool { return s.ID.Value == id })
	}
	f, isFormer := FormerNames(StepName, p.Name.Value)[id.Value]
	if !isFormer || hasStep(f.Name) || !hasStep(f.Now) {
		return id
	}
	p.Warnings = append(slices.Clip(p.Warnings), f.Warning(id.Pos))
	return &Text{Value: f.Now, Pos: id.Pos}
}
