package engine

import "context"

// Several steps of a run need to know the same thing about the same files, such as which certificates are damaged. The
// first one finds it out, and the others read its result, so that they cannot disagree.
//
// Recall does that for the answers of a host, and only in a plan, where nothing changes. Remember also works in a real
// run, because each step still reads the files itself, and only shares what follows from them.

type rememberedKey struct{}

// Remember returns the result of find, or what it has returned for the same evidence since the last Apply, revert or
// retry on any host. evidence must identify the host and the content of all files that find looks at, because somebody
// else may change those at any time. An error is not remembered. The result is shared and must not be changed.
// Outside a Check, Remember is the same as [Recall].
func Remember[T any](ctx context.Context, evidence string, find func() (T, error)) (T, error) {
	if remembered, isInCheck := ctx.Value(rememberedKey{}).(*memory); isInCheck {
		return recall(remembered, evidence, find)
	}
	return Recall(ctx, evidence, find)
}

// check calls the Check of an action, with what the earlier steps of its host have remembered.
func (s *stepRun) check(ctx context.Context, action Action, p Probe) (Result, error) {
	s.mu.Lock()
	if s.remembered[s.h.name] == nil {
		s.remembered[s.h.name] = &memory{}
	}
	ctx = context.WithValue(ctx, rememberedKey{}, s.remembered[s.h.name])
	s.mu.Unlock()
	return s.postponeInstead(action.Check(s.collectWarnings(ctx), s.readOnly(p)))
}

// apply calls the Apply of an action. Even one that fails may have changed something.
func (s *stepRun) apply(ctx context.Context, action Applier, h Host) error {
	defer s.forgetAllHosts()
	return action.Apply(s.collectWarnings(ctx), h)
}

// forgetAllHosts drops what steps have remembered. A change on one host may matter to all, as when it starts the API
// server that they ask.
func (x *execution) forgetAllHosts() {
	x.mu.Lock()
	defer x.mu.Unlock()
	clear(x.remembered)
}

// forgetHost releases what is known about a host on which the run has nothing left to do.
func (x *execution) forgetHost(h *hostState) {
	x.mu.Lock()
	defer x.mu.Unlock()
	h.memory = nil
	delete(x.remembered, h.name)
}
