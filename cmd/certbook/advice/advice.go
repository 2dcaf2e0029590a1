// Package advice says what to do after a run that failed or was interrupted: in which state
// each host is, and the commands that resume or undo the run.
package advice

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"certbook/actions"
	"certbook/actions/status"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/schema"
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
func (r Run) Next(logged error) []Step {
	var list []Step
	if logged != nil {
		list = append(list, Step{Text: WritableDir(r.Dir)})
	}
	if hint := r.unreachable(); hint != "" {
		list = append(list, Step{Text: hint})
	}
	backsOut := r.Origin.Invocation != nil && slices.Contains(r.Origin.Invocation.Set, "stage=back") // A rotation has no health_gate.
	gateRefused := slices.ContainsFunc(r.Order, func(host string) bool {
		return actions.RoleOf(failedStep(r.Steps[host]).Action) == engine.RoleGuardsHealth
	})
	if r.Origin.Undoes != "" && gateRefused && !backsOut {
		list = append(list, Step{Text: display.Message("if the run that you are rolling back has broken the cluster, add %s", "--set health_gate=false")})
	}
	if errors.As(r.Err, new(*engine.ObsoleteError)) {
		return list // The message says what to run. Neither resuming nor undoing this run would work.
	}
	switch r.Outcome {
	case engine.OutcomeUnchanged, engine.OutcomeReverted:
		if r.AttentionOnly || engine.IsLocked(r.Err) || errors.As(r.Err, new(*engine.AbandonedError)) {
			return list // the message says what to do
		}
		if way := r.wayOut(); way.Text != "" {
			return append(list, Step{Text: way.Text, Command: r.again()})
		}
		if first := cmp.Or(r.Origin.Resumes, r.Origin.Undoes); first != "" && (r.Origin.Undoes != "" || r.Outcome == engine.OutcomeUnchanged) {
			return append(list, Step{Text: display.Message("the changes of run %s are still in place: fix the problem and try again", first), Command: r.again()})
		}
		return append(list, Step{Text: display.Message("no changes were left on the hosts: fix the problem and try again"), Command: r.again()})
	case engine.OutcomePartial:
		return append(append(list, r.failedHosts()...), r.commands()...)
	}
	return nil
}

// wayOut returns what the error of a new run says about another try. It is zero if the error says nothing.
func (r Run) wayOut() advice.Advice {
	var known interface{ WayOut() advice.Advice }
	isNewRun := r.Origin.Resumes == "" && r.Origin.Undoes == ""
	if !isNewRun || !errors.As(r.Err, &known) {
		return advice.Advice{}
	}
	return known.WayOut()
}

// again returns the command that tries the same once more, or "" if the run was not started by one.
func (r Run) again() string {
	in, scope := r.Origin.Invocation, r.scope()
	switch {
	case in == nil:
		return ""
	case r.Origin.Undoes != "":
		return r.stopped().Finish(scope).Command()
	case r.Origin.Resumes != "" && r.Outcome == engine.OutcomeUnchanged:
		return scope.Complete(advice.Resume(r.Origin.Resumes)).Command()
	}
	run := advice.Run(in.Playbook, r.wayOut().Set.List()...)
	inherited := scope.SettingsFor(run).Set
	oneOff := run.Set.List() // Another try also needs the variables that other advice does not inherit, such as force.
	for _, assignment := range in.Set {
		name, _, _ := strings.Cut(assignment, "=")
		if !slices.Contains(inherited, assignment) && run.Variable(name) == "" {
			scrubbed, _ := schema.Scrub("", assignment)
			oneOff = append(oneOff, scrubbed)
		}
	}
	run.Set, run.Limit = advice.Join(oneOff...), in.Limit
	scope.Without = ""
	return scope.Complete(run).Command()
}

