package launch

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// newAnsibleOutage is an outage on an Ansible inventory that names an overlay.
func newAnsibleOutage(t *testing.T) *outage {
	o := newOutage(t, firstChange, lookAtHost, lastChange)
	o.write("hosts.ini", "[masters]\nm1 ansible_connection=local certbook_overlays=site.yaml")
	o.write("site.yaml", "{version: 1, steps: [{id: last, timeout: 1m}]}")
	o.hostRoot, o.opt.Sandbox = o.opt.Root, o.opt.Root
	o.opt.Root, o.opt.Inventory = "", filepath.Join(o.dir, "hosts.ini")
	return o
}

func TestRunIsResumedAndUndoneWithoutTheOverlaysThatItHasNotHad(t *testing.T) {
	o := newAnsibleOutage(t)
	o.opt.leftOutOverlays = []string{filepath.Join(o.dir, "site.yaml")}
	run := o.fail(true).Report.Run.ID
	_, err := New(Options{RunDir: o.opt.RunDir}).Resume(t.Context(), run)
	assert.NoError(t, err)

	rollback, err := New(Options{RunDir: o.opt.RunDir}).Rollback(t.Context(), run)
	require.NoError(t, err)
	assert.NoError(t, rollback.earlier.undo.Missing)
}

func TestRunIsNotResumedWithoutAnOverlayThatItHasHad(t *testing.T) {
	o := newAnsibleOutage(t)
	run := o.fail(true).Report.Run.ID
	o.write("site.yaml", "{version: 1}")
	_, err := New(Options{RunDir: o.opt.RunDir}).Resume(t.Context(), run)
	assert.ErrorContains(t, err, "site.yaml")

	require.NoError(t, os.Remove(filepath.Join(o.dir, "site.yaml")))
	_, err = New(Options{RunDir: o.opt.RunDir}).Resume(t.Context(), run)
	assert.ErrorContains(t, err, "site.yaml")
}

func TestAdviceNamesTheKeysOfAnAnsibleInventory(t *testing.T) {
	o := newAnsibleOutage(t)
	o.write("site.yaml", "{version: 1}")
	o.write("hook.yaml", `{version: 1, vars: {db_password: ""}, insert: [{at: after_host, steps: [{id: a, action: run-command, with: {argv: [echo, "${vars.db_password}"]}}]}]}`)
	o.opt.Overlays, o.opt.Set = []string{filepath.Join(o.dir, "hook.yaml")}, []string{"db_password=hunter2"}
	assert.Contains(t, loadOffline(t, o.opt, "renew").WhyNoTimer(&Result{}), "list it under certbook_overlays: or certbook_NAME: in the inventory")
}
