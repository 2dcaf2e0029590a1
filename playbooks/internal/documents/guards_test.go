package documents

import (
	"strings"
	"testing"

	"certbook/actions"

	"github.com/stretchr/testify/require"
)

const (
	approval = `steps: [{id: approve, action: confirm, with: {message: "Go on?"}}]`
	window   = `steps: [{id: window, action: maintenance-window, with: {zone: UTC, open: [{days: [mon], from: "01:00", to: "02:00"}]}}]`
)

// compileWith compiles a playbook with one overlay, which the inventory or -f names. It returns the actions of the
// plan, and all that the user is told.
func compileWith(t *testing.T, playbook, overlay string, inInventory bool) (docs *Loaded, steps, told string) {
	t.Helper()
	r := request(t, playbook, siteHosts)
	file := writeTemp(t, "site.yaml", "version: 1\n"+overlay)
	if inInventory {
		r.SiteOverlays = []string{file}
	} else {
		r.Overlays = []string{file}
	}
	r.Notice = func(lines ...string) { told += strings.Join(lines, "\n") }
	docs, err := Load(r)
	require.NoError(t, err)
	plan, err := docs.Compile(docs.Actions(actions.Context{}), NewDryRun())
	if err != nil {
		return docs, "", err.Error()
	}
	for _, play := range plan.Plays {
		for _, step := range play.Steps {
			steps += step.Action + " "
		}
	}
	return docs, steps, told + strings.Join(docs.Warnings(plan), "\n")
}

func TestStepsAtPlacesApplyBesideThoseOfRenew(t *testing.T) {
	const overlay = "vars: {note: none}\ninsert:\n  - {at: before_run, " + window + "}\n" +
		`  - {after: verify, steps: [{id: note, action: run-command, with: {argv: [logger, "${vars.note}"]}}]}`
	for _, inInventory := range []bool{true, false} {
		for _, playbook := range []string{"rotate-ca", "kubelets"} {
			docs, steps, told := compileWith(t, playbook, overlay, inInventory)
			require.Contains(t, steps, "maintenance-window", told)
			require.Contains(t, told, "so "+playbook+" takes only its variables and its hooks")
			require.Empty(t, docs.UnplacedGuards())
		}
	}
	_, _, told := compileWith(t, "rotate-ca", strings.Replace(overlay, "verify", "verifi", 1), false)
	require.Contains(t, told, `no step "verifi"`, "a mistake stays an error")
}

func TestGuardsThatCannotBePlacedAreNamed(t *testing.T) {
	own := writeTemp(t, "own.yaml", "version: 1\nname: own\nplays: [{name: p, hosts: masters, steps: [{id: s, action: check-expiry}]}]")
	for name, c := range map[string]struct {
		playbook, overlay string
		inInventory       bool
		isUnplaced        bool
	}{
		"next to a step of renew":  {"rotate-ca", "insert: [{before: gate, " + approval + "}]", true, true},
		"with -f":                  {"rotate-ca", "vars: {verify_served: true}\ninsert: [{before: gate, " + approval + "}]", false, true},
		"optional":                 {"rotate-ca", "insert: [{before: gate, optional: true, " + approval + "}]", false, true},
		"in a play":                {"rotate-ca", "insert: [{before: survey, plays: [{name: ask, hosts: masters, " + approval + "}]}]", true, true},
		"a playbook has no places": {own, "insert: [{at: before_host, " + approval + "}]", true, true},
		"it only warns":            {own, "insert: [{at: before_host, steps: [{id: approve, action: assert, with: {that: true, warning: w}}]}]", true, false},
		"at a place":               {"rotate-ca", "insert: [{at: before_host, " + approval + "}]", true, false},
		"in its own playbook":      {"renew", "insert: [{before: gate, " + approval + "}]", true, false},
		"in a check":               {"check", "insert: [{before: gate, " + approval + "}]", true, false},
		"disabled":                 {"rotate-ca", "insert: [{before: gate, " + approval + "}]\nsteps: [{id: approve, off: not needed here}]", true, false},
	} {
		docs, steps, told := compileWith(t, c.playbook, c.overlay, c.inInventory)
		require.NotEmpty(t, steps, told)
		require.Equal(t, c.isUnplaced, len(docs.UnplacedGuards()) > 0, name)
		require.Equal(t, c.isUnplaced, strings.Contains(told, "runs without the step approve"), name)
	}
	docs, _, told := compileWith(t, "extend-ca", "insert: [{before: gate, "+approval+"}]", false)
	require.Contains(t, told, "extend-ca writes CAs before the step approve")
	require.Empty(t, docs.UnplacedGuards())
}
