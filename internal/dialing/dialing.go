// Package dialing has what the package engine/host and Certbook's own dialer share, beyond the released options.
package dialing

import (
	"context"
	"regexp"
	"strings"
	"sync"
)

// Controller is what a connection has to know about the machine that runs Certbook.
type Controller interface {
	// IsRunning reports whether the process of a run is alive on this controller. The ID comes from a host.
	IsRunning(run string) bool

	// BeginLogin is called before each attempt to reconnect to a host. The function that it returns gets the outcome.
	BeginLogin(host string) (end func(isAccepted, isRejected bool))

	// Cancelled returns a channel that is closed when the user wants the run to end at once. It may be nil.
	Cancelled() <-chan struct{}
}

type controllerKey struct{}

// From returns the context with which a controller opens a connection.
func From(ctx context.Context, controller Controller) context.Context {
	return context.WithValue(ctx, controllerKey{}, controller)
}

// ControllerOf returns the controller that opens a connection. For any other program, that knows nothing.
func ControllerOf(ctx context.Context) Controller {
	if controller, ok := ctx.Value(controllerKey{}).(Controller); ok {
		return controller
	}
	return unknownController{}
}

type unknownController struct{}

func (unknownController) IsRunning(string) bool             { return false }
func (unknownController) Cancelled() <-chan struct{}        { return nil }
func (unknownController) BeginLogin(string) func(_, _ bool) { return func(_, _ bool) {} }

var passwordPrompt = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(?i:password(?: for [^ :]+)?|[^ :]+'s password): *$`)
})

// AsksForPassword reports whether an SSH server asks for the login password, and not for a one-time code or a new password.
func AsksForPassword(prompt string, echo bool) bool {
	return !echo && passwordPrompt().MatchString(strings.TrimSpace(prompt))
}
