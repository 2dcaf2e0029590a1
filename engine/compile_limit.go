package engine

import (
	"maps"
	"slices"
	"strings"

	"certbook/engine/language"
	"certbook/schema"
)

// --limit must not weaken a safety check over a group of hosts. Read-only steps whose
// results another step reads on all hosts therefore also run on the hosts of their play
// that --limit excludes. Nothing else is done on those. This file finds
// such steps, and run_limit.go runs them.

// bindExcluded finds these steps and binds them for the excluded hosts.
func (b *builder) bindExcluded() {
	if b.Limit == nil {
		return
	}
	named := b.excludedByName()
	for grown := true; grown; { // a step that such a step needs is added too
		grown = false
		readers := b.remoteReads()
		for i := range b.plan.Plays {
			p := &b.plan.Plays[i]
			p.excludedByName = named
			for j := range p.Steps {
				step := &p.Steps[j]
				if readers[step.ID] != "" && step.readBy == "" && step.Off == "" && b.onlyReads(p, step) {
					step.readBy, grown = readers[step.ID], true
					b.bindQueryStep(p, step)
				}
			}
		}
	}
	for i := range b.plan.Plays {
		p := &b.plan.Plays[i]
		if !slices.ContainsFunc(p.Steps, func(s PlannedStep) bool { return s.readBy != "" }) {
			p.excluded = nil
		}
	}
}

// excludedByName returns the hosts that --limit excludes with a !, by which the user
// confirms that they are not available.
func (b *builder) excludedByName() map[string]bool {
	named := map[string]bool{}
	for _, n := range b.Limit {
		if name, out := strings.CutPrefix(n.Value, "!"); out {
			members, _ := b.Inventory.Members(name)
			for _, h := range members {
				named[h] = true
			}
		}
	}
	return named
}

// remoteReads returns the steps whose results others read, each with one step that
// reads it: on all hosts, or from a step that runs on excluded hosts.
func (b *builder) remoteReads() map[string]string {
	readers := map[string]string{}
	for _, play := range b.plan.Plays {
		for _, s := range slices.Concat(play.Steps, play.Finally) {
			for _, bound := range s.bounds() {
				for _, e := range bound.expressions() {
					used := e.RemoteSteps
					if s.readBy != "" {
						used = slices.Concat(used, e.Steps)
					}
					if e.AnyRemoteStep {
						used = slices.Collect(maps.Keys(b.specs))
					}
					for _, id := range used {
						if id != s.ID && readers[id] == "" {
							readers[id] = s.ID
						}
					}
				}
			}
		}
	}
	return readers
}

// bindQueryStep binds a step for the excluded hosts of its play.
func (b *builder) bindQueryStep(p *PlannedPlay, step *PlannedStep) {
	p.excluded = slices.DeleteFunc(p.excluded, func(h string) bool {
		refused := b.Inventory.Hosts[h].Refused // it may be a different machine
		if !p.excludedByName[h] {
			b.d.Append(&refused)
		}
		return !refused.Empty()
	})
	for _, h := range p.excluded {
		b.bind(step, b.source(step), p.vars[h])
	}
}

// source returns a step as the documents define it.
func (b *builder) source(step *PlannedStep) schema.Step {
	all := b.allSteps
	return all[slices.IndexFunc(all, func(s schema.Step) bool { return s.ID.Value == step.ID })]
}

// onlyReads reports whether a step is read-only and may run on any host.
func (b *builder) onlyReads(p *PlannedPlay, step *PlannedStep) bool {
	if _, keeps := step.spec.New(Workspace{}).(RunLocker); keeps || step.Once {
		return false
	}
	if len(p.Batches) == 0 && len(p.excluded) > 0 { // --limit excludes all hosts of the play
		step = step.unbound()
		b.bind(step, b.source(step), p.vars[p.excluded[0]])
	}
	return !slices.ContainsFunc(step.bounds(), func(bound *boundStep) bool { return bound.effect != Reads })
}

// expressions returns the expressions of a step for one host.
func (s *boundStep) expressions() []*language.Expression {
	all := slices.Concat([]*language.Expression{s.when, s.until}, slices.Collect(maps.Values(s.exprs)))
	return slices.DeleteFunc(all, func(e *language.Expression) bool { return e == nil })
}

// excludedHosts returns the hosts that are queried although --limit excludes them.
func (p *Plan) excludedHosts() []string {
	all := map[string]bool{}
	for _, play := range p.Plays {
		for _, h := range play.excluded {
			all[h] = true
		}
	}
	return slices.Sorted(maps.Keys(all))
}
