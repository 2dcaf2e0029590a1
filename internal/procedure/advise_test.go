package procedure

import (
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestWhatAdviceTakes(t *testing.T) {
	for _, c := range []struct{ last, inventory, fleet, typed, gone, want, review, unused string }{
		{last: "copy window smoke url=x stage=prod", want: "copy window smoke url=x stage=prod"},
		{last: "window incident long now.vars", want: "window", unused: "incident long now.vars"},
		{last: "smoke validity=5y", want: "smoke", unused: "--set validity=5y"},
		{last: "window", typed: "incident validity=5y", want: "window incident validity=5y"},
		{last: "smoke url=x", inventory: "hosts: {m1: {vars: {url: y}}}", want: "smoke"},
		{last: "smoke url=x", gone: "/a/smoke", unused: "smoke (not found) --set url=x"},
		{last: "smoke url.vars", want: "smoke url.vars"},
		{last: "staging", inventory: "overlays: [window]", unused: "staging"},
		{last: "staging", fleet: "long window", want: "long window", unused: "staging"},
		{last: "staging", fleet: "window", typed: "window", want: "window", unused: "staging"},
		{last: "window smoke", typed: "staging", want: "smoke staging", review: "window", unused: "window"},
		{last: "window", typed: "twin", want: "twin", unused: "window"},
		{last: "window", typed: "staging", gone: "/a/window", want: "staging", unused: "window (not found)"},
		{last: "ticket change=CHG1", want: "ticket change=REDACTED", review: "change=REDACTED"},
		{last: "zoned zone=UTC change=CHG1", want: "zoned zone=UTC change=REDACTED", review: "zone=UTC change=REDACTED"},
		{last: "zone=UTC", inventory: "overlays: [zoned]", want: "zone=UTC", review: "zone=UTC"},
		{last: "ticket change=CHG1", typed: "change=CHG2", want: "ticket change=CHG2"},
		{last: "ticket change.vars", want: "ticket change.vars", review: "change.vars"},
		{last: "smoke both.vars", want: "smoke both.vars", review: "both.vars"},
		{last: "script archive", want: "script archive", review: "script archive"},
		{last: "keep_for=2y", want: "keep_for=2y", review: "keep_for=2y"},
		{last: "archive keep_for=2y", inventory: "vars: {keep_for: 1y}", unused: "archive"},
		{last: "window narrow", want: "window narrow", review: "narrow"},
		{last: "patient", unused: "patient"},
		{last: "mixed forcing", want: "mixed forcing", review: "mixed forcing"},
		{last: "mixed", typed: "mixed", want: "mixed"},
		{last: "thaw", inventory: "overlays: [freeze]", want: "thaw", review: "thaw"},
	} {
		record, today := Record{}.WithLast(renewal("/a", c.last)), site("/a", c.inventory, c.gone)
		today.Fleet = flags("/a", c.fleet).Overlays
		advised := record.Advise("renew", flags("/a", c.typed), today)
		assert.Equal(t, c.want, shown(advised.Paths(), advised.Set), "%+v", c)
		assert.Equal(t, c.review, shown(advised.Outdated), "%+v", c)
		assert.Equal(t, c.unused, shown(record.Unused(flags("/a", c.typed), today)), "%+v", c)
		assert.Empty(t, record.Advise("recover", Settings{}, today).Outdated, "%+v", c)
	}
}

func TestOnlyTheNextStageRepeatsARotation(t *testing.T) {
	for isFinished, want := range map[bool]string{false: "window long ca_validity=20y", true: "window"} {
		p := renewal("/a", "window long ca_validity=20y")
		p.Playbook, p.IsFinished = "rotate-ca", isFinished
		advised := Record{}.WithLast(p).Advise(p.Playbook, Settings{}, site("/a", ""))
		assert.Equal(t, want, shown(advised.Paths(), advised.Set))
	}
}

func TestRunThatWaitsForACAIsRepeatedUntilNothingIsDue(t *testing.T) {
	run, today := Run{Procedure: renewal("/a", "exchange=pki"), IsHeldBack: true}, site("/a", "")
	run.IsFinished, run.Waits = false, true
	record := Record{}.After(run, today)
	assert.Equal(t, run.Set, record.Advise("renew", Settings{}, today).Set)
	assert.Equal(t, []string{"--set exchange=pki"}, record.Settled(nil, true).Unused(Settings{}, today))
}

func TestFilesAreFoundFromTheInventory(t *testing.T) {
	for _, c := range []struct{ why, dir, gone, want string }{
		{"another checkout", "/b", "", "/b/window"},
		{"it has deleted the file", "/b", "/b/window", ""},
		{"only the inventory was moved", "/b", "/b/window /a/inventory", "window"},
		{"a new inventory in the same checkout", "/a/ops", "/a/ops/window", "window"},
	} {
		today := site(c.dir, "", strings.Fields(c.gone)...)
		record := Record{}.WithLast(renewal("/a", "window")).SeenFrom(today.Inventory, today.Disk)
		assert.Equal(t, c.want, shown(record.Advise("renew", Settings{}, today).Paths()), c.why)
	}
}

func TestGatesAreComparedByWhatTheyDo(t *testing.T) {
	record, today := Record{}.WithLast(renewal("/a", "window")), site("/a", "")
	for typed, want := range map[string]string{"window": "", "twin": "", "staging": "window", "smoke": "window"} {
		assert.Equal(t, want, shown(pathsOf(record.Lacking(renewal("/a", typed), today.Disk))), typed)
	}
}

func TestIdleRunOnlyAddsSteps(t *testing.T) {
	for typed, want := range map[string]string{"": "window", "smoke restart=none": "window smoke", "staging": "window", "twin": "twin"} {
		record := Record{}.WithLast(renewal("/a", "window")).After(Run{Procedure: renewal("/a", typed)}, site("/a", ""))
		p, _ := record.Of("renew")
		assert.Equal(t, want, shown(p.Paths(), p.Set), typed)
	}
}

func TestAlwaysRenews(t *testing.T) {
	for line, want := range map[string]bool{
		"force=True": true, "now.vars": true, "forcing": true, "hasty": true, "renew_before=53w": true, "validity=720h": true,
		"copy": false, "now.vars force=false": false, "long renew_before=400d": false,
	} {
		assert.Equal(t, want, site("/a", "").Disk.AlwaysRenews("/a/inventory", flags("/a", line)), line)
	}
}

// TestMemoryOnlyMakesAdviceMoreCareful judges advice by the names of the files, and not by this package's reading of them.
func TestMemoryOnlyMakesAdviceMoreCareful(t *testing.T) {
	words := strings.Fields(`copy window staging ticket smoke mixed forcing incident thaw long now.vars url.vars both.vars
		url=x change=CHG1 frozen=false validity=5y force=True restart=none ignore_window=true`)
	setBuiltIns := strings.Fields("forcing long now.vars both.vars validity=5y force=True restart=none ignore_window=true")
	liftGates := map[string][]string{
		"":                   {"incident", "mixed"},
		"overlays: [window]": {"incident", "mixed", "staging"},
		"overlays: [freeze]": {"incident", "mixed", "thaw", "frozen=false"},
	}
	commands := 0
	for seed := range uint64(150) {
		random := rand.New(rand.NewPCG(seed, 0))
		pick := func(items ...string) string { return items[random.IntN(len(items))] }
		oneIn := func(n int) bool { return random.IntN(n) == 0 }
		var record Record
		for range 5 {
			dir, inventory := pick("/a", "/b"), pick("", "overlays: [window]", "overlays: [freeze]")
			today := site(dir, inventory)
			record = record.SeenFrom(today.Inventory, today.Disk)
			if advised := record.Advise(pick("renew", "recover"), Settings{}, today); len(advised.Outdated) == 0 {
				taken := append(mapped(advised.Paths(), filepath.Base), advised.Set...)
				require.Empty(t, only(taken, among(slices.Concat(setBuiltIns, liftGates[inventory]))), "seed %d", seed)
				require.Empty(t, without(mapped(advised.Paths(), filepath.Dir), dir), "seed %d", seed)
				commands += min(1, len(taken))
			}
			line := strings.Join(only(words, func(string) bool { return oneIn(6) }), " ")
			run := Run{Procedure: renewal(dir, line), HasChanged: oneIn(2), IsHeldBack: oneIn(4), HasFailed: oneIn(4), IsRepair: oneIn(8)}
			run.Playbook = pick("renew", "renew", "extend-ca")
			record = record.After(run, today)
		}
	}
	require.Greater(t, commands, 100, "too few commands have taken anything")
}
