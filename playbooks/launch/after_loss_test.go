package launch

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/engine"
)

// These steps of an outage change the host, fail while it is away, and change it again.
const (
	firstChange = "{id: first, action: run-command, with: {argv: [touch, DIR/first]}}"
	lookAtHost  = "{id: look, action: run-command, with: {argv: [test, -e, DIR/back], read_only: true}}"
	lastChange  = "{id: last, action: run-command, with: {argv: [touch, DIR/last]}}"
)

// outage is a playbook for a temporary root directory, in which a step fails until the host is back.
type outage struct {
	t   *testing.T
	dir string
	opt Options

	hostRoot string // This is the root of the host m1, for an inventory that cannot give it one.
}

func newOutage(t *testing.T, steps ...string) *outage {
	o := &outage{t: t, dir: t.TempDir()}
	o.opt = Options{Documents: Documents{Root: t.TempDir()}, RunDir: filepath.Join(o.dir, "runs")}
	o.write("p.yaml", "version: 1\nname: p\nplays: [{name: p, hosts: all, steps: ["+strings.Join(steps, ", ")+"]}]")
	return o
}

func (o *outage) write(name, text string) {
	require.NoError(o.t, os.WriteFile(filepath.Join(o.dir, name), []byte(strings.ReplaceAll(text, "DIR", o.dir)), 0o600))
}

func (o *outage) job() *Job {
	job, err := New(o.opt).Load(o.t.Context(), filepath.Join(o.dir, "p.yaml"))
	require.NoError(o.t, err)
	if o.hostRoot != "" {
		host := job.docs.Inventory.Hosts["m1"]
		host.Root = o.hostRoot
		job.docs.Inventory.Hosts["m1"] = host
	}
	return job
}

// fail starts a run. Its log says whether a lost connection is the reason of its failure, and has some more events.
func (o *outage) fail(isLost bool, more ...engine.Kind) *Result {
	r, err := o.job().Run(o.t.Context(), Control{Alter: func(runner *engine.Runner) {
		emit := runner.Emit
		runner.Emit = func(e engine.Event) error {
			if e.Kind == engine.StepFailed {
				e.Lost, e.CutOff = isLost, isLost
				for _, kind := range more {
					assert.NoError(o.t, emit(engine.Event{Kind: kind, Run: e.Run, Time: e.Time, Host: e.Host}))
				}
			}
			return emit(e)
		}
	}})
	require.NoError(o.t, err)
	require.Error(o.t, r.Err)
	return r
}

func TestTimerResumesARunThatHasLostItsHost(t *testing.T) {
	o := newOutage(t, firstChange, lookAtHost, lastChange)
	lost := o.fail(true)
	var notices strings.Builder
	o.opt.Notices = &notices
	r, err := o.job().resumeAfterLoss(t.Context(), Control{})
	require.NoError(t, err)
	require.Nil(t, r)
	assert.Contains(t, notices.String(), "run "+lost.Report.Run.ID+" cannot be resumed now")

	o.write("back", "")
	r, err = o.job().Unattended(t.Context(), 0, Control{})
	require.NoError(t, err)
	assert.Equal(t, Changed, r.Outcome)
	assert.Equal(t, lost.Report.Run.ID, r.Origin.Resumes)
	assert.Contains(t, notices.String(), "which had lost a connection")
	assert.FileExists(t, filepath.Join(o.dir, "last"))
}

func TestTimerOnlyResumesItsOwnPredecessorAfterALoss(t *testing.T) {
	o := newOutage(t, firstChange, lookAtHost)
	o.fail(true)
	resumed := o.job().resumptionAfterLoss(t.Context())
	require.NotNil(t, resumed)
	assert.False(t, resumed.earlier.isResumedByHand)

	same := o.opt
	o.opt.BreakLock = true
	assert.Nil(t, o.job().resumptionAfterLoss(t.Context()), "--break-lock begins a new run")
	o.opt = same
	o.opt.Set = []string{"force=true"}
	assert.Nil(t, o.job().resumptionAfterLoss(t.Context()), "the run had other flags")
	o.opt = same
	o.write("p.yaml", "version: 1\nname: p\nplays: [{name: p, hosts: all, steps: ["+lastChange+"]}]")
	assert.Nil(t, o.job().resumptionAfterLoss(t.Context()), "the playbook has changed")
}

func TestTimerDoesNotResumeAfterAnyOtherFault(t *testing.T) {
	resumptionAfter := func(isLost bool, more ...engine.Kind) *Job {
		o := newOutage(t, firstChange, lookAtHost)
		o.fail(isLost, more...)
		return o.job().resumptionAfterLoss(t.Context())
	}
	assert.Nil(t, resumptionAfter(false), "the step has failed by itself")
	assert.Nil(t, resumptionAfter(true, engine.Interrupted), "a person has stopped the run")
	assert.Nil(t, resumptionAfter(true, engine.LockLost), "the lock that the run has left is gone")
}

