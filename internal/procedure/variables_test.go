package procedure

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestDurationsHaveAllUnits(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"1h2m3s": time.Hour + 2*time.Minute + 3*time.Second, "1.5d": 36 * time.Hour, "1y1w": 372 * oneDay, "0": 0,
	} {
		assert.Equal(t, want, Assigned("keep_for="+text).duration("keep_for"), text)
	}
}

func TestOnlyMoreThan90DaysKeepBackupsLonger(t *testing.T) {
	for assignment, want := range map[string]bool{"keep_for=90d": false, "keep_for=91d": true, "keep_for=0": true, "url=x": false} {
		assert.Equal(t, want, Assigned(assignment).keepsBackupsLonger(), assignment)
	}
}

func TestVariablesHaveThePrecedenceOfARun(t *testing.T) {
	for name, c := range map[string]struct {
		inventory, line string
		isForced        bool
	}{
		"an overlay over a default":     {"", "copy forcing", true},
		"the inventory over an overlay": {"vars: {force: false}", "forcing", false},
		"a file over the inventory":     {"vars: {force: false}", "now.vars", true},
		"the last flag over the first":  {"", "force=true force=false", false},
		"a group of the inventory":      {"groups: {masters: {vars: {force: true}}}", "", true},
		"an overlay of the inventory":   {"overlays: [/b/forcing]", "", true},
	} {
		assert.Equal(t, c.isForced, site("/a", c.inventory).Disk.AlwaysRenews("/a/inventory", flags("/a", c.line)), name)
	}
}

func TestOnlyAWholeNameIsRead(t *testing.T) {
	for text, want := range map[string]bool{
		"vars.url": true, `vars["url"]`: true, "vars?.url": true, "vars.urls": false, "hostvars.url": false, "url": false,
	} {
		assert.Equal(t, want, readBy([]document{{text: text}})("url"), text)
	}
}
