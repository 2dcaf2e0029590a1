package procedure

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestWhichGatesARunLacks(t *testing.T) {
	on, off := Step{ID: "freeze"}, Step{ID: "freeze", IsOff: true}
	switchedOn := Step{ID: "freeze", Switches: []string{"frozen"}}
	switchedOff := Step{ID: "freeze", Switches: []string{"frozen"}, IsOff: true}
	freeze := func(steps ...Step) File { return File{Path: "/a/freeze", Name: "freeze", Steps: steps} }
	thaw, moved := File{Path: "/a/thaw"}, File{Path: "/b/window", Name: "freeze"}
	for name, c := range map[string]struct {
		earlier, present []File
		gone             string
		isLacking        bool
	}{
		"the file is not given":           {earlier: []File{freeze(on)}, isLacking: true},
		"the step was off anyway":         {earlier: []File{freeze(off)}},
		"it was edited out of the file":   {earlier: []File{freeze(on)}, present: []File{freeze()}},
		"it was turned off in the file":   {earlier: []File{freeze(on)}, present: []File{freeze(off)}},
		"its switch is not given":         {earlier: []File{freeze(switchedOn)}, present: []File{freeze(off)}, isLacking: true},
		"its switch is set to off":        {earlier: []File{freeze(switchedOn)}, present: []File{freeze(switchedOff)}},
		"it is on without its switch":     {earlier: []File{freeze(switchedOn)}, present: []File{freeze(on)}},
		"it is off without another file":  {earlier: []File{freeze(on), thaw}, present: []File{freeze(off)}, isLacking: true},
		"the file was moved and edited":   {earlier: []File{freeze(on)}, present: []File{moved}, gone: "/a/freeze"},
		"another file has the same name":  {earlier: []File{freeze(on)}, present: []File{moved}, isLacking: true},
		"the file is gone, with its name": {earlier: []File{freeze(on)}, present: []File{thaw}, gone: "/a/freeze", isLacking: true},
		"another file has taken its id":   {earlier: []File{freeze(on)}, present: []File{{Path: "/a/thaw", Steps: []Step{on}}}, gone: "/a/freeze"},
	} {
		record := recordOf(Procedure{Playbook: "renew", Files: c.earlier})
		lacking := record.Lacking(Procedure{Playbook: "renew", Files: c.present}, site("/a", "", c.gone).Disk)
		assert.Equal(t, c.isLacking, len(lacking) > 0, name)
	}
}

func TestGateWithOtherVariablesIsAnotherGate(t *testing.T) {
	const gate = "{id: freeze, action: postpone, when: vars.frozen}"
	for vars, want := range map[string]int{"vars: {frozen: true, unrelated: 1}": 0, "vars: {frozen: false}": 1} {
		disk := func(path string) (string, bool) {
			return map[string]string{"/a/freeze": files["freeze"], "/a/other": inserting(gate, vars)}[path], true
		}
		present := Procedure{Playbook: "renew", Files: []File{Disk(disk).file("/a/other")}}
		assert.Len(t, recordOf(renewal("/a", "freeze")).Lacking(present, disk), want, vars)
	}
}

func TestRollbackOnlyLacksTheHooksAfterAChange(t *testing.T) {
	steps := []Step{{ID: "drain", At: "before_host"}, {ID: "smoke", At: "after_host"}, {ID: "uncordon", At: "always_after_host"}}
	record, disk := recordOf(Procedure{Playbook: "renew", Files: []File{{Path: "/a/hooks", Steps: steps}}}), site("/a", "").Disk
	assert.Equal(t, "smoke (/a/hooks)", Describe(record.Lacking(Procedure{Playbook: "rollback"}, disk)))
	assert.Equal(t, "drain, smoke, uncordon (/a/hooks)", Describe(record.Lacking(Procedure{Playbook: "renew"}, disk)))
}

func TestEachLackingFileIsNamedOnce(t *testing.T) {
	record := recordOf(procedureOf("renew", "window smoke"), procedureOf("extend-ca", "smoke"))
	assert.Equal(t, "smoke (/a/smoke); window (/a/window)", Describe(record.Lacking(renewal("/a", ""), site("/a", "").Disk)))
}
