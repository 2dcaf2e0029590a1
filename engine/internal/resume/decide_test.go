package resume_test

import (
	"os"
	"strings"
	"testing"

	"certbook/engine/internal/resume"

	"github.com/stretchr/testify/require"
)

// row is a row of the table in docs/reference/resuming.md, with examples of it.
type row struct {
	earlier, resumed string
	examples         []example
}

// example is a play on the host m1. The verdict is that on its step with the ID "it".
type example struct {
	name    string
	steps   []resume.Step
	finally []resume.Step
	want    resume.Verdict
}

// The kinds of steps.
var (
	change      = resume.Definition{Idempotent: true}
	check       = resume.Definition{Idempotent: true, ReadOnly: true}
	window      = resume.Definition{Idempotent: true, ReadOnly: true, MayPostpone: true}
	command     = resume.Definition{IsCommand: true, ActsEachTime: true}
	withCreates = resume.Definition{IsCommand: true, Idempotent: true}
)

// The following functions return what the logs say about a step that began at a time.

func ended(status resume.Status, at int) resume.History {
	return resume.History{Reached: true, Status: status, Times: resume.Times{ResultAt: at + 1, PassedAt: at + 1}}
}

func ranHarmlessly(at int) resume.History {
	h := ended(resume.Changed, at)
	h.IntentAt = at
	return h
}

func changed(at int, targets ...resume.Target) resume.History {
	h := ranHarmlessly(at)
	h.Applied = true
	h.Targets = targets
	return h
}

func failed(at int) resume.History {
	h := changed(at)
	h.Status = resume.Unfinished
	h.Failed = true
	return h
}

func cutOff(at int) resume.History {
	return resume.History{Reached: true, Applied: true, Uncertain: true, Times: resume.Times{IntentAt: at}}
}

func reverted(h resume.History, at int) resume.History {
	h.Applied = false
	h.Reverted = true
	h.UndoneAt = at
	return h
}

func revertFailed(h resume.History, at int) resume.History {
	h.Uncertain = true
	h.UndoneAt = at
	return h
}

func step(id string, d resume.Definition, h resume.History) resume.Step {
	d.Name = id
	return resume.Step{ID: id, Definition: d, History: h}
}

func reading(name string, d resume.Definition) resume.Definition {
	d.Reads = []string{name}
	return d
}

// halfway returns the steps and a later change that was cut off, so that the operation has built on them.
func halfway(steps ...resume.Step) []resume.Step {
	return append(steps, step("later", change, cutOff(50)))
}

