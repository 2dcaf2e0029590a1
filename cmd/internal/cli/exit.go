package cli

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"

	"certbook/engine"
	"certbook/engine/history"
	"certbook/engine/report"
	"certbook/playbooks/launch"
	"certbook/schema"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// exitHelp is printed with the program's help, and exitHint with that of its commands.
const (
	exitHelp = `
Exit codes:
  0  success
  1  failed; the hosts are unchanged or were restored: refused, locked by
     another run, unreachable, or rolled back and verified
  2  wrong usage or an invalid YAML file; no host was contacted
  3  needs attention:
       check                     a certificate is due, missing, unreadable or
                                 stale
       plan --detailed-exitcode  something would change or needs attention
       run                       succeeded, but found another problem on a host;
                                 the report says how to fix it
       run                       an external CA has to sign certificates first
       run                       a gate waits for a person, such as an approver
       run                       was postponed; with --unattended, that is 0
       run                       succeeded, but the report could not be printed
       run --copy-checkpoint     succeeded, but a host has no copy of the
                                 checkpoint
       fmt --check               a file is not formatted
  4  urgent: a certificate has expired, is not valid yet, or is refused
       run --unattended          a due certificate has less than ten days left
                                 or expires before the window opens, or the
                                 result could not be reported
  5  failed, and changes remain: the report says what was left on which host
  129, 130, 131, 143  interrupted by SIGHUP, SIGINT, SIGQUIT, SIGTERM
`
	exitHint = `
Exit codes are listed by 'certbook help'.
`
)

// usageError is an error in the command line or in a document: exit code 2.
type usageError struct{ error }

func (e usageError) Unwrap() error { return e.error }

// exitError sets the exit code. Its text is printed, unless it is empty.
type exitError struct {
	code int
	text string
}

func (e *exitError) Error() string { return e.text }

// exitCode prints an error and returns the exit code for it.
func exitCode(std streams, err error) int {
	if err == nil {
		return 0
	}
	if errors.Is(err, launch.ErrInterrupted) {
		err = &exitError{code: 130, text: display.Message("interrupted, nothing was changed")}
	}
	var exit *exitError
	var usage usageError
	var unknown *history.NotFoundError
	code := 1
	switch {
	case errors.As(err, &exit):
		code = exit.code
	case errors.As(err, &usage), errors.As(err, &unknown), errors.Is(err, launch.ErrInvalid):
		code = 2
	}
	style := std.style(std.err, false)
	problems, steps := advice.SplitNext(err)
	text, prefix := translateLines(problems, style), "certbook: "
	if _, ok := errors.AsType[*schema.Diagnostic](err); ok {
		prefix = "" // each line starts with file:line:column, which editors can jump to
	}
	if text != "" {
		fmt.Fprintln(std.err, wrapProse(display.Text(prefix+text), style.Width))
	}
	for _, step := range steps {
		fmt.Fprintln(std.err, nextLine(step.String(), style))
	}
	return code
}

// translateLines translates those lines of an error that are a [display.Message].
func translateLines(text string, style report.Style) string {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		lines[i] = style.Text(line)
	}
	return strings.Join(lines, "\n")
}

// wrapProse wraps the lines of a message. The line of a document above a caret is shortened instead.
func wrapProse(text string, width int) string {
	lines := strings.Split(text, "\n")
	for i := 0; i < len(lines); i++ {
		line := lines[i]
		if i+1 < len(lines) {
			if fitted, ok := fitSourceLine(line, lines[i+1], width); ok {
				copy(lines[i:], fitted)
				i++ // The line with the caret is done, too.
				continue
			}
		}
		indent := len(line) - len(strings.TrimLeft(line, " "))
		switch {
		case indent >= 4: // People copy an example, and a line break would change its YAML.
		case display.Width(line) > width:
			lines[i] = line[:indent] + display.Wrap(line[indent:], width, indent)
		default: // The line keeps its spaces, but may have several remedies.
			lines[i] = line[:indent] + display.Wrap(line[indent:], 0, indent)
		}
	}
	return strings.Join(lines, "\n")
}

// nextLine returns a step as it is printed. Its prose is wrapped. People copy its command, so that stays whole, and
// gets a line of its own at the end of a long step.
func nextLine(step string, style report.Style) string {
	label, text := style.Say("next:")+" ", display.Line(style.Text(step))
	return label + display.Fix(text, style.Width, display.Width(label))
}

// isCobraUsage reports whether err is one of cobra's own errors about arguments.
func isCobraUsage(err error) bool {
	for _, start := range []string{"unknown command", "accepts ", "requires ", "invalid argument"} {
		if strings.HasPrefix(err.Error(), start) {
			return true
		}
	}
	return false
}

// signalCode returns the exit code of a program that was ended by a signal.
func signalCode(sig os.Signal) int {
	if s, ok := sig.(syscall.Signal); ok {
		return 128 + int(s)
	}
	return 130
}

// outcome returns the exit code and message for a result, as an *exitError, or nil for
// success.
func (l job) outcome(r result) error {
	switch {
	case r.Outcome == launch.Interrupted && r.Report.Run.Plan:
		return &exitError{code: signalCode(r.signal), text: display.Message("interrupted; nothing was changed")}
	case r.Outcome == launch.Interrupted:
		return withNext(&exitError{code: signalCode(r.signal), text: display.Message("interrupted")}, r.Next...)
	case r.Outcome.OK() && r.Report.HasMissedCleanup() && !r.Report.Run.Plan: // A node may still be drained.
		return &exitError{code: 5}
	case r.Outcome.OK() && r.Attention && !r.Report.Run.Plan:
		return &exitError{code: r.attentionCode(), text: r.LastDays}
	case r.Outcome == launch.Postponed && !l.forTimer && !r.Report.Run.Plan: // No later run comes by itself.
		return &exitError{code: 3}
	case r.Outcome.OK():
		return nil
	}
	exit := &exitError{code: cmp.Or(map[launch.Outcome]int{launch.Waiting: r.attentionCode(), launch.Manual: 5}[r.Outcome], 1)}
	if r.Report.IsDeclined() && r.Report.Outcome != engine.OutcomePartial { // This is like a no to the plan.
		exit.code = 1
	}
	var steps []advice.Advice
	if r.Report.Err != nil && errors.Is(r.Err, r.Report.Err) { // Hosts often fail, or wait, for the same reason.
		exit.text = l.shownError(r, report.Failures(r.Report))
	} else if r.Err != nil {
		exit.text, steps = advice.SplitNext(r.Err)
	}
	if r.Outcome == launch.Waiting && r.LastDays != "" {
		exit.text = strings.TrimSpace(exit.text + "\n" + r.LastDays)
	}
	return withNext(advice.WithNext(exit, steps...), r.Next...)
}

// attentionCode returns the exit code of a run that has not failed, but needs a person. Schedulers count 3 as success.
func (r result) attentionCode() int {
	if r.Urgent {
		return 4
	}
	return 3
}

// withNext adds steps to an error that are already put into words, with commands that can be pasted.
func withNext(err error, steps ...string) error {
	for _, step := range steps {
		err = advice.WithNext(err, advice.Manual(step))
	}
	return err
}
