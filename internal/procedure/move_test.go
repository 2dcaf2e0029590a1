package procedure

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestOnlyARegularFileExistsForALaterCommand(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "site.yaml"), []byte("text"), 0o600))
	content, exists := ReadFile(filepath.Join(dir, "site.yaml"))
	assert.True(t, exists)
	assert.Equal(t, "text", content)
	assert.True(t, Disk(ReadFile).lacks(dir))
	assert.True(t, Disk(ReadFile).lacks(filepath.Join(dir, "gone.yaml")))
}

func TestMoveKeepsAFileWithoutACounterpart(t *testing.T) {
	move := Move{From: "/a/inventory", To: "/b/inventory", Disk: site("/b", "", "/b/smoke").Disk}
	assert.Equal(t, []string{"/b/sub/window", "/a/smoke", "copy"}, move.FindAll([]string{"/a/sub/window", "/a/smoke", "copy"}))
	move.To = "m1,m2"
	assert.Equal(t, "/a/window", move.Find("/a/window"))
}

func TestWholeRecordIsSeenFromTheNewCheckout(t *testing.T) {
	in := func(dir string) Record {
		const line = "copy window url.vars"
		w := Work{Playbook: dir + "/copy", Inventory: dir + "/inventory", Settings: flags(dir, line)}
		return Record{Procedures: []Procedure{renewal(dir, line)}, Pending: []Work{w}}
	}
	disk := site("/b", "").Disk
	assert.Equal(t, in("/b"), in("/a").SeenFrom("/b/inventory", disk))
	assert.Equal(t, in("/a"), in("/a").SeenFrom("m1,m2", disk))
}

func TestOnlyAFileOfAnotherCheckoutIsNeverUsed(t *testing.T) {
	for name, c := range map[string]struct{ inventory, file, want string }{
		"another checkout":           {"/b/inventory", "/a/lost", "/b/lost"},
		"another name":               {"/b/staging", "/a/lost", "/a/lost"},
		"a file outside of checkout": {"/b/c/inventory", "/ab/lost", "/ab/lost"},
	} {
		move := Move{From: "/a/inventory", To: c.inventory, Disk: site("/a", "").Disk}
		assert.Equal(t, c.want, move.findOwn(c.file), name)
	}
}

func TestOverlayOfAnotherInventoryIsStillAdvised(t *testing.T) {
	p := renewal("/a", "window")
	p.Settings, p.Files[0].Inventory = Settings{}, "/a/inventory"
	advised := func(today Today) []string {
		return recordOf(p).SeenFrom(today.Inventory, today.Disk).Advise("renew", Settings{}, today).Paths()
	}
	assert.Equal(t, []string{"/b/window"}, advised(site("/b", "")))
	assert.Empty(t, advised(site("/a", "")), "the same inventory has dropped it")
	assert.Empty(t, advised(site("/b", "", "/a/inventory")), "the same inventory has moved, and has dropped it")
}

func TestOlderRecordIsCompleted(t *testing.T) {
	inventories, disk := []string{"/a/inventory", "/b/inventory"}, site("/a", "").Disk
	ofOther, withTicket := flags("/b", "window force=true"), Settings{Outdated: []string{"change=1"}}
	for name, c := range map[string]struct{ stored, want Procedure }{
		"its files show its inventory": {Procedure{Settings: ofOther}, Procedure{Settings: ofOther, Inventory: "/b/inventory", Waits: true}},
		"it has no files":              {Procedure{}, Procedure{Inventory: "/a/inventory", Waits: true}},
		"it has an inventory":          {Procedure{Inventory: "/c/inventory"}, Procedure{Inventory: "/c/inventory"}},
		"it is finished":               {Procedure{IsFinished: true}, Procedure{IsFinished: true}},
		"its ticket is used up": {
			Procedure{Settings: withTicket, Inventory: "/c/inventory"},
			Procedure{Settings: withTicket, Inventory: "/c/inventory", IsFinished: true},
		},
	} {
		assert.Equal(t, recordOf(c.want), recordOf(c.stored).Upgraded(inventories, true, disk), name)
	}

	described := Work{Before: time.Hour}
	upgraded := pending(Work{Settings: ofOther}, described).Upgraded(inventories, false, disk).Pending
	assert.Equal(t, "/b/inventory", upgraded[0].Inventory)
	assert.Equal(t, []string{"force=true"}, upgraded[0].Asks)
	assert.Equal(t, described, upgraded[1])
}