func TestTimerDoesNotResumeWhatAPersonHasToDecide(t *testing.T) {
	const (
		list     = "{id: list, action: run-command, with: {argv: [ls, DIR], read_only: true}}"
		freeze   = `{id: freeze, action: postpone, when: 'steps.list.stdout contains "back"', with: {reason: frozen}}`
		question = "{id: ask, action: confirm, with: {message: 'Go on?'}}"
	)
	for name, steps := range map[string][]string{
		"a gate has closed": {list, freeze, firstChange, lookAtHost, lastChange},
		"a question":        {firstChange, lookAtHost, question, lastChange},
	} {
		o := newOutage(t, steps...)
		o.opt.Prompter = agreeing{}
		o.fail(true)
		o.write("back", "")
		require.NotNil(t, o.job().resumptionAfterLoss(t.Context()), name)
		r, err := o.job().resumeAfterLoss(t.Context(), Control{})
		require.NoError(t, err, name)
		assert.Nil(t, r, name)
	}
}

func TestRunEndsWithTheQuestionAboutACommandThatWasCutOff(t *testing.T) {
	const command = "{id: change, action: run-command, with: {argv: [test, -e, DIR/back]}}"
	o := newOutage(t, firstChange, command)
	next := o.fail(true).Next
	require.Len(t, next, 2)
	assert.Regexp(t, `/change.*; check that; if it has: certbook resume \S+ --done \S+/change --run-dir `, next[0])
	assert.Contains(t, next[1], "--again")

	o.write("back", "")
	r, err := o.job().resumeAfterLoss(t.Context(), Control{})
	require.NoError(t, err)
	assert.Nil(t, r, "no timer answers that question")

	ofRollout := newOutage(t, firstChange, command)
	ofRollout.opt.Fleet = "all"
	assert.NotContains(t, strings.Join(ofRollout.fail(true).Next, "\n"), "--done")
	assert.NotContains(t, strings.Join(newOutage(t, firstChange, lookAtHost).fail(true).Next, "\n"), "--done")
}

func TestEachFlagThatSaysWhatARunDoesIsEssential(t *testing.T) {
	one := []string{"x"}
	for _, in := range []engine.Invocation{
		{Playbook: "x"}, {Inventory: "x"}, {Limit: "x"}, {Root: "x"}, {Cluster: "x"}, {Rollout: "x"},
		{Overlays: one}, {SiteOverlays: one}, {Vars: one}, {Set: one},
	} {
		assert.NotEqual(t, essentials(engine.Invocation{}), essentials(in), "%+v", in)
	}
}

func TestFaultsOfARun(t *testing.T) {
	type events = []engine.Event
	o := siteFiles(t, "")
	logRun := runLogger(t, o, "prune")
	faultsIn := func(list ...engine.Event) faults {
		logRun(engine.Origin{}, list...)
		runs := New(o).allRuns()
		return faultsOf(runs[len(runs)-1])
	}
	for name, c := range map[string]struct {
		events events
		want   faults
	}{
		"a loss":              {events{{Kind: engine.StepFailed, Lost: true}}, faults{hasLoss: true}},
		"a failure":           {events{{Kind: engine.StepFailed}}, faults{hasOther: true}},
		"a tolerated failure": {events{{Kind: engine.StepFailed, Tolerated: true}}, faults{}},
		"a failed undo":       {events{{Kind: engine.RevertFailed}}, faults{hasOther: true}},
		"files that are kept": {events{{Kind: engine.RevertFailed, Kept: true}}, faults{}},
		"an interruption":     {events{{Kind: engine.Interrupted}}, faults{hasOther: true}},
		"a step's lost lock":  {events{{Kind: engine.LockLost, Host: "m1", Step: "renew"}}, faults{}},
		"one of two locks is taken over": {
			events{{Kind: engine.LockLost, Host: "m1"}, {Kind: engine.LockLost, Host: "m2"}, {Kind: engine.LockTakenOver, Host: "m1"}},
			faults{locksLeft: []string{"m2"}},
		},
		"an answer": {
			events{{Kind: engine.StepChanged, Host: "m1", Step: "ask", Action: "confirm"}, {Kind: engine.StepChanged, Host: "m1", Step: "renew"}},
			faults{confirmed: []string{"m1/ask"}},
		},
	} {
		assert.Equal(t, c.want, faultsIn(append(c.events, engine.Event{Kind: engine.RunFinished, Outcome: engine.OutcomeOK})...), name)
	}
	assert.True(t, faultsIn().hasOther, "the run was killed")
}

func TestARunThatMayHaveRebootedItsHostIsResumed(t *testing.T) {
	const reboot = "{id: reboot, action: run-command, with: {argv: [touch, DIR/rebooting], harmless: true}}"
	o := newOutage(t, reboot, lookAtHost)
	next := o.fail(true).Next
	require.Len(t, next, 1)
	assert.Contains(t, next[0], "certbook resume")

	assert.Contains(t, newOutage(t, reboot, lookAtHost).fail(false).Next[0], "try again", "no host was lost")
	assert.Contains(t, newOutage(t, lookAtHost).fail(true).Next[0], "try again", "no step has acted")
}
