package launch

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRecoveryOfRefusedTimerHasTheSettingsOfTheSite(t *testing.T) {
	const typo = "restart: none, renew_befor: 40d"
	for name, c := range map[string]struct {
		inventory, overlay, siteOverlay, vars, set string
		mistake                                    string // It keeps the recovery from starting.
	}{
		"a typo in --vars":          {vars: "{" + typo + "}"},
		"a typo in an overlay":      {overlay: "vars: {" + typo + "}"},
		"a typo in the inventory":   {inventory: "vars: {" + typo + "}"},
		"a typo in --set":           {vars: "{restart: none}", set: "renew_befor=40d"},
		"an unknown step":           {overlay: "vars: {restart: none}\nsteps: [{id: unknown, timeout: 1m}]"},
		"an unknown step of a site": {siteOverlay: "vars: {restart: none}\nsteps: [{id: unknown, timeout: 1m}]"},
		"a file that is no YAML":    {vars: "restart: [", mistake: "vars.yaml"},
		"a wrong value":             {vars: "{keep_backups: many}", mistake: "keep_backups"},
		"changes for the recovery":  {siteOverlay: "steps: [{id: broken, timeout: 1m}, {id: unknown, timeout: 1m}]", mistake: "unknown"},
	} {
		t.Run(name, func(t *testing.T) {
			o := siteFiles(t, c.inventory, c.overlay, c.siteOverlay)
			o.Overlays, o.SiteOverlays = o.Overlays[:1], o.Overlays[1:]
			if c.vars != "" {
				o.Vars = []string{filepath.Join(t.TempDir(), "vars.yaml")}
				require.NoError(t, os.WriteFile(o.Vars[0], []byte(c.vars), 0o600))
			}
			if c.set != "" {
				o.Set = []string{c.set}
			}
			_, err := New(o).RecoveryDespiteRefusal(t.Context(), "renew", nil) // Without auto_recover, it connects to no host.
			if c.mistake != "" {
				assert.ErrorContains(t, err, "auto_recover has no effect")
				assert.ErrorContains(t, err, c.mistake)
				return
			}
			require.NoError(t, err)
			o.IsRefusedTimer = true
			plan, err := loadOffline(t, o, "recover").Compile()
			require.NoError(t, err)
			assert.Equal(t, "none", plan.Hosts["m1"].Vars["restart"])
		})
	}
}

func TestRefusedTimerDoesNotReplaceACopyOfRecover(t *testing.T) {
	file := filepath.Join(t.TempDir(), "mine.yaml")
	write := func(original string) {
		text := "{version: 1, name: mine, based_on: " + original + ", plays: [{name: a, hosts: masters, steps: [{id: a, action: print, timout: 1m}]}]}"
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	}
	write("recover")
	_, err := New(siteFiles(t, "")).RecoveryDespiteRefusal(t.Context(), file, nil)
	assert.ErrorContains(t, err, "mine.yaml")

	write("renew")
	assert.Equal(t, "recover", RecoveryOf(file))
}

func TestRunWithAMisspelledVariableIsResumedAndUndone(t *testing.T) {
	o := newOutage(t, firstChange, lookAtHost, lastChange)
	o.opt.IsRefusedTimer, o.opt.Set = true, []string{"misspelled=1"}
	run := o.fail(true).Report.Run.ID
	job, err := New(Options{RunDir: o.opt.RunDir}).Resume(t.Context(), run)
	require.NoError(t, err)
	_, err = job.Compile()
	assert.NoError(t, err)

	rollback, err := New(Options{RunDir: o.opt.RunDir}).Rollback(t.Context(), run)
	require.NoError(t, err)
	assert.NoError(t, rollback.earlier.undo.Missing)
}
