package launch

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"certbook/engine"
	"certbook/engine/history"
	"certbook/schema/advice"

	"github.com/stretchr/testify/require"
)

// siteFiles writes an inventory with some more lines and overlays, and returns the options that name them.
func siteFiles(t *testing.T, inventory string, overlays ...string) Options {
	t.Helper()
	dir := t.TempDir()
	write := func(name, text string) string {
		file := filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(file, []byte("version: 1\n"+text+"\n"), 0o600))
		return file
	}
	var o Options
	o.RunDir = filepath.Join(dir, "runs")
	o.Inventory = write("inventory.yaml", "hosts: {m1: {}, lb1: {}}\ngroups: {masters: {hosts: [m1]}}\n"+inventory)
	for i, text := range overlays {
		o.Overlays = append(o.Overlays, write(string(rune('a'+i))+".yaml", text))
	}
	return o
}

// runLogger returns a function that writes the log of a run on m1, and returns its ID.
func runLogger(t *testing.T, o Options, playbook string) func(engine.Origin, ...engine.Event) string {
	t.Helper()
	job, err := New(o).Load(t.Context(), playbook)
	require.NoError(t, err)
	now := time.Now().UTC()
	return func(origin engine.Origin, events ...engine.Event) string {
		now = now.Add(time.Second)
		id := history.NewID(now)
		log, err := history.Dir(o.RunDir).Create(id)
		require.NoError(t, err)
		origin.Invocation = job.origin.Invocation
		for _, e := range append([]engine.Event{{Kind: engine.RunStarted, Origin: &origin, Hosts: []string{"m1"}}}, events...) {
			e.Run, e.Time = id, now
			require.NoError(t, log.Write(e))
		}
		require.NoError(t, log.Close())
		return id
	}
}

// A host that is restored from a backup has the lock of a run again, although later runs have dealt with that run.
func TestLockOfAFinishedOrUndoneRunIsTakenOver(t *testing.T) {
	o := siteFiles(t, "")
	logRun := runLogger(t, o, "renew")
	job, err := New(o).Load(t.Context(), "renew")
	require.NoError(t, err)
	change := engine.Event{Kind: engine.StepIntent, Host: "m1", Play: "renew", Step: "renew"}
	success := engine.Event{Kind: engine.RunFinished, Outcome: engine.OutcomeOK}

	open, resumed, undone := logRun(engine.Origin{}, change), logRun(engine.Origin{}, change), logRun(engine.Origin{}, change)
	logRun(engine.Origin{Resumes: open}, change)
	logRun(engine.Origin{Resumes: resumed}, success)
	logRun(engine.Origin{Undoes: undone}, success)
	for run, isOver := range map[string]bool{open: false, resumed: true, undone: true, "../" + resumed: false} {
		require.Equal(t, isOver, job.locking().Related(run), run)
		require.Equal(t, !isOver, job.abandoned(engine.Lock{Holder: engine.Holder{Run: run, Changed: true}}), run)
	}
}

func TestAdvisedRotationKeepsTheCommandOfItsLastStage(t *testing.T) {
	present := siteFiles(t, "", "vars: {renew_before: 60d}", "vars: {other_certificates: [{hosts: lb1, file: /one.pem, ca: ca}]}")
	present.Set = []string{"restart_grace=9s"}
	earlier := present
	earlier.Overlays, earlier.Set = present.Overlays[:1], []string{"restart_grace=7s", "verify_served=false"}
	runLogger(t, earlier, "rotate-ca")(engine.Origin{}, engine.Event{Kind: engine.RunFinished, Outcome: engine.OutcomeOK})

	job, err := New(present).Load(t.Context(), "renew")
	require.NoError(t, err)
	advised := job.Scope().Settings("rotate-ca")
	require.Equal(t, earlier.Overlays, advised.Overlays)
	require.Equal(t, earlier.Set, advised.Set)
	require.Subset(t, advised.Outdated, []string{present.Overlays[1], "restart_grace=9s"})
}

