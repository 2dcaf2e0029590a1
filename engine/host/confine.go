package host

import (
	"context"
	"errors"
	"os"
	"sync"

	"certbook/engine"
	"certbook/schema/display"
)

// confineProgram is the program with which a master of the sandbox runs a command inside its root directory.
// Without arguments, the program only tries whether that is possible.
const confineProgram = "/.sandbox/confine"

// confinement is what a Host has found out about its confineProgram.
type confinement struct {
	mu      sync.Mutex
	known   bool
	problem string
}

// Unconfined returns why a command with [engine.Command].Confined sees other files than the Host's other
// methods do, or "" if it sees the same ones. That can only happen with a root directory.
func (h *Host) Unconfined(ctx context.Context) string {
	if h.root == "" {
		return ""
	}
	c := &h.confinement
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.known {
		c.problem = h.tryConfinement(ctx)
		c.known = ctx.Err() == nil
	}
	return c.problem
}

func (h *Host) tryConfinement(ctx context.Context) (problem string) {
	if _, err := os.Stat(h.Path(confineProgram)); err != nil {
		return display.Message("only the masters of the sandbox confine commands")
	}
	_, err := h.Query(ctx, engine.Command{Argv: []string{h.Path(confineProgram)}})
	if exit, ok := errors.AsType[*engine.ExitError](err); ok && exit.Stderr != "" {
		return exit.Stderr
	}
	if err != nil {
		return err.Error()
	}
	return ""
}

// argvOf returns the program and the arguments that run a command.
func (h *Host) argvOf(ctx context.Context, c engine.Command) ([]string, error) {
	if !c.Confined || h.root == "" {
		return c.Argv, nil
	}
	if h.Unconfined(ctx) != "" {
		return c.Argv, ctx.Err() // An attempt that was cut off is no reason to run the command unconfined.
	}
	return append([]string{h.Path(confineProgram)}, c.Argv...), nil
}
