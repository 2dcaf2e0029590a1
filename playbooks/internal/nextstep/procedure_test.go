package nextstep

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/engine"
	"certbook/engine/history"
	"certbook/playbooks/status/procedure"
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
	assert.Equal(t, "to run with those steps, roll out: renew -f window -f smoke", s.short(warnings[1:]...))

	for _, command := range []string{"renew window smoke", "check", "prune"} {
		warnings, notes = s.adviser(command).Lacks()
		assert.Empty(t, append(warnings, notes...), command)
		assert.False(t, s.adviser(command).MayLack(), command)
	}
}

func TestTheCommandWithTheOldStepsSaysWhichOfTodaysItLacks(t *testing.T) {
	s := newSite(t)
	s.conclude(s.adviser("renew smoke"), Ending{Report: changed()})
	warnings, _ := s.adviser("renew window").Lacks()
	require.Len(t, warnings, 2)
	assert.Regexp(t, `^to run with those steps, but without window\S* \(your steps window\): certbook run`, warnings[1])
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

func TestRunGetsOneNoteOnOtherDifferences(t *testing.T) {
	s := newSite(t)
	s.conclude(s.adviser("renew long keep_for=1y"), Ending{Report: changed()})
	warnings, notes := s.adviser("renew force=true").Lacks()
	assert.Empty(t, warnings)
	require.Len(t, notes, 1)
	assert.Regexp(t, `this one is run without long \(sets validity\) and the variable keep_for; to run as on .*: certbook run renew --set force=true .*-f long --set keep_for=1y`,
		s.short(notes...))

	s.addToInventory("vars: {validity: 1825d, keep_for: 365d}")
	_, notes = s.adviser("renew").Lacks()
	assert.Empty(t, notes)
}

func TestLoadedDocumentsDecideTheChoice(t *testing.T) {
	for _, c := range []struct{ old, inventory, first, label, outdated string }{
		{"patient", "", "patient", "without patient (changes gate)", "patient"},
		{"incident", "", "", "without incident (turns off backup_kubernetes)", ""},
		{"window thaw", "", "", "without thaw (turns off window)", ""},
		{"restart=none", "", "", "without the variable restart", ""},
		{"smoke team=dev", "overlays: [smoke]", "", "without the variable team", ""},
		{"window long", "overlays: [window, long]", "", "", ""},
		{"validity=5y", "vars: {validity: 90d}", "", "without the variable validity", ""},
		{"ticket change=1", "", "ticket change=REDACTED", "without ticket (your steps ticket) and the variable change", "change=REDACTED"},
		{"frozen stage=prod", "overlays: [frozen]", "frozen stage=REDACTED", "without frozen (your steps freeze) and the variable stage", "stage=REDACTED"},
	} {
		s := newSite(t)
		s.conclude(s.adviser("renew "+c.old), Ending{Report: changed()})
		s.addToInventory(c.inventory)
		choice := s.adviser("check").Scope().Choice("renew")
		assert.Equal(t, c.first, s.shown(procedure.Settings(choice.First)), "%+v", c)
		assert.Equal(t, c.outdated, s.short(choice.First.Outdated...), "%+v", c)
		assert.Contains(t, []string{choice.FirstLabel, choice.SecondLabel}, c.label, "%+v", c)
	}
}

func TestLabelSaysThatAnOldValueOverrulesTheInventory(t *testing.T) {
	for _, c := range []struct{ old, inventory, overruled string }{
		{"smoke team=dev", "", "team"}, // The inventory sets it for m2.
		{"smoke team=ops", "", ""},
		{"validity=5y", "vars: {validity: 90d}", "validity"},
		{"window validity=90d", "overlays: [long]", "validity"},
		{"window validity=5y", "vars: {validity: 1825d}", ""},
		{"long", "vars: {validity: 90d}", ""}, // The inventory wins over an overlay.
		{"validity=5y", "", ""},
	} {
		s := newSite(t)
		s.conclude(s.adviser("renew "+c.old), Ending{Report: changed()})
		s.addToInventory(c.inventory)
		choice := s.adviser("check").Scope().Choice("renew")
		warnings, notes := s.adviser("renew").Lacks()
		for _, text := range []string{choice.FirstLabel + choice.SecondLabel, s.short(append(warnings, notes...)...)} {
			assert.Equal(t, c.overruled != "", strings.Contains(text, "overruling the inventory's "+c.overruled), "%+v: %s", c, text)
		}
	}
}

func TestOnlyAdviceHasTheOldCommand(t *testing.T) {
	s := newSite(t)
	s.conclude(s.adviser("renew window long"), Ending{Report: changed()})
	check := s.adviser("check")
	advised := func(scope advice.Scope, playbook string) string {
		return s.shown(procedure.Settings(scope.Settings(playbook)))
	}
	assert.Equal(t, "window long", advised(check.Scope(), "recover"))
	assert.Empty(t, advised(check.Scope(), "prune"))
	assert.Empty(t, advised(check.Scope(), "ours.yaml"))
	assert.Empty(t, advised(check.TypedScope(), "renew"))
	assert.Equal(t, "window", advised(s.adviser("renew window").Scope(), "renew"), "a run with all steps is advised as it was typed")
}

func TestComparisonStartsNoPlugin(t *testing.T) {
	s := newSite(t)
	t.Setenv("HOME", s.dir)
	program := s.path(".config/certbook/actions/certbook-action-spy")
	require.NoError(t, os.MkdirAll(filepath.Dir(program), 0o700))
	require.NoError(t, os.WriteFile(program, []byte("#!/bin/sh\n: >\"$0.started\"\n"), 0o700)) // #nosec G306 -- A plugin is a program.
	s.conclude(s.adviser("renew plugin"), Ending{Report: changed()})
	assert.Equal(t, "without plugin (your steps ours)", s.adviser("check").Scope().Choice("renew").SecondLabel)
	assert.NoFileExists(t, program+".started")

	require.Error(t, s.adviser("renew plugin").Docs.Validate())
	assert.FileExists(t, program+".started", "a run starts it")
}

func TestOnlyTodaysFileOfAFleetCounts(t *testing.T) {
	s := newSite(t)
	check := s.adviser("check")
	check.Typed.SiteOverlays, check.IsOfFleet = []string{s.path("window")}, true
	s.conclude(check, Ending{Report: ended(engine.OutcomeOK)})
	assert.Empty(t, check.TypedScope().Settings("renew").Overlays)
	warnings, _ := s.adviser("renew").Lacks()
	assert.Contains(t, s.short(warnings...), "window (window)")

	check.Typed.SiteOverlays = []string{s.path("smoke")}
	record, _ := check.recall()
	assert.Equal(t, "smoke", s.short(record.Fleet...))
}

func TestOnlyAFleetChangesWhatIsStoredOfItsOverlays(t *testing.T) {
	s := newSite(t)
	conclude := func(isOfFleet bool, resumes string, overlays ...string) string {
		a := s.adviser("check")
		a.IsOfFleet, a.Origin.Resumes, a.Typed.SiteOverlays = isOfFleet, resumes, overlays
		s.conclude(a, Ending{Report: ended(engine.OutcomeOK)})
		record, _ := s.adviser("renew").recall()
		return s.short(record.Fleet...)
	}
	assert.Equal(t, "window", conclude(true, "", s.path("window")))
	assert.Equal(t, "window", conclude(false, ""))
	assert.Equal(t, "window", conclude(false, "", s.path("smoke")), "a repair passes files on in this way")
	assert.Equal(t, "window", conclude(true, "R", s.path("smoke")), "the log may be out of date")
	assert.Empty(t, conclude(true, ""))
}

func TestCommandOfALogLosesItsTicket(t *testing.T) {
	s := newSite(t)
	s.conclude(s.adviser("renew"), Ending{Report: changed()})
	killed := &history.Run{ID: "R", Origin: s.adviser("extend-ca ticket change=1").Origin, Started: time.Now().Add(time.Hour)}
	check := s.adviser("check")
	check.EarlierRuns = func() history.Runs { return history.Runs{killed} }
	assert.Equal(t, "ticket change=REDACTED", s.shown(procedure.Settings(check.Scope().Settings("renew"))))
}