func table() []row {
	node := resume.Target{Subject: "node m1"}
	file := resume.Target{Subject: "flag", Path: "/run/flag"}
	harmlessCutOff := cutOff(10)
	harmlessCutOff.Applied = false
	wroteFiles := changed(10)
	wroteFiles.WroteFiles = true
	revertedInput := step("input", change, reverted(changed(5), 30))
	cleanUp := func(targets ...resume.Target) []resume.Step {
		return []resume.Step{step("clean_up", change, changed(60, targets...))}
	}
	// After the play, a step is left that no attempt has reached.
	thenMore := func(steps ...resume.Step) []resume.Step { return append(steps, step("next", change, resume.History{})) }

	return []row{
		{"It was skipped, because its condition was false.", "It stays skipped.", []example{
			{"a change", halfway(step("it", change, ended(resume.Skipped, 10))), nil, resume.Skip},
			{"a check", halfway(step("it", check, ended(resume.Skipped, 10))), nil, resume.Skip},
		}},
		{"A change or a command has finished.", "It does not run again. Later steps see its result from the log.", []example{
			{"a change", thenMore(step("it", change, changed(10))), nil, resume.Skip},
			{"a change with nothing to do", halfway(step("it", change, ended(resume.OK, 10))), nil, resume.Skip},
			{"a command", thenMore(step("it", command, changed(10))), nil, resume.Skip},
			{"a harmless command", thenMore(step("it", command, ranHarmlessly(10))), nil, resume.Skip},
		}},
		{
			"A check has passed.",
			"It runs again, and stops the run if it fails now. " +
				"Later steps still see the result from the earlier attempt, so they make the same decisions as before.",
			[]example{{"a check", halfway(step("it", check, ended(resume.OK, 10))), nil, resume.Recheck}},
		},
		{"A change has failed, was killed or was rolled back.", "It looks at the host, and does what is left.", []example{
			{"failed", thenMore(step("it", change, failed(10))), nil, resume.Rerun},
			{"cut off", thenMore(step("it", change, cutOff(10))), nil, resume.Rerun},
			{"reverted", halfway(step("it", change, reverted(changed(10), 60))), nil, resume.Run},
			{"half reverted", thenMore(step("it", change, revertFailed(changed(10), 60))), nil, resume.Rerun},
		}},
		{"A command has failed, or a rollback has undone it.", "It runs again.", []example{
			{"failed", thenMore(step("it", command, failed(10))), nil, resume.Rerun},
			{"undone", halfway(step("it", command, reverted(changed(10), 60))), nil, resume.Run},
		}},
		{
			"A command has finished, and a rollback could not undo it.",
			"Its effect is still there, so it does not run again. " +
				"But if it reads the result of a step that was rolled back, it runs again with that step's new result.",
			[]example{
				{"it reads nothing", thenMore(revertedInput, step("it", command, changed(10))), nil, resume.Skip},
				{"it reads that step", thenMore(revertedInput, step("it", reading("input", command), changed(10))), nil, resume.Rerun},
			},
		},
		{
			"A command has no `undo`, but a rollback has restored files that it had changed.",
			"[You decide](#what-only-you-can-decide), because it may have other effects too. " +
				"If it is safe to repeat, it runs again.",
			[]example{
				{"restored", thenMore(revertedInput, step("it", command, wroteFiles)), nil, resume.AskUser},
				{"with creates", thenMore(revertedInput, step("it", withCreates, wroteFiles)), nil, resume.Rerun},
				{"not restored", thenMore(step("it", command, wroteFiles)), nil, resume.Skip},
			},
		},
		{
			"A command was killed, or its `undo` has failed.",
			"[You decide](#what-only-you-can-decide), unless the command is [safe to repeat](#commands-that-are-safe-to-repeat).",
			[]example{
				{"cut off", thenMore(step("it", command, cutOff(10))), nil, resume.AskUser},
				{"its undo has failed", thenMore(step("it", command, revertFailed(changed(10), 30))), nil, resume.AskUser},
				{"harmless", thenMore(step("it", command, harmlessCutOff)), nil, resume.Rerun},
				{"with creates", thenMore(step("it", withCreates, cutOff(10))), nil, resume.Rerun},
			},
		},
		{
			"A `harmless` command was killed, or `finally` has run after it.",
			"It runs again, because `finally` may have undone it. For example, a node that was uncordoned is drained again.",
			[]example{
				{"cut off", thenMore(step("it", command, harmlessCutOff)), nil, resume.Rerun},
				{"finally has run", halfway(step("it", command, ranHarmlessly(10))), cleanUp(), resume.Rerun},
			},
		},
		{"A change has finished, but a step in `finally` has overwritten it, for example by writing the same file.", "It is made again.", []example{
			{"the same subject", halfway(step("it", change, changed(10, node))), cleanUp(node), resume.Rerun},
			{"its file", halfway(step("it", change, changed(10, file))), cleanUp(resume.Target{Subject: "rm /run/flag"}), resume.Rerun},
			{"something else", halfway(step("it", change, changed(10, file))), cleanUp(node), resume.Skip},
		}},
		{
			"A [gate](../gates.md), such as a maintenance window, was open, so the run went on to change the host.",
			"The run completes its work on that host, even if the gate has closed since.",
			// The step runs only to warn. The engine ignores its postponement because of PlayDecision.HasChanges.
			[]example{{"a window", halfway(step("it", window, ended(resume.OK, 10))), nil, resume.Run}},
		},
	}
}

func operation(steps, finally []resume.Step) resume.Operation {
	host := resume.HostPlay{Host: "m1", Steps: steps, Finally: finally}
	return resume.Operation{Plays: []resume.Play{{Name: "p", Batches: [][]resume.HostPlay{{host}}}}}
}

var it = resume.StepKey{Host: "m1", Step: "it"}

func TestVerdicts(t *testing.T) {
	for _, row := range table() {
		require.NotEmpty(t, row.examples, row.earlier)
		for _, e := range row.examples {
			decisions := resume.Decide(operation(e.steps, e.finally))
			got := decisions.Steps[it]
			require.Equal(t, e.want, got.Verdict, "%s (%s)", row.earlier, e.name)
			require.Equal(t, e.want == resume.AskUser, len(decisions.Questions) > 0, "%s (%s)", row.earlier, e.name)
			if e.want == resume.Skip || e.want == resume.Recheck {
				require.True(t, got.KeepsResult, "%s (%s)", row.earlier, e.name)
			}
		}
	}
}

// TestManualHasTheSameRows compares the table above with the one that users read.
func TestManualHasTheSameRows(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/resuming.md")
	require.NoError(t, err)
	_, rest, found := strings.Cut(string(page), "| step in the earlier attempt | in the resumed run |\n|---|---|\n")
	require.True(t, found, "docs/reference/resuming.md has no table of the steps")
	documented, _, _ := strings.Cut(rest, "\n\n")

	var tested []string
	for _, row := range table() {
		tested = append(tested, "| "+row.earlier+" | "+row.resumed+" |")
	}
	require.Equal(t, tested, strings.Split(documented, "\n"))
}

// TestStepsAfterTheLastChangeRunAnew checks the rule above the table: history only counts up to the last change.
func TestStepsAfterTheLastChangeRunAnew(t *testing.T) {
	for name, earlier := range map[string][]resume.Step{
		"an unchanged host": nil,
		"after a change":    {step("first", change, changed(5))},
	} {
		steps := append(earlier, step("it", check, ended(resume.Skipped, 10)), step("next", change, resume.History{}))
		require.Equal(t, resume.StepDecision{Verdict: resume.Run}, resume.Decide(operation(steps, nil)).Steps[it], name)
	}
}

