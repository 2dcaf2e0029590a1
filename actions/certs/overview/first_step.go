package overview

import (
	"slices"

	"certbook/engine"
	"certbook/schema/advice"
)

// FirstStep returns what to do first about the findings of all hosts: what other advice has to wait for, or else
// the first command. It is the zero value if there is neither.
func (o Overview) FirstStep() advice.Advice { return firstStep(o.allFindings()) }

// Repair is like FirstStep, but ignores what still works: certificates that are only due, and processes that
// use an older one.
func (o Overview) Repair() advice.Advice {
	return firstStep(slices.DeleteFunc(o.allFindings(), func(f engine.Finding) bool { return f.OnlyDue || f.Component != "" }))
}

func (o Overview) allFindings() (list []engine.Finding) {
	for _, h := range o.Hosts {
		list = append(list, h.Findings...)
	}
	return list
}

func firstStep(findings []engine.Finding) advice.Advice {
	if len(findings) == 0 {
		return advice.Advice{}
	}
	first := slices.MinFunc(findings, engine.Finding.Compare)
	if fix := first.Advised(); first.Waits || fix.HasCommand() {
		return fix
	}
	return advice.Advice{}
}
