package procedure

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/schema/advice"
)

func TestWhichCommandComesFirst(t *testing.T) {
	dir := newSite(t)
	for _, c := range []struct{ old, typed, first, label, outdated string }{
		{"window force=true", "window", "window", "", ""},
		{"window validity=90d", "", "window validity=90d", "without window (your steps window) and the variable validity", "validity=90d"},
		{"smoke url=x", "", "smoke url=x", "without smoke (your steps smoke) and the variable url", ""},
		{"window change=1", "", "window change=REDACTED", "without window (your steps window) and the variable change", "change=REDACTED"},
		{"window change=1", "window change=2", "window change=2", "", ""},
		{"window", "staging", "window", "without window (your steps window), but with staging (your steps window)", "staging"},
		{"window incident", "", "window incident", "without window (your steps window) and incident (turns off gate)", "incident"},
		{"long", "", "long", "without long (sets validity)", "long"},
		{"long", "validity=5y", "validity=5y", "", ""},
		{"long", "smoke", "smoke", "without long (sets validity), but with smoke (your steps smoke)", ""},
		{"incident", "", "", "without incident (turns off gate)", ""},
		{"now", "", "", "without now (sets force)", ""},
		{"renew_before=400d", "", "", "without the variable renew_before", ""},
		{"validity=5y", "validity=90d", "validity=90d", "without validity=5y, but with validity=90d", ""},
		{"broken", "", "broken", "without broken (the two commands cannot be compared)", "broken"},
	} {
		choice := recordOf(renewal(dir, c.old)).Choose("renew", flags(dir, c.typed), todayIn(dir))
		assert.Equal(t, c.first, shown(dir, Settings(choice.First).Parts()), "%+v", c)
		assert.Equal(t, c.outdated, shown(dir, choice.First.Outdated), "%+v", c)
		assert.Contains(t, []string{choice.FirstLabel, choice.SecondLabel}, c.label, "%+v", c)
	}
}

func TestOldCommandIsLabelledWithItsDate(t *testing.T) {
	dir := newSite(t)
	old := renewal(dir, "long")
	assert.Equal(t, "as remembered", recordOf(old).Choose("renew", Settings{}, todayIn(dir)).FirstLabel)
	old.Date = time.Date(2027, 1, 3, 12, 0, 0, 0, time.UTC)
	assert.Equal(t, "as on 3 Jan 2027", recordOf(old).Choose("renew", Settings{}, todayIn(dir)).FirstLabel)
}

func TestAdviceKeepsTheDirectoryForAnExchange(t *testing.T) {
	dir := newSite(t)
	old := renewal(dir, "")
	old.Exchange = "/srv/csr"
	assert.Equal(t, "/srv/csr", recordOf(old).Choose("renew", Settings{}, todayIn(dir)).First.Exchange)
	assert.Equal(t, "/typed", recordOf(old).Choose("renew", Settings{Exchange: "/typed"}, todayIn(dir)).First.Exchange)
}

func TestMissingFileIsOnlyNamedIfSomethingIsLost(t *testing.T) {
	dir := newSite(t)
	record := recordOf(renewal(dir, "smoke long url=x"))
	require.NoError(t, os.Remove(dir+"/smoke"))
	require.NoError(t, os.Remove(dir+"/long"))

	choice := record.Choose("renew", Settings{}, todayIn(dir))
	assert.Empty(t, Settings(choice.First).Parts())
	assert.Empty(t, choice.SecondLabel)
	assert.Contains(t, shown(dir, []string{choice.Note}), ": smoke, long")

	choice = record.Choose("renew", flags(dir, "validity=5y"), todayIn(dir))
	assert.NotContains(t, choice.Note, "long")
}

func TestUnfinishedWorkKeepsItsOneCommand(t *testing.T) {
	dir := newSite(t)
	for _, old := range []Procedure{{Playbook: "rotate-ca"}, {Playbook: "renew", Waits: true}} {
		old.Settings = flags(dir, "incident change=1")
		later := renewal(dir, "smoke")
		later.Playbook = "kubelets"
		choice := recordOf(old, later).Choose(old.Playbook, Settings{}, todayIn(dir))
		assert.Equal(t, "incident change=1", shown(dir, Settings(choice.First).Parts()))
		assert.Equal(t, advice.Settings{}, choice.Second)
	}
}

func TestBothCommandsHaveTheOverlaysOfTodaysFleet(t *testing.T) {
	dir := newSite(t)
	old, today := renewal(dir, "staging long"), todayIn(dir)
	old.Files[0].ByFleet, today.Fleet = true, flags(dir, "window broken").Overlays
	choice := recordOf(old).Choose("renew", Settings{}, today)
	assert.Equal(t, "window long", shown(dir, choice.First.Overlays))
	assert.Equal(t, "window", shown(dir, choice.Second.Overlays))
}

func TestWhichCommandIsTheOldOne(t *testing.T) {
	dir := newSite(t)
	for _, c := range []struct{ renewed, later, want string }{
		{"window long", "window", "window long"},
		{"window", "incident", "window"},
		{"window", "smoke", "smoke"},
		{"", "long", "long"},
	} {
		later := renewal(dir, c.later)
		later.Playbook = "kubelets"
		old, _ := recordOf(renewal(dir, c.renewed), later).Old("renew")
		assert.Equal(t, c.want, shown(dir, old.Paths()), "%+v", c)
	}
}
