package rollback

import (
	"context"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
	"slices"

	"certbook/actions"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/schema/display"
	"certbook/schema/lazy"
)

// plansRotation reports whether an action reads from the hosts which rotation a run works on.
func plansRotation(action string) bool { return actions.RoleOf(action) == engine.RolePlansRotation }

// Rotates reports whether an operation was part of a rotation of keys.
func Rotates(past *history.Rollback) bool {
	for _, ran := range past.Actions {
		if slices.ContainsFunc(ran, plansRotation) {
			return true
		}
	}
	return false
}

// StageBack is the value of --set with which a playbook backs out of its rotation.
const StageBack = "stage=back"

// keyChange is one entry of the output rotations of plan-rotation.
type keyChange struct {
	Name   string `json:"name"`
	Target string `json:"target"` // the key that is to remain, as PEM; empty if it is yet to be made
	Other  string `json:"other"`  // the key that is to go; empty if it is gone from all masters
	Back   bool   `json:"back"`   // whether the run backs out; releases up to 0.4.0 do not say
}

// keyChanges returns the output rotations, given as the action returns it or as a log has it.
func keyChanges(outputs any) []keyChange {
	var decoded struct {
		Rotations []keyChange `json:"rotations"`
	}
	data, err := json.Marshal(outputs)
	if err != nil || json.Unmarshal(data, &decoded) != nil {
		return nil
	}
	return decoded.Rotations
}

// keyID returns the SHA-256 of the public key in a PEM certificate or public key, or "" if there is none.
func keyID(text string) string {
	block, _ := pem.Decode([]byte(text))
	if block == nil {
		return ""
	}
	key := block.Bytes
	if cert, err := x509.ParseCertificate(block.Bytes); err == nil {
		key = cert.RawSubjectPublicKeyInfo
	}
	sum := sha256.Sum256(key)
	return hex.EncodeToString(sum[:])
}

// Rotation is what the logs of an operation say about the keys that it has rotated.
type Rotation struct {
	run    string
	oldKey map[string]string   // by CA: the key that the rotation replaces; missing if that was already dropped
	keys   map[string][]string // by CA: the old and the new key, as far as the logs name them
}

// RotationOf returns the keys that an operation has rotated. first is its first attempt.
func RotationOf(first *history.Run, activity engine.Activity) *Rotation {
	r := &Rotation{run: first.ID, oldKey: map[string]string{}, keys: map[string][]string{}}
	// The logs of releases up to 0.4.0 show the direction only by this flag.
	wentBack := slices.Contains(first.Origin.Invocation.Set, StageBack)
	for _, outputs := range activity.Outputs {
		if plansRotation(outputs.Action) {
			r.addPlannedKeys(keyChanges(outputs.Values), wentBack)
		}
	}
	for _, command := range activity.Commands {
		r.addKeptKey(command.Action, command.Line)
	}
	for _, file := range activity.Files {
		r.addKeptKey(file.Action, file.Path)
	}
	return r
}

// addPlannedKeys notes the keys that plan-rotation has found. wentBack is set if the operation had the stage back itself.
func (r *Rotation) addPlannedKeys(changes []keyChange, wentBack bool) {
	for _, change := range changes {
		old, fresh := keyID(change.Other), keyID(change.Target)
		if wentBack || change.Back {
			old, fresh = fresh, old
		}
		r.oldKey[change.Name] = old
		r.keys[change.Name] = append(r.keys[change.Name], old, fresh)
	}
}

// keptKey matches the file in which a rotation keeps a key. A key that the run has made is not among
// the outputs of plan-rotation, so the log only names it in this way.
var keptKey = lazy.Regexp(`/rotation/([a-z-]+)\.([0-9a-f]{64})\.key`)

// addKeptKey notes the key whose file is named in a path or a command line of an action that stores keys.
func (r *Rotation) addKeptKey(action, text string) {
	if actions.RoleOf(action) != engine.RoleStoresKeys {
		return
	}
	if match := keptKey().FindStringSubmatch(text); match != nil {
		ca, id := match[1], match[2]
		r.keys[ca] = append(r.keys[ca], id)
	}
}

// includes reports whether a change that the stage back has planned undoes this rotation, and no other.
func (r *Rotation) includes(back keyChange) bool {
	old, fresh := keyID(back.Target), keyID(back.Other)
	if r.oldKey[back.Name] != old {
		return false
	}
	if fresh == "" { // No master trusts the new key, so only its files are left to remove.
		return true
	}
	// After a rotation was backed out, the next one begins with the same old key.
	isThirdKey := func(id string) bool { return !slices.Contains([]string{"", old, fresh}, id) }
	return !slices.ContainsFunc(r.keys[back.Name], isThirdKey)
}

// Restrict makes plan-rotation fail if the hosts are in another rotation than this one.
func (r *Rotation) Restrict(registry engine.Registry) {
	for name, spec := range registry {
		if spec.Role != engine.RolePlansRotation {
			continue
		}
		newAction := spec.New
		spec.New = func(w engine.Workspace) engine.Action { return &ownRotationOnly{newAction(w), r} }
		registry[name] = spec
	}
}

// ownRotationOnly is the action plan-rotation in a rollback.
type ownRotationOnly struct {
	engine.Action
	own *Rotation
}

var (
	_ engine.Parametric = (*ownRotationOnly)(nil)
	_ engine.Validator  = (*ownRotationOnly)(nil)
)

// Arguments implements engine.Parametric.
func (a *ownRotationOnly) Arguments() any { return a.Action }

// Validate implements engine.Validator.
func (a *ownRotationOnly) Validate() error {
	if validator, ok := a.Action.(engine.Validator); ok {
		return validator.Validate()
	}
	return nil
}

// Check implements engine.Action.
func (a *ownRotationOnly) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	res, err := a.Action.Check(ctx, p)
	if err != nil {
		return res, err
	}
	for _, change := range keyChanges(res.Outputs) {
		if !a.own.includes(change) {
			return engine.Result{}, display.Errorf("the hosts are in another rotation of %s than that of run %s, and a rollback undoes only its own; "+
				"'certbook check' shows how to go on with the present one", change.Name, a.own.run)
		}
	}
	return res, nil
}
