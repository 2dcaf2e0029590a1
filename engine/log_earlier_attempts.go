package engine

import (
	"maps"
	"slices"

	"certbook/schema/display"
)

// Past is what the attempts of an operation have done: a run, and the runs that resumed it. Add
// builds it from the events in their logs, starting with the oldest run. It only has facts;
// [Plan.Remaining] and [Plan.Undoing] say what follows from them.
type Past struct {
	Done  map[string][]string // by play: hosts that it changed and finished; on other hosts it can run again
	Ended map[string][]string // by play: hosts on which every step has finished, but something in finally failed

	// The user sets these to say what no log can tell. Steps are named HOST/STEP.
	Again   []string // These steps run again.
	Settled []string // These steps count as done; in a rollback, as undone.

	log *loggedOperation // nil before the first event
}

// Add processes the next event of a log.
func (p *Past) Add(e Event) {
	if p.log == nil {
		p.log = newLoggedOperation()
		p.Done, p.Ended = p.log.playDone, p.log.finallyFailed
	}
	display.Learn(e.Phrases)
	p.log.add(e, Spec{})
}

// AddRollback processes the next event in the log of a run that rolls the operation back.
func (p *Past) AddRollback(e Event) {
	display.Learn(e.Phrases)
	p.state().addRollbackEvent(e)
}

// Restored records that a rollback has begun to restore the files of a host, or has completed
// that: those that an attempt and all later ones have replaced.
func (p *Past) Restored(host, since string, complete bool) {
	p.state().restoreFiles(host, since, complete)
}

// state returns what the events add up to. Before the first one, that is an empty state.
func (p *Past) state() *loggedOperation {
	if p.log == nil {
		return newLoggedOperation()
	}
	return p.log
}

// Unfinished returns the hosts on which a play has changed something and has not finished.
func (p *Past) Unfinished() []string {
	unfinished := map[string]bool{}
	for host, h := range p.state().hosts {
		for name, play := range h.plays {
			if play.beganChange() && !slices.Contains(p.Done[name], host) {
				unfinished[host] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(unfinished))
}

// Applied is a step that may have changed something, and was not reverted.
type Applied struct {
	Host, Step string
	Action, On string
	Attempts   []Attempt // oldest first
}

// String returns HOST/STEP (ACTION), or HOST/STEP (ACTION on MACHINE).
func (a Applied) String() string {
	return a.Host + "/" + a.Step + " (" + a.Action + onMachine(a.On) + ")"
}

// Applied returns these steps, sorted by host, and there in the order in which they ran.
func (p *Past) Applied() []Applied {
	return p.steps(func(_ *loggedHost, s *loggedStep) bool { return len(s.applied) > 0 })
}

// appliedOrUnclosed is like Applied, but also returns the harmless steps of plays that were cut off. These
// need no undo, but finally may have had to clean up after them. It leaves out the harmless steps at places,
// because [Past.MissedCleanup] names what has to follow those.
func (p *Past) appliedOrUnclosed() []Applied {
	return p.steps(func(h *loggedHost, s *loggedStep) bool {
		play := h.plays[s.play]
		unclosed := play != nil && s.IntentAt > play.closedAt
		mayNeedUndo := len(s.applied) > 0 || unclosed && !s.reverted
		return mayNeedUndo && !s.harmless
	})
}

// steps returns the wanted steps, sorted by host, and there by their last change.
func (p *Past) steps(wanted func(*loggedHost, *loggedStep) bool) []Applied {
	var list []Applied
	hosts := p.state().hosts
	for _, name := range slices.Sorted(maps.Keys(hosts)) {
		h := hosts[name]
		byLastChange := func(a, b string) int { return h.steps[a].IntentAt - h.steps[b].IntentAt }
		for _, id := range slices.SortedFunc(maps.Keys(h.steps), byLastChange) {
			if s := h.steps[id]; wanted(h, s) {
				list = append(list, Applied{Host: name, Step: id, Action: s.action, On: s.on, Attempts: slices.Clone(s.applied)})
			}
		}
	}
	return list
}

// MissedCleanup returns, by host, the steps at always_after_host that have failed or were never reached after
// the operation had begun to work on that host. A step that has failed with on_error: warn is not among them.
func (p *Past) MissedCleanup() map[string][]string {
	missed := map[string][]string{}
	for name, h := range p.state().hosts {
		for _, playName := range slices.Sorted(maps.Keys(h.plays)) {
			play := h.plays[playName]
			for _, id := range play.cleanup {
				step := h.steps[id]
				hasRun := step != nil && step.status != "" && step.ResultAt > play.cleanupDueAt
				if !hasRun {
					missed[name] = append(missed[name], id)
				}
			}
		}
	}
	return missed
}
