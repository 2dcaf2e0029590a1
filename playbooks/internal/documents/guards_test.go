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
			require.Empty(t, docs.MisplacedGates())
		}
	}
	_, _, told := compileWith(t, "rotate-ca", strings.Replace(overlay, "verify", "verifi", 1), false)
	require.Contains(t, told, `no step "verifi"`, "a mistake stays an error")
}
