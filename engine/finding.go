package engine

import (
	"cmp"
	"slices"

	"certbook/schema/advice"
)

// Finding is a problem on a host, with a suggested fix. It never holds a secret. What and
// Cure have no period at the end. If the fix is a command of certbook, use [NewFinding] or [Finding.With].
type Finding struct {
	Code string `json:"code,omitempty" doc:"the kind of problem, which does not change between releases; docs/findings.md lists the codes"`
	What string `json:"what" doc:"what is wrong and where"`
	Cure string `json:"cure" doc:"how to fix it, with a command if there is one"`

	Subject string `json:"subject,omitempty" doc:"the nodes, certificates or other things that have the problem, separated by a comma and a space"`

	Renewal bool `json:"renewal,omitempty" doc:"whether 'certbook run' fixes it, too"`
	Warning bool `json:"warning,omitempty" doc:"whether it is only a warning, which changes no exit code; this follows from its code"`

	Advice    advice.Advice `json:"advice,omitzero" doc:"the parts of cure, if it has a command of certbook"`
	Own       advice.Advice `json:"own_advice,omitzero" doc:"the command that fixes this problem alone, if the state of the cluster calls for other advice"`
	Waits     bool          `json:"waits,omitempty" doc:"whether cure is what must be done first, before the problem itself can be fixed"`
	OnlyDue   bool          `json:"only_due,omitempty" doc:"whether it is about certificates that are due, and still work"`
	Urgent    bool          `json:"urgent,omitempty" doc:"whether a certificate will expire unless a person acts; an unattended run then ends with exit code 4"`
	Path      string        `json:"path,omitempty" doc:"the file, if the problem is a certificate that is damaged"`
	Component string        `json:"component,omitempty" doc:"the component, if the problem is that it uses an old certificate"`
}

// Problems returns the findings that need attention, which are all but the warnings.
func Problems(findings []Finding) []Finding {
	return slices.DeleteFunc(slices.Clone(findings), func(f Finding) bool { return f.Warning })
}

// Warnings returns the findings that [Problems] leaves out.
func Warnings(findings []Finding) []Finding {
	return slices.DeleteFunc(slices.Clone(findings), func(f Finding) bool { return !f.Warning })
}

// NewFinding returns a finding whose fix is some advice.
func NewFinding(what string, a advice.Advice) Finding { return Finding{What: what}.With(a) }

// With returns the finding with other advice.
func (f Finding) With(a advice.Advice) Finding {
	f.Cure = a.String()
	f.Advice = advice.Advice{}
	if a.HasCommand() {
		f.Advice = a
	}
	return f
}

// After returns the finding with advice that must be followed before its own fix can work.
func (f Finding) After(first advice.Advice) Finding {
	f.Waits = true
	return f.With(first)
}

// Compare orders findings by when to follow their advice: first what others wait for, then the commands for
// particular problems, then a renewal, and at last what only a person can do.
func (f Finding) Compare(other Finding) int { return cmp.Compare(f.turn(), other.turn()) }

func (f Finding) turn() int {
	switch fix := f.Advised(); {
	case f.Waits:
		return 0
	case !fix.HasCommand():
		return 4
	case !f.Renewal:
		return 1
	case fix.Set != "": // This renewal does all that a plain one does.
		return 2
	}
	return 3
}

// Advised returns the advice of a finding. Plug-ins and earlier releases give it only as a text.
func (f Finding) Advised() advice.Advice {
	if f.Advice.HasCommand() {
		return f.Advice
	}
	return advice.Parse(f.Cure)
}

// actionFinding is a finding and the action that reported it.
type actionFinding struct {
	action string // "" if no later step may replace it
	Finding
}

// addFindings records what a step has found. The findings of a read-only action replace
// its earlier ones, because the run may have fixed those since; but that a step has
// failed remains true.
func (h *hostState) addFindings(step *PlannedStep, st Status, tolerated bool, list []Finding) {
	succeeded := st == StatusOK
	if _, changes := step.spec.New(Workspace{}).(Applier); succeeded && !changes {
		h.findings = slices.DeleteFunc(h.findings, func(f actionFinding) bool { return f.action == step.Action })
	}
	h.findings = append(h.findings, findingsOf(step.Action, tolerated, list)...)
}

// findingsOf notes which action has reported some findings. Its name is the code of those that have none.
func findingsOf(reporter string, tolerated bool, list []Finding) []actionFinding {
	action := reporter
	if tolerated {
		action = ""
	}
	var out []actionFinding
	for _, f := range list {
		f.Code = cmp.Or(f.Code, reporter)
		out = append(out, actionFinding{action, f})
	}
	return out
}

// openFindings returns what is still wrong at the end, each finding once.
func (h *hostState) openFindings() []Finding {
	var list []Finding
	for _, f := range h.findings {
		if !slices.Contains(list, f.Finding) {
			list = append(list, f.Finding)
		}
	}
	return list
}
