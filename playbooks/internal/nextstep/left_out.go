package nextstep

import (
	"slices"
	"strings"

	"certbook/engine"
	"certbook/schema/advice"
)

// adviseLeftOut gives the commands for the masters that a run has left out the flags of that run.
func (a Adviser) adviseLeftOut(rep *engine.Report) {
	if rep.LeftOut == nil {
		return
	}
	scope := a.withLeftOut(a.Scope(), rep)
	for _, h := range rep.LeftOut.Hosts {
		for i, f := range h.Findings {
			if f.Advised().HasCommand() {
				h.Findings[i] = f.With(scope.Complete(f.Advised()))
			}
		}
	}
}

// withLeftOut returns a scope for the commands that are also meant for the masters which a run has left out. They only
// skip the hosts that --limit excludes by name, and on which nothing was found to do: those may no longer exist.
func (a Adviser) withLeftOut(scope advice.Scope, rep *engine.Report) advice.Scope {
	if rep.LeftOut == nil {
		return scope
	}
	isIncluded := func(term string) bool {
		name, isExcluded := strings.CutPrefix(strings.TrimSpace(term), "!")
		h := rep.LeftOut.Hosts[name]
		return !isExcluded || h != nil && len(h.Findings) > 0
	}
	scope.Without = strings.Join(slices.DeleteFunc(strings.Split(a.Typed.Limit, ","), isIncluded), ",")
	return scope
}
