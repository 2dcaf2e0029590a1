package rollback

import (
	"encoding/pem"
	"testing"

	"certbook/actions/kube/kubetest"
	"certbook/engine"
	"certbook/engine/history"

	"github.com/stretchr/testify/assert"
)

func TestRollbackOnlyBacksOutOfItsOwnRotation(t *testing.T) {
	signer := kubetest.NewCA(t, "a")
	a, b, c := string(signer.PEM()), string(kubetest.NewCA(t, "b").PEM()), string(kubetest.NewCA(t, "c").PEM())
	assert.Equal(t, keyID(a), keyID(string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: signer.SPKI()}))))

	planned := func(target, other string) engine.Event {
		change := map[string]any{"name": "ca", "target": target, "other": other}
		return engine.Event{Kind: engine.StepOK, Action: "plan-rotation", Outputs: map[string]any{"rotations": []any{change}}}
	}
	fileOfB := "/var/lib/certbook/rotation/ca." + keyID(b) + ".key"
	began := []engine.Event{planned("", a), {Kind: engine.CommandRun, Action: "make-keys", Argv: "mv -f -- ca.new " + fileOfB}}
	copied := []engine.Event{planned("", a), {Kind: engine.FileWritten, Action: "rotate-files", Path: fileOfB}}
	continued := []engine.Event{planned(b, a)}
	for name, test := range map[string]struct {
		log  []engine.Event
		set  []string
		back keyChange
		want bool
	}{
		"the run that began it":        {began, nil, keyChange{Name: "ca", Target: a, Other: b}, true},
		"a run that continued it":      {continued, nil, keyChange{Name: "ca", Target: a, Other: b}, true},
		"only its files are left":      {began, nil, keyChange{Name: "ca", Target: a, Other: ""}, true},
		"a run that went back":         {[]engine.Event{planned(a, b)}, []string{StageBack}, keyChange{Name: "ca", Target: a, Other: b}, true},
		"the next rotation":            {began, nil, keyChange{Name: "ca", Target: b, Other: c}, false},
		"the next one has made a key":  {began, nil, keyChange{Name: "ca", Target: b, Other: ""}, false},
		"a drop that was made up for":  {[]engine.Event{planned(b, "")}, nil, keyChange{Name: "ca", Target: b, Other: c}, false},
		"a new one after backing out":  {began, nil, keyChange{Name: "ca", Target: a, Other: c}, false},
		"the same, by a copied key":    {copied, nil, keyChange{Name: "ca", Target: a, Other: c}, false},
		"the same, by the planned key": {continued, nil, keyChange{Name: "ca", Target: a, Other: c}, false},
		"that of another CA":           {began, nil, keyChange{Name: "etcd-ca", Target: a, Other: b}, false},
	} {
		var past engine.Past
		for _, e := range test.log {
			past.Add(e)
		}
		own := RotationOf(&history.Run{Origin: engine.Origin{Invocation: &engine.Invocation{Set: test.set}}}, past.Activity())
		assert.Equal(t, test.want, own.includes(test.back), name)
	}
}
