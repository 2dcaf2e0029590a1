package nextstep

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/engine"
	"certbook/engine/history"
	"certbook/internal/procedure"
	"certbook/schema/advice"
)

func TestRunThatLacksAGateGetsTheCommandWithIt(t *testing.T) {
	s := newSite(t)
	assert.False(t, s.adviser("renew").MayLack())
	s.conclude(s.adviser("renew window smoke"), Ending{Report: changed()})

	a := s.adviser("renew smoke force=true")
	a.Typed.Limit, a.BreakLock = "m1", true
	warnings, notes := a.Lacks()
	assert.True(t, a.MayLack())
	assert.Empty(t, notes)
	require.Len(t, warnings, 2)
	assert.Contains(t, s.short(warnings[0]), "lacks gates or hooks that the cluster's last run had: window (window);")
	for _, part := range []string{"certbook run renew", "-i inventory", "-f window -f smoke", "--set force=true", "--limit m1", "--break-lock"} {
		assert.Contains(t, s.short(warnings[1]), part)
	}

	a.Typed.Fleet = "all"
	warnings, _ = a.Lacks()
	assert.Equal(t, "to have those steps, add this to the command of the rollout: -f window", s.short(warnings[1:]...))

	for _, command := range []string{"renew window smoke", "check", "prune"} {
		warnings, notes = s.adviser(command).Lacks()
		assert.Empty(t, append(warnings, notes...), command)
		assert.False(t, s.adviser(command).MayLack(), command)
	}
}

func TestStepsThatNoCommandWouldHaveOnlyGetANote(t *testing.T) {
	s := newSite(t)
	s.conclude(s.adviser("renew smoke"), Ending{Report: changed()})
	requireNote := func(a Adviser) {
		t.Helper()
		warnings, notes := a.Lacks()
		require.Empty(t, warnings)
		require.Contains(t, s.short(notes...), "goes without these steps of the cluster's last run: smoke (smoke)")
	}
	resumed, rollback := s.adviser("renew"), s.adviser("rollback")
	resumed.Origin.Resumes, rollback.Origin.Undoes = "R", "R"
	requireNote(resumed)
	requireNote(rollback)

	require.NoError(t, os.Remove(s.path("smoke")))
	renewal := s.adviser("renew")
	renewal.Typed.Exchange = "pki"
	requireNote(renewal)
	warnings, _ := s.adviser("rotate-ca").Lacks()
	assert.Contains(t, s.short(warnings...), "no command does this work with all of those steps", "a person begins a rotation")
}

func TestUnknownInventoryMayBeOfAClusterWithGates(t *testing.T) {
	s, moved := newSite(t), newSite(t)
	first := s.adviser("renew window")
	s.conclude(first, Ending{Report: changed()})
	for playbook, want := range map[string]bool{"renew": true, "check": false} {
		a := moved.adviser(playbook)
		a.Runs = first.Runs
		assert.Equal(t, want, a.MayLack(), playbook)
	}
}

func TestOnlyAdviceTakesTheStepsOfEarlierRuns(t *testing.T) {
	s := newSite(t)
	s.conclude(s.adviser("renew smoke long team=dev"), Ending{Report: changed()})
	check := s.adviser("check")
	advised := func(scope advice.Scope, playbook string) string {
		return s.shown(procedure.Settings(scope.Settings(playbook)))
	}
	assert.Equal(t, "smoke", advised(check.Scope(), "renew"), "the inventory has the variable team")
	assert.Equal(t, "smoke", advised(check.Scope(), "recover"))
	assert.Empty(t, advised(check.Scope(), "prune"))
	assert.Empty(t, advised(check.Scope(), "ours.yaml"))
	assert.Empty(t, advised(check.TypedScope(), "renew"))
	assert.Equal(t, "smoke restart=none", advised(s.adviser("renew restart=none").Scope(), "renew"))
}

func TestCompleteRunIsAdvisedAsItWasTyped(t *testing.T) {
	s := newSite(t)
	s.conclude(s.adviser("renew ticket change=1"), Ending{Report: changed()})
	assert.Empty(t, s.adviser("renew ticket").Scope().Settings("renew").Set)
	assert.Equal(t, []string{"change=REDACTED"}, s.adviser("check").Scope().Settings("renew").Outdated)
}

func TestCheckNamesWhatItsAdviceLeavesOut(t *testing.T) {
	s := newSite(t)
	s.conclude(s.adviser("renew window long"), Ending{Report: changed()})
	check, due := s.adviser("check"), &engine.Report{Route: []advice.Step{{Kind: advice.KindRoutine}}}
	assert.Contains(t, s.short(check.Unused(due)...), "the last renewal also had long;")
	assert.Empty(t, check.Unused(&engine.Report{}), "nothing is advised")
	assert.Empty(t, s.adviser("check long").Unused(due))
	check.IsOfFleet = true
	assert.Empty(t, check.Unused(due))
}

func TestFleetsCheckIntroducesItsOverlays(t *testing.T) {
	s := newSite(t)
	check := s.adviser("check window")
	assert.Empty(t, s.conclude(check, Ending{Report: ended(engine.OutcomeOK)}).Procedures)

	check.Typed.SiteOverlays, check.Typed.Overlays, check.IsOfFleet = check.Typed.Overlays, nil, true
	p, _ := s.conclude(check, Ending{Report: ended(engine.OutcomeOK)}).Of("renew")
	assert.True(t, p.HasSteps())
	assert.Empty(t, check.TypedScope().Settings("renew").Overlays)

	check.Typed.SiteOverlays = []string{s.path("smoke")}
	record, _ := check.recall()
	assert.Equal(t, "smoke", s.short(record.Fleet...), "today's file of the fleet counts")
}

func TestProcedureOfALogGetsItsStepsAndTickets(t *testing.T) {
	s := newSite(t)
	run := &history.Run{ID: "R", Origin: s.adviser("renew ticket change=1").Origin, Outcome: engine.OutcomeOK, Started: changed().Run.Started}
	check := s.adviser("check")
	check.EarlierRuns = func() history.Runs { return history.Runs{run} }
	record, _ := check.recall()
	p, _ := record.Of("renew")
	assert.Equal(t, "ticket (ticket)", s.short(procedure.Describe(p.Files)))
	assert.Equal(t, []string{"change=1"}, p.ForGates)
	assert.True(t, p.IsFinished)
	assert.False(t, p.FromLog)
}

func TestProcedureOfALogGetsItsStepsBehindAStoredOne(t *testing.T) {
	s := newSite(t)
	s.conclude(s.adviser("renew"), Ending{Report: changed()})
	killed := &history.Run{ID: "R", Origin: s.adviser("extend-ca ticket change=1").Origin, Started: time.Now().Add(time.Hour)}
	check := s.adviser("check")
	check.EarlierRuns = func() history.Runs { return history.Runs{killed} }
	record, _ := check.recall()
	require.Len(t, record.Procedures, 2)
	p, _ := record.Of("extend-ca")
	assert.Equal(t, "ticket (ticket)", s.short(procedure.Describe(p.Files)))
}
