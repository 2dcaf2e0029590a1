package contract

import "context"

// At the end of a run, the engine repeats the Check of these actions if a step of the user may have fixed what they
// have reported. The new findings and warnings replace the old ones, unless Check fails. See also [Rechecker].

// IsRechecked reports whether an action is one of those.
func IsRechecked(action string) bool {
	return action == ExpiryAction || action == "preflight" || action == "verify-certs"
}

type recheckKey struct{}

// ForRecheck returns the context of such a Check.
func ForRecheck(ctx context.Context) context.Context {
	return context.WithValue(ctx, recheckKey{}, true)
}

// IsRecheck reports whether a Check is such a repetition. It must not use what earlier steps have read, and must fail
// if it cannot see what it may have reported before, unless [Rechecker] tells that.
func IsRecheck(ctx context.Context) bool { return ctx.Value(recheckKey{}) != nil }