// unreachable says what to do about hosts that cannot be reached while others can, and
// what it means for etcd to continue without them.
func (r Run) unreachable() string {
	var names []string
	for _, name := range r.Order {
		if r.Hosts[name].Unreachable {
			names = append(names, name)
		}
	}
	all := len(r.Order)
	if len(names) == 0 || len(names) == all {
		return ""
	}
	text := advice.Reach(names...).String()
	worker := func(name string) bool { return slices.Contains(r.Workers, name) }
	all, names = len(slices.DeleteFunc(slices.Clone(r.Order), worker)), slices.DeleteFunc(names, worker)
	if in := r.Origin.Invocation; in == nil || len(names) == 0 || !slices.Contains([]string{"renew", "recover"}, in.Playbook) {
		return text
	}
	if quorum := all/2 + 1; all-len(names) < quorum {
		return text + "; " + display.Message("but etcd needs %d of these %d masters for a quorum: with fewer, new certificates cannot restore the cluster; restore a snapshot ('etcdutl snapshot restore') or start one member with --force-new-cluster, neither of which Certbook does", quorum, all)
	}
	return text + "; " + display.Message("it counts towards etcd's quorum until you remove it ('etcdctl member remove')")
}

// Without returns the flag that leaves out hosts, quoted for a shell.
func Without(hosts []string) string {
	return string(advice.Join("--limit", advice.Without(hosts...)))
}

// WritableDir says what to do if the run directory cannot be written to.
func WritableDir(runDir string) string {
	return display.Message("check that %s is writable and has free space, or use another --run-dir", runDir)
}

// failedHosts says for the hosts that failed in which state they are, and where to find the
// original files. Hosts with the same problem share a step.
func (r Run) failedHosts() []Step {
	type state struct {
		partial bool
		finally bool
		parked  bool   // A manifest may still be out of its place.
		id      string // of the step that failed
	}
	hosts := map[state][]string{}
	parked, unlogged := r.parkedManifests()
	var order []state
	for _, name := range r.Order {
		h := r.Hosts[name]
		if h.Err == nil || len(r.doneFlags(name)) > 0 {
			continue
		}
		s := state{partial: h.Outcome == engine.OutcomePartial}
		if s.partial {
			step := failedStep(r.Steps[name])
			s.id = step.ID
			s.finally = step.Finally
			mayHaveParked := unlogged != nil && actions.RoleOf(step.Action) == engine.RoleParksManifest
			s.parked = parked[name] || mayHaveParked
		}
		if hosts[s] == nil {
			order = append(order, s)
		}
		hosts[s] = append(hosts[s], name)
	}
	run, err := history.Dir(r.Dir).Run(r.Run.ID)
	replaced := err != nil || run.HasReplaced() // without a log, it is unknown
	var list []Step
	for _, s := range order {
		names := display.Names(hosts[s], 8)
		one := func(singular, plural string) string {
			if len(hosts[s]) == 1 {
				return singular
			}
			return plural
		}
		if !s.partial && r.Origin.Undoes != "" {
			list = append(list, Step{Text: display.Message("nothing is rolled back on %s: fix the problem", names)})
			continue
		}
		if !s.partial {
			list = append(list, Step{Text: display.Message(one("%s has no changes left: fix the problem", "%s have no changes left: fix the problem"), names)})
			continue
		}
		if s.finally {
			list = append(list, Step{Text: display.Message("%s: step %s, which always runs at the end, has failed: check what it should have cleaned up, and fix the problem", names, s.id)})
			continue
		}
		at := ""
		if s.id != "" {
			at = display.Message(" at step %s", s.id)
		}
		text := display.Message(one("%s was left partly changed%s: check that it is running and fix the problem", "%s were left partly changed%s: check that they are running and fix the problem"), names, at)
		if replaced {
			text += "; " + display.Message(one("the original files are on that host in %s", "the original files are on each host in %s"), "/var/lib/certbook/replaced/"+r.Run.ID)
		}
		if s.parked {
			text += "; " + display.Message(one("a manifest that was moved away is on that host in %s", "a manifest that was moved away is on each host in %s"), "/var/lib/certbook/parked/"+r.Run.ID)
		}
		list = append(list, Step{Text: text})
	}
	return list
}

