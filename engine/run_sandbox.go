package engine

import (
	"context"

	"certbook/schema/display"
)

// Where the kernel forbids mounts, the sandbox cannot confine a command, which would then act on the real machine.
// It still runs if it is emulated, or only reads. A harmless one is skipped, and any other is refused.

// confiner is implemented by a Machine that may be simulated in a directory of the controller, as in the sandbox.
type confiner interface {
	// Escape returns why a program would act on this machine, or "" if it acts on the host. Unless refusal is nil, the
	// program only runs as a query.
	Escape(ctx context.Context, program string) (reason string, refusal error)
}

// escape is [confiner.Escape] for the command in an argument of the step. A program whose name only the run knows
// does not count as emulated.
func (s *stepRun) escape(ctx context.Context, argument string) (reason string, refusal error) {
	machine, mayBeSimulated := s.machine().conn.(confiner)
	if !mayBeSimulated || s.step.own != nil {
		return "", nil
	}
	original := s.source()
	command, isCommand := original.bound().commands[argument]
	if !isCommand || original.step.args[argument].Node == nil {
		return "", nil
	}
	program := argument
	if len(command.Argv) > 0 {
		program = command.Argv[0]
	}
	return machine.Escape(ctx, program)
}

// commandArgument returns the name of the argument whose command the step runs.
func (s *stepRun) commandArgument() string {
	if s.step.original.isUndo() {
		return "undo"
	}
	return "argv"
}

// commandOnlyReads reports whether the step has read_only, or waits for a command, which must change nothing either.
func (s *stepRun) commandOnlyReads() bool {
	original := s.source()
	return original.bound().effect == Reads || original.step.spec.Effect == Waits
}

// refusalOfEscape returns an error if the command of the step must not run.
func (s *stepRun) refusalOfEscape(ctx context.Context) error {
	_, refusal := s.escape(ctx, s.commandArgument())
	if refusal == nil || s.commandOnlyReads() {
		return nil
	}
	return escapeError{refusal}
}

// escapeError is the refusal of a command that cannot be confined.
type escapeError struct{ error }

func (e escapeError) Unwrap() error { return e.error }

// Permanent says that no retry helps.
func (escapeError) Permanent() bool { return true }

// whySkipsCommand returns the warning for a harmless step whose command must not run. It is "" for any other step.
func (s *stepRun) whySkipsCommand(ctx context.Context) string {
	reason, refusal := s.escape(ctx, s.commandArgument())
	if refusal == nil || s.commandOnlyReads() || s.source().bound().effect == Changes {
		return ""
	}
	return display.Message("step %s is skipped, because the sandbox cannot confine its command: %s", s.step.ID, reason)
}

func (s *stepRun) skipCommand(ctx context.Context) {
	warning := s.whySkipsCommand(ctx)
	s.end(StatusSkipped, Event{Kind: StepSkipped, Message: "the sandbox cannot confine its command"}, Result{Warnings: []string{warning}})
}

// escapeWarnings says what becomes of the commands of a step that has ended with a status, if they cannot be confined.
func (s *stepRun) escapeWarnings(status Status) (warnings []string) {
	if status == StatusSkipped {
		return nil
	}
	ctx := context.Background() // The answer is needed even after an interrupt.
	reason, refusal := s.escape(ctx, s.commandArgument())
	isInSandbox := refusal != nil // A run in a plain root directory has its own warning.
	switch {
	case reason == "":
	case isInSandbox && s.commandOnlyReads(), !isInSandbox && status.isOpen():
		warnings = append(warnings, display.Message("the command of step %s acts on this machine, not on the simulated host: %s", s.step.ID, reason))
	case status != StatusPending:
	case s.whySkipsCommand(ctx) != "":
		warnings = append(warnings, s.whySkipsCommand(ctx))
	default:
		warnings = append(warnings, display.Message("step %s fails if it has to run: %v", s.step.ID, refusal))
	}
	if _, refusal := s.escape(ctx, "undo"); refusal != nil && reason == "" && status.isOpen() {
		warnings = append(warnings, display.Message("step %s cannot be undone: %v", s.step.ID, refusal))
	}
	return warnings
}
