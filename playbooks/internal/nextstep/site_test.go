package nextstep

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/actions/status"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/internal/procedure"
	"certbook/playbooks/internal/documents"
	"certbook/schema/advice"
)

// siteDocuments has the files of a site by their names, without their versions.
var siteDocuments = map[string]string{
	"inventory": "hosts: {m1: {}, m2: {vars: {team: ops}}}\ngroups: {masters: {hosts: [m1, m2]}}",
	"window":    "insert: [{at: before_run, steps: [{id: window, action: maintenance-window, with: {open: [sun]}}]}]",
	"ticket":    "insert: [{at: before_run, steps: [{id: ticket, action: assert, with: {that: '${vars.change != 0}', attention: true}}]}]",
	"smoke":     "insert: [{at: after_host, steps: [{id: smoke, action: print, with: {message: '${vars.team}'}}]}]",
	"patient":   "steps: [{id: gate, timeout: 1h}]",
	"long":      "vars: {validity: 5y}",
}

// site is a directory with siteDocuments and a run directory. No test connects to its hosts.
type site struct {
	t   *testing.T
	dir string
}

func newSite(t *testing.T) site {
	s := site{t, t.TempDir()}
	for name, text := range siteDocuments {
		require.NoError(t, os.WriteFile(s.path(name), []byte("version: 1\n"+text+"\n"), 0o600))
	}
	return s
}

func (s site) path(name string) string { return filepath.Join(s.dir, name) }

// short joins some texts, and leaves out the directory of the site.
func (s site) short(texts ...string) string {
	return strings.ReplaceAll(strings.Join(texts, " "), s.dir+"/", "")
}

func (s site) shown(settings procedure.Settings) string {
	return s.short(append(settings.Paths(), settings.Set...)...)
}

// adviser returns that of a command such as "renew window force=true", which has a playbook, overlays and variables.
func (s site) adviser(command string) Adviser {
	words := strings.Fields(command)
	in := &engine.Invocation{Playbook: words[0], BasedOn: words[0], Inventory: s.path("inventory")}
	for _, word := range words[1:] {
		if strings.Contains(word, "=") {
			in.Set = append(in.Set, word)
		} else {
			in.Overlays = append(in.Overlays, s.path(word))
		}
	}
	docs := s.load(in.Playbook, advice.Settings{Overlays: in.Overlays, Set: in.Set})
	require.NotNil(s.t, docs, command)
	return Adviser{
		Origin: engine.Origin{Invocation: in}, Typed: in, Runs: history.Dir(s.path("runs")),
		Load: s.load, Docs: docs, SiteFiles: sync.OnceValue(docs.SiteFiles),
		Seen:        func() *engine.Report { return nil },
		EarlierRuns: func() history.Runs { return nil },
	}
}

func (s site) load(playbook string, settings advice.Settings) *documents.Loaded {
	docs, _ := documents.Load(documents.Request{
		Playbook: cmp.Or(settings.Copy, playbook), Overlays: settings.Overlays, Set: settings.Set,
		Inventory: documents.InventorySource{Inventory: s.path("inventory")}.Read, Notice: func(...string) {},
	})
	return docs
}

// conclude saves the status after a run, and returns what a later command recalls.
func (s site) conclude(a Adviser, end Ending) procedure.Record {
	found := a.Status(end)
	_, err := status.In(string(a.Runs)).Save(&found)
	require.NoError(s.t, err)
	record, _ := a.recall()
	return record
}

// ended returns the report of a run on m1 and m2. The steps are those of m2.
func ended(outcome engine.Outcome, steps ...*engine.StepReport) *engine.Report {
	return &engine.Report{
		Run:     engine.RunInfo{ID: history.NewID(time.Now().UTC()), Started: time.Now()},
		Outcome: outcome,
		Order:   []string{"m1", "m2"},
		Hosts:   map[string]*engine.HostReport{"m1": {}, "m2": {}},
		Steps:   map[string][]*engine.StepReport{"m2": steps},
	}
}

func changed() *engine.Report {
	return ended(engine.OutcomeOK, &engine.StepReport{Status: engine.StatusChanged, Effect: engine.Changes})
}

func heldBack() *engine.Report {
	return ended(engine.OutcomeOK, &engine.StepReport{Status: engine.StatusOK, Postponed: "the window is closed"})
}

func waiting(isAtSitesGate bool) *engine.Report {
	rep := ended(engine.OutcomeUnchanged, &engine.StepReport{Status: engine.StatusFailed, FromOverlay: isAtSitesGate})
	rep.AttentionOnly = true
	return rep
}

func planned(rep *engine.Report) *engine.Report {
	rep.Run.Plan = true
	return rep
}
