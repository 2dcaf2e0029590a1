package engine

import (
	"context"
	"slices"
	"sync"
)

// A run that is refused leaves every lock as it has found it. A lock that looks abandoned may belong to a run that only
// waits for its network, and that run cannot go on without it.

// takenOverLock is a lock that remembers the abandoned one that it has replaced. The package host describes these methods.
type takenOverLock interface {
	GiveBack(ctx context.Context) error
	CheckSameHost() error
}

// takeoversLast moves the hosts whose abandoned locks the run would take over to the end. So it meets any lock that
// refuses it before it ends the commands of another run.
func (x *execution) takeoversLast(ctx context.Context, hosts []*hostState) []*hostState {
	found := make([]*Lock, len(hosts))
	var reading sync.WaitGroup
	for i, h := range hosts {
		reading.Go(func() { found[i], _ = h.conn.ReadLock(ctx) }) // Lock will meet the same error, and return it.
	}
	reading.Wait()
	var first, last []*hostState
	for i, h := range hosts {
		if x.wouldTakeOver(found[i]) {
			last = append(last, h)
		} else {
			first = append(first, h)
		}
	}
	return append(first, last...)
}

func (x *execution) wouldTakeOver(found *Lock) bool {
	if found == nil || found.Living {
		return false
	}
	_, err := x.Lock.takesOver(*found)
	return err == nil
}

// wasRefused reports whether the run was stopped before its first change. A run that takes over unfinished work only
// counts if a lock has stopped it. After any other end, its advice assumes that the old locks are gone.
func (x *execution) wasRefused(hosts []*hostState) bool {
	if x.hasBegunChange.Load() {
		return false
	}
	if x.isLockedOut || slices.ContainsFunc(hosts, func(h *hostState) bool { return IsLocked(h.err) }) {
		return true
	}
	takesOverWork := x.continuesRun() || x.isRepair || x.Lock.Break
	return !takesOverWork && slices.ContainsFunc(hosts, func(h *hostState) bool { return h.err != nil || h.isHeldBack })
}

// continuesRun reports whether the run resumes another or rolls it back.
func (x *execution) continuesRun() bool { return x.plan.Run.Operation != "" || x.undoes != "" }

// checkSameHost returns an error if a resume or a rollback finds that the addresses of its hosts have moved. left is the
// lock that it has taken over, if any. That of an unrelated run proves nothing, because its inventory may have other names.
func (x *execution) checkSameHost(held Held, left Lock) error {
	isOwnLock := x.continuesRun() && left.Run != "" && x.Lock.isRelated(left.Run)
	if lock, ok := held.(takenOverLock); ok && isOwnLock && !x.Lock.Break {
		return lock.CheckSameHost()
	}
	return nil
}
