// Package advice says what to do after a run that failed or was interrupted.
package advice

import (
	"errors"
	"path/filepath"
	"strings"
	"time"

	"certbook/actions/status"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/internal/command"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// Run is a run that has ended.
type Run struct {
	*engine.Report
	Origin engine.Origin
	Dir    string // --run-dir
	Flag   string // the flag by which other commands find the run, "" if they need none

	// Scope is what other commands need to find the run and to reach its hosts. If it is nil, they only get Flag.
	Scope *advice.Scope

	Workers []string // hosts that are only workers, and so no members of etcd
}

// Step is one thing to do.
type Step struct {
	Text    string
	Command string // the exact command, or ""
}

func (s Step) String() string {
	if s.Command == "" {
		return s.Text
	}
	return display.Message("%s: %s", s.Text, s.Command)
}

// Text writes steps as lines that begin with "next: ", in a language. On a terminal, of which width
// is the number of columns, a command has a line of its own, so that it can be copied.
func Text(steps []Step, l display.Language, width int) string {
	prefix := l.Say("next:") + " "
	indent := display.Width(prefix)
	var lines []string
	for _, s := range steps {
		s.Text = l.Text(s.Text)
		if width == 0 || s.Command == "" {
			lines = append(lines, prefix+display.Wrap(s.String(), width, indent))
			continue
		}
		lines = append(lines, prefix+s.Text+":", strings.Repeat(" ", indent)+s.Command)
	}
	return strings.Join(lines, "\n")
}

// Next returns what to do after a run that failed. logged is why the audit log could not be
// written, or nil.
//
// Deprecated: The field Next of a result of package launch also knows the state of the cluster.
func (r Run) Next(logged error) (list []Step) {
	if logged != nil {
		list = append(list, Step{Text: WritableDir(r.Dir)})
	}
	if r.Outcome == engine.OutcomeOK || r.Outcome == engine.OutcomeInterrupted {
		return list
	}
	return append(list, r.recommended()...)
}

// Interrupted says that a run was interrupted and what to do next.
//
// Deprecated: Use the field Next of a result of package launch.
func (r Run) Interrupted(l display.Language) string {
	if r.Run.Plan {
		return l.Say("interrupted; nothing was changed")
	}
	return strings.TrimSpace(l.Say("interrupted") + "\n" + Text(r.recommended(), l, 0))
}

func (r Run) recommended() (list []Step) {
	if r.Origin.Invocation == nil {
		return nil
	}
	runs, _ := history.Dir(r.Dir).Runs() // The advice does without the logs that cannot be read.
	found := status.Of(r.Report, r.Origin.Invocation, time.Now())
	for _, step := range found.Recommend(r.Report, r.Origin, runs, r.scope()) {
		list = append(list, Step{step.Text, step.Command()})
	}
	return list
}

// Without returns the flag that leaves out hosts, quoted for a shell.
func Without(hosts []string) string {
	return string(advice.Join("--limit", advice.Without(hosts...)))
}

// WritableDir says what to do if the run directory cannot be written to.
func WritableDir(runDir string) string {
	return display.Message("check that %s is writable and has free space, or use another --run-dir", runDir)
}

func (r Run) scope() advice.Scope {
	if r.Scope != nil {
		return *r.Scope
	}
	return advice.Scope{Access: advice.Words(r.Flag).List()}
}

// Untrusted adds to an error what to do about a log that another user could have written.
func Untrusted(err error) error {
	var untrusted *history.UntrustedError
	if !errors.As(err, &untrusted) {
		return err
	}
	runDir, run := filepath.Split(filepath.Dir(untrusted.Log))
	return advice.WithNext(err,
		advice.Manual("read the log: "+command.New("audit", "show", untrusted.Log).String()),
		advice.Manual("if it is correct, copy the runs to a directory that only you can write to: "+command.Quote("cp", "-rT", filepath.Clean(runDir))+" ~/certbook-runs"),
		advice.Manual("try again with run "+run+" and --run-dir ~/certbook-runs"))
}