// parkedManifests returns the hosts on which, by the log, the run has moved a manifest away and not back.
func (r Run) parkedManifests() (map[string]bool, error) {
	parked := map[string]bool{}
	activity, err := history.Dir(r.Dir).Activity(r.Run.ID)
	for _, command := range activity.Commands {
		argv := advice.Words(command.Line).List()
		if len(argv) < 3 || argv[0] != "mv" {
			continue
		}
		from, to := argv[len(argv)-2], argv[len(argv)-1]
		switch {
		case strings.Contains(to, engine.ParkedDir+"/"):
			parked[command.Host] = !command.Failed // If it has moved the file all the same, a move back follows.
		case strings.Contains(from, engine.ParkedDir+"/"):
			parked[command.Host] = command.Failed
		}
	}
	return parked, err
}

func failedStep(steps []*engine.StepReport) engine.StepReport {
	for _, s := range steps {
		if s.Status == engine.StatusFailed && !s.Tolerated {
			return *s
		}
	}
	return engine.StepReport{}
}

// commands returns the commands that resume or undo the run, if its log allows it.
func (r Run) commands() []Step {
	run, err := history.Dir(r.Dir).Run(r.Run.ID)
	if err != nil && r.Origin.Undoes == "" {
		return nil // the log could not be written
	}
	if err != nil {
		run = &history.Run{Origin: r.Origin}
	}
	stopped := status.Stopped{Operation: history.Operation{Attempts: history.Runs{run}}}
	finish := stopped.Finish(r.scope())
	if done := r.doneFlags(r.Order...); len(done) > 0 && finish.Verb == advice.VerbRollback {
		finish.Flags = advice.Join(append(finish.Flags.List(), done...)...)
		return []Step{{display.Message("undo by hand what the rollback cannot undo, then say so"), finish.Command()}}
	}
	if r.Origin.Undoes != "" {
		return []Step{{display.Message("then try again"), finish.Command()}}
	}
	var list []Step
	var mistake interface{ NeedsEdit() }
	isOwnPlaybook := r.Origin.Invocation != nil && strings.ContainsAny(r.Origin.Invocation.Playbook, "/.")
	switch {
	case errors.As(r.Err, &mistake):
		list = append(list, Step{display.Message("correct that step in its file, and start a new run"), r.again()})
	case !finish.HasCommand() || r.NeedsAnswer():
	case isOwnPlaybook && r.Outcome == engine.OutcomePartial:
		list = append(list, Step{display.Message("then resume the run"), finish.Command()},
			Step{display.Message("or, if you have to edit the playbook, start a new run"), r.again()})
	default:
		list = append(list, Step{display.Message("then resume the run"), finish.Command()})
	}
	if undo := stopped.Undo(r.scope()); undo.HasCommand() && run.HasReplaced() {
		list = append(list, Step{undo.Text, undo.Command()})
	}
	return list
}

// doneFlags returns --done for each step that a rollback has left on some hosts, because it has no undo.
func (r Run) doneFlags(hosts ...string) (flags []string) {
	for _, name := range hosts {
		var known interface{ WayOut() advice.Advice }
		if errors.As(r.Hosts[name].Err, &known) {
			flags = append(flags, known.WayOut().Flags.List()...)
		}
	}
	return flags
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
	line := func(argv ...string) string { return engine.Command{Argv: argv}.Line() }
	runDir, run := filepath.Split(filepath.Dir(untrusted.Log))
	return fmt.Errorf("%w\nnext: read the log: %s\n"+
		"next: if it is correct, copy the runs to a directory that only you can write to: %s ~/certbook-runs\n"+
		"next: try again with run %s and --run-dir ~/certbook-runs",
		err, display.Command(line("certbook", "audit", "show", untrusted.Log)), line("cp", "-rT", filepath.Clean(runDir)), run)
}