// A step that compares the hosts must not see one of them before the operation, and another one after it.
func TestHostThatHasOnlyPrepared(t *testing.T) {
	play := func(name, host string, s resume.Step) resume.Play {
		return resume.Play{Name: name, Batches: [][]resume.HostPlay{{{Host: host, Steps: []resume.Step{s}}}}}
	}
	prepare := func(h resume.History) resume.Play {
		return play("prepare", "m1", step("prepare", resume.Definition{Idempotent: true, Prepares: true}, h))
	}
	survey := play("survey", "m1", step("it", check, ended(resume.OK, 1)))
	changeOther := play("change", "m2", step("change", change, changed(20)))
	install := play("install", "m2", step("install", change, resume.History{}))
	for name, c := range map[string]struct {
		plays []resume.Play
		want  resume.Verdict
	}{
		"after the change of another host": {[]resume.Play{survey, changeOther, prepare(ranHarmlessly(30))}, resume.Recheck},
		"before that change":               {[]resume.Play{survey, prepare(ranHarmlessly(10)), changeOther}, resume.Run},
		"with nothing to prepare":          {[]resume.Play{survey, changeOther, prepare(ended(resume.OK, 30))}, resume.Run},
		"for a later change":               {[]resume.Play{survey, changeOther, prepare(ranHarmlessly(30)), install}, resume.Run},
	} {
		require.Equal(t, c.want, resume.Decide(resume.Operation{Plays: c.plays}).Steps[it].Verdict, name)
	}
}

func TestAnswers(t *testing.T) {
	named := []string{"m1/it"}
	for name, c := range map[string]struct {
		step        resume.Step
		again, done []string
		want        resume.Verdict
		unused      bool
	}{
		"a command has had its effect":   {step("it", command, cutOff(10)), nil, named, resume.MarkDone, false},
		"a command has had no effect":    {step("it", command, cutOff(10)), named, nil, resume.Rerun, false},
		"both answers are none":          {step("it", command, cutOff(10)), named, named, resume.AskUser, true},
		"a check is not to be repeated":  {step("it", check, ended(resume.OK, 10)), nil, named, resume.Skip, false},
		"a query is to give a new value": {step("it", check, ended(resume.OK, 10)), named, nil, resume.Rerun, false},
		"the host knows about a change":  {step("it", change, cutOff(10)), nil, named, resume.Rerun, true},
		"a skipped step has never run":   {step("it", command, ended(resume.Skipped, 10)), named, nil, resume.Skip, true},
	} {
		op := operation(halfway(c.step), nil)
		op.Again, op.Done = c.again, c.done
		decisions := resume.Decide(op)
		require.Equal(t, c.want, decisions.Steps[it].Verdict, name)
		require.Equal(t, c.unused, len(decisions.UnusedAnswers) > 0, name)
	}
}

func TestPlays(t *testing.T) {
	done := resume.HostPlay{Host: "m1", Steps: []resume.Step{step("it", change, changed(10))}, LoggedDone: true}
	withFindings := done
	withFindings.HasFindings = true
	open := resume.HostPlay{Host: "m1", Steps: halfway(), Finally: []resume.Step{step("clean_up", change, resume.History{})}}
	other := resume.HostPlay{Host: "m2", Steps: halfway()}
	for name, c := range map[string]struct {
		batch []resume.HostPlay
		want  resume.PlayDecision
	}{
		"done":                   {[]resume.HostPlay{done}, resume.PlayDecision{HasChanges: true, HasActed: true, StepsEnded: true, Omit: true}},
		"done, with findings":    {[]resume.HostPlay{withFindings}, resume.PlayDecision{HasChanges: true, HasActed: true, StepsEnded: true}},
		"cut off before finally": {[]resume.HostPlay{open}, resume.PlayDecision{HasChanges: true, HasActed: true, Revertible: true, OwesFinally: true}},
		"its batch is half done": {[]resume.HostPlay{done, other}, resume.PlayDecision{HasChanges: true, HasActed: true, Revertible: true}},
	} {
		play := resume.Play{Name: "p", RollsBackBatch: true, Batches: [][]resume.HostPlay{c.batch}}
		decisions := resume.Decide(resume.Operation{Plays: []resume.Play{play}})
		require.Equal(t, c.want, decisions.Plays[resume.PlayKey{Host: "m1", Play: "p"}], name)
	}
}

func TestAHookIsAskedAboutAfterTheSecondLoss(t *testing.T) {
	hook := resume.Definition{IsCommand: true, ActsEachTime: true, IsRoutine: true}
	for losses, want := range []resume.Verdict{resume.Rerun, resume.Rerun, resume.AskUser} {
		history := resume.History{Reached: true, Uncertain: true, Losses: losses, Times: resume.Times{IntentAt: 1}}
		host := resume.HostPlay{Host: "m1", Steps: []resume.Step{{ID: "it", Definition: hook, History: history}}}
		decisions := resume.Decide(resume.Operation{Plays: []resume.Play{{Batches: [][]resume.HostPlay{{host}}}}})
		require.Equal(t, want, decisions.Steps[resume.StepKey{Host: "m1", Step: "it"}].Verdict, "after %d losses", losses)
	}
}
