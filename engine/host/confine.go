package host

import (
	"context"
	"errors"
	"os"
	"strings"
	"sync"

	"certbook/engine"
	"certbook/engine/system"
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

// Escape returns why a program of a playbook would act on this machine, and not on the host, or "" if it would not.
// refusal is the error of [Host.Exec] for that program. It is nil outside of the sandbox, because a plain root
// directory is only meant to redirect files.
func (h *Host) Escape(ctx context.Context, program string) (reason string, refusal error) {
	reason = h.Unconfined(ctx)
	if reason == "" || h.emulates(program) {
		return "", nil
	}
	if _, err := os.Stat(h.Path(confineProgram)); err != nil {
		return reason, nil
	}
	fix := display.Remedies(
		display.Message("allow mounts in user namespaces, on Ubuntu with '%s'", "sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0"),
		display.Message("or disable the step (off) for this rehearsal"))
	return reason, display.WithFix(display.Errorf("%s would change this machine, because the sandbox cannot confine it: %s", program, reason), fix)
}

// emulates reports whether a name stands for one of the sandbox's own programs, which stay inside their master. A path
// would lead to the real program, and a step may have put another one in front.
func (h *Host) emulates(program string) bool {
	t, isLocal := h.transport.(*local)
	if !isLocal || strings.Contains(program, "/") {
		return false
	}
	file, err := t.lookPath(program, nil, "")
	if err != nil || !strings.HasPrefix(file, h.root+"/") {
		return false
	}
	text, _ := os.ReadFile(file) // A file that cannot be read is not the sandbox's.
	return strings.HasPrefix(string(text), system.EmulatedHead)
}

// argvOf returns the program and the arguments that run a command.
func (h *Host) argvOf(ctx context.Context, c engine.Command, how effect) ([]string, error) {
	if !c.Confined || h.root == "" {
		return c.Argv, nil
	}
	if h.Unconfined(ctx) == "" {
		return append([]string{h.Path(confineProgram)}, c.Argv...), nil
	}
	if err := ctx.Err(); err != nil { // An attempt that was cut off is no reason to run the command unconfined.
		return nil, err
	}
	if _, refusal := h.Escape(ctx, c.Argv[0]); refusal != nil && how == changes {
		return nil, refusal
	}
	return c.Argv, nil
}