func TestMissedCleanupHoldsUpNewRuns(t *testing.T) {
	o := siteFiles(t, "")
	load := func(playbook string) *Job {
		job, err := New(o).Load(t.Context(), playbook)
		require.NoError(t, err)
		return job
	}
	logRun := runLogger(t, o, "renew")
	drain := engine.Event{Kind: engine.StepIntent, Host: "m1", Play: "renew", Step: "drain", Cleanup: []string{"uncordon"}}
	success := engine.Event{Kind: engine.RunFinished, Outcome: engine.OutcomeOK}

	killed := logRun(engine.Origin{}, drain)
	logRun(engine.Origin{}, success)
	job := load("renew")
	missed := job.missedCleanups()
	require.Len(t, missed, 1, "another run that succeeds has not run the step")
	_, err := job.Run(t.Context(), Control{})
	require.ErrorContains(t, err, "run "+killed+": the cleanup hook uncordon did not finish on m1")
	require.ErrorContains(t, err, "certbook resume "+killed+" --run-dir "+o.RunDir)
	require.NoError(t, load("recover").cleanupRefusal(missed))
	o.BreakLock = true
	require.NoError(t, load("renew").cleanupRefusal(missed))

	logRun(engine.Origin{BreakLock: true}, success)
	require.Empty(t, job.missedCleanups(), "after --break-lock")
	logRun(engine.Origin{Resumes: logRun(engine.Origin{}, drain)}, success)
	require.Empty(t, job.missedCleanups(), "after resume")
	logRun(engine.Origin{Undoes: logRun(engine.Origin{}, drain)}, success)
	require.Empty(t, job.missedCleanups(), "after rollback")
}

func TestNoNewRunIsAdvisedAfterAMissedCleanup(t *testing.T) {
	for want, cleanup := range map[string][]string{"finish the run: certbook resume": {"uncordon"}, "try again: certbook run": nil} {
		o := siteFiles(t, "")
		job, err := New(o).Load(t.Context(), "renew")
		require.NoError(t, err)
		id := runLogger(t, o, "renew")(engine.Origin{},
			engine.Event{Kind: engine.StepIntent, Host: "m1", Play: "renew", Step: "drain", Cleanup: cleanup},
			engine.Event{Kind: engine.RunFinished, Outcome: engine.OutcomeUnchanged})
		rep := &engine.Report{Outcome: engine.OutcomeUnchanged}
		rep.Run.ID = id
		next := job.adviser().Next(job.ending(&Result{Report: rep}), true)
		require.Len(t, next, 1)
		require.Contains(t, next[0], want)
	}
}

func TestListThatHidesOtherCertificatesIsAnError(t *testing.T) {
	const one, two = "{hosts: lb1, file: /one.pem, ca: ca}", "{hosts: lb1, file: /two.pem, ca: ca}"
	list := func(entries string) string { return "vars: {other_certificates: [" + entries + "]}" }
	for want, o := range map[string]Options{
		`b.yaml:2:28: other_certificates: this list replaces the one at \S*a.yaml:2:28`:         siteFiles(t, "", list(one), list(two)),
		`inventory.yaml:4:28: other_certificates: this list replaces the one at \S*a.yaml:2:28`: siteFiles(t, list(two), list(one)),
	} {
		_, err := New(o).Load(t.Context(), "check")
		require.Error(t, err)
		require.Regexp(t, want, err.Error())
		_, err = New(o).Load(t.Context(), "recover")
		require.NoError(t, err)
	}
	_, err := New(siteFiles(t, "", list(one), list(one+", "+two))).Load(t.Context(), "check")
	require.NoError(t, err, "the second list has all entries of the first")
}

func TestAdviceKeepsOverlaysThatFit(t *testing.T) {
	atPlace := func(argument string) string {
		return `insert: [{at: after_host, steps: [{id: tell, action: run-command, with: {argv: [logger, "` + argument + `"]}}]}]`
	}
	advised := func(o Options) advice.Settings {
		job, err := New(o).Load(t.Context(), "renew")
		require.NoError(t, err)
		return job.Scope().Settings("recover")
	}
	o := siteFiles(t, "", atPlace("${vars.team} ${vars.ticket}"), "vars: {team: ops}", "steps: [{id: backup_kubernetes, off: no room}]")
	o.Set = []string{"ticket=7"}
	require.Equal(t, o.Overlays, advised(o).Overlays, "a recovery has that step, too")
	o = siteFiles(t, "", atPlace("${vars.team} ${vars.ticket}"), "vars: {team: ops}", "steps: [{id: gate, off: there is one master}]")
	o.Set = []string{"ticket=7"}
	require.Equal(t, o.Overlays[:2], advised(o).Overlays)
	require.Equal(t, o.Set, advised(o).Set)
	o = siteFiles(t, "", atPlace("${steps.only_elsewhere.changed}"))
	require.Equal(t, o.Overlays, advised(o).Overlays, "a recovery only leaves out the hook")
}
