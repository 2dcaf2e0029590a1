package procedure

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// withFile returns a day on which the file /a/extra has some text.
func withFile(today Today, text string) Today {
	others := today.Disk
	today.Disk = func(path string) (string, bool) {
		if path == "/a/extra" {
			return text, true
		}
		return others(path)
	}
	return today
}

func TestWhichOverlaysAPersonHasToReview(t *testing.T) {
	const hook = "{id: tell, action: print}"
	for name, c := range map[string]struct {
		text, inventory string
		needsReview     bool
	}{
		"a plain hook":                 {text: inserting(hook, "")},
		"a hook in a play":             {text: "{version: 1, insert: [{plays: [{finally: [" + hook + "]}]}]}"},
		"it cannot be read":            {text: "{", needsReview: true},
		"it makes a condition false":   {text: inserting(hook, "steps: [{id: backup, when: False}]"), needsReview: true},
		"it changes a health gate":     {text: inserting(hook, "steps: [{id: etcd_gate, timeout: 1s}]"), needsReview: true},
		"it changes another step":      {text: inserting(hook, "steps: [{id: backup, timeout: 1h}]")},
		"it changes a permanent gate":  {inserting(hook, "steps: [{id: window, timeout: 1s}]"), "overlays: [window]", true},
		"it opens a permanent gate":    {inserting(hook, "vars: {change: CHG1}"), "overlays: [ticket]", true},
		"it serves a permanent hook":   {inserting(hook, "vars: {url: x}"), "overlays: [smoke]", false},
		"it overrules another overlay": {inserting(hook, "vars: {validity: 1y}"), "overlays: [long]", true},
		"it agrees with that overlay":  {inserting(hook, "vars: {validity: 5y}"), "overlays: [long]", false},
	} {
		advised := recordOf(renewal("/a", "extra")).Advise("renew", Settings{}, withFile(site("/a", c.inventory), c.text))
		assert.Equal(t, "extra", shown(advised.Paths()), name)
		assert.Equal(t, c.needsReview, len(advised.Outdated) > 0, name)
	}
}

func TestAnotherPlaybookOnlyTakesWhatFitsIt(t *testing.T) {
	today := site("/a", "")
	today.Fit = func(_ string, other Procedure) Settings { return other.Without("/a/window") }
	advised := recordOf(renewal("/a", "copy window smoke url=x stage=prod")).Advise("rotate-ca", Settings{}, today)
	assert.Equal(t, "smoke url=x", shown(advised.Paths(), advised.Set), "stage is a variable of the rotation")
}

func TestNewerSettingsTakeThePlaceOfOlderOnes(t *testing.T) {
	record := recordOf(renewal("/a", "copy window smoke url=old"), procedureOf("extend-ca", "staging smoke url=new"))
	advised := record.Advise("renew", flags("/a", "hasty"), site("/a", ""))
	assert.Equal(t, "hasty staging smoke url=new", shown(advised.Paths(), advised.Set))
}

func TestVariableOfTodaysInventoryIsNotOverruled(t *testing.T) {
	today := site("/a", "")
	today.Variables = Variables{"url": nil}
	assert.Empty(t, recordOf(renewal("/a", "smoke url=x")).Advise("renew", Settings{}, today).Set)
}

func TestOverlayThatAFleetHasDroppedIsNotAdvised(t *testing.T) {
	p, today := renewal("/a", "window smoke"), site("/a", "")
	p.Files[0].ByFleet = true
	today.Fleet = []string{"/a/gone"}
	assert.Equal(t, "smoke", shown(recordOf(p).Advise("renew", Settings{}, today).Paths()))
	assert.Empty(t, recordOf(p).Unused(Settings{}, today))
}

func TestTicketIsKeptUntilItsWorkIsFinished(t *testing.T) {
	p := renewal("/a", "ticket smoke change=CHG1 url=x")
	p.IsFinished = false
	advised := recordOf(p).Advise("renew", Settings{}, site("/a", ""))
	assert.Equal(t, p.Set, advised.Set)
	assert.Empty(t, advised.Outdated)
	assert.Equal(t, []string{"change=CHG1"}, recordOf(p).UnfitForTimer(advised))

	p.FromLog = true
	advised.Outdated = []string{"url=x", "/a/smoke"}
	assert.Equal(t, "change=CHG1 url=x smoke", shown(recordOf(p).UnfitForTimer(advised)))
	p.ForGates = nil
	assert.Equal(t, p.Set, recordOf(p).UnfitForTimer(p.Settings), "a log does not tell which value is a ticket")
}

func TestNoteOmitsWhatEveryRunHas(t *testing.T) {
	record := recordOf(renewal("/a", `long restart=none exchange="x" change=CHG1`))
	assert.Empty(t, record.Unused(Settings{}, site("/a", "overlays: [long], vars: {restart: manifest}")))
}

func TestRolloutNeedsTheSameSettingsForAllClusters(t *testing.T) {
	for other, want := range map[string]bool{
		`window url=x exchange="two"`: true, "window url=y": false, "url=x": false, "window smoke url=x": false,
	} {
		all, isKnown := Common([]Settings{flags("/a", `window url=x exchange="one"`), flags("/a", other)})
		assert.Equal(t, want, isKnown, other)
		assert.Len(t, all.Set, 1, other)
	}
	all, isKnown := Common([]Settings{{Exchange: "one", Outdated: []string{"/a/thaw"}}})
	assert.False(t, isKnown)
	assert.Empty(t, all.Exchange)
}

func TestRotationOnlyBeginsIfNoneIsUnderWay(t *testing.T) {
	assert.True(t, recordOf(Procedure{Playbook: "renew"}, procedureOf("rotate-ca", "")).BeginsRotation("rotate-ca"))
	assert.False(t, recordOf(Procedure{Playbook: "rotate-ca"}).BeginsRotation("rotate-ca"))
	assert.False(t, Record{}.BeginsRotation("renew"))
}
