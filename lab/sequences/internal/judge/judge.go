// Package judge compares the files of a cluster before and after each command, and reports which
// of these rules the command has broken:
//
//   - Rule 1: a peer that accepted a master before still accepts it.
//   - Rule 2: the last copy of a trusted key is not removed.
//   - Rule 4: a rollback undoes only its own operation.
//   - Rule 5: a dropped key is never trusted again, even if a master was restored from a backup that has it.
//
// It also reads what Certbook has said about the command:
//
//   - Rule 9: no stated expiry is later than the true one.
//   - Rule 10: neither the status nor the metrics call a cluster fine in which a command has seen a problem.
//   - Rule 11: no file changes or goes that the plan has not named.
//   - Rule 12: each warning of a run is in its summary.
//   - Rule 13: an advised command works for the user who reads it.
//   - Rule 14: the status lists the cluster once, and calls it fine after a check of all masters that has found nothing.
//
// It imports only the standard library, so that it cannot share a mistake with Certbook.
package judge

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
)

// Judge follows the files of one cluster.
type Judge struct {
	dir      string
	now      *snapshot
	before   *snapshot           // the one before now
	accepted map[acceptance]bool // in now
	signed   map[keyID]bool      // the keys that have ever been a master's signing key
	dropped  map[keyID]bool      // the keys that a command has taken out of the trust of all masters
	restored map[string]bool     // the masters that the test has restored, until they agree with the others again

	lastTrusted map[place][]keyID // what each authority's public file had when it was last readable

	known map[string]*knowledge // by run directory
}

// Operation is a run, together with the runs that resume it.
type Operation struct {
	Rotates bool       // It is a stage of a rotation, or the rollback of one.
	Undoes  *Operation // It is the rollback of that operation.

	after     *snapshot
	changed   map[place]bool
	knownKeys map[keyID]bool // the keys that were trusted before or after any of its runs
}

// New reads the masters, each of which has its root directory below dir.
func New(dir string, masters []string) (*Judge, error) {
	j := &Judge{dir: dir, now: &snapshot{masters: masters}, signed: map[keyID]bool{}, dropped: map[keyID]bool{}, restored: map[string]bool{}}
	j.known, j.lastTrusted = map[string]*knowledge{}, map[place][]keyID{}
	return j, j.Accept()
}

// NoteRestored tells the judge that the test has given a master the files of an earlier moment.
func (j *Judge) NoteRestored(master string) { j.restored[master] = true }

// Accept reads the masters without judging them, after the test itself has removed or moved files.
func (j *Judge) Accept() error {
	now, err := j.now.next(j.dir, ".")
	if err != nil {
		return err
	}
	j.before, j.now = j.now, now
	for _, k := range j.known {
		k.allowFor(j.before, now)
	}
	j.accepted = now.acceptances()
	for key := range now.trusted() {
		if !j.signed[key] { // The first stage of a rotation has failed, and is repeated with the same new key.
			delete(j.dropped, key)
		}
	}
	if len(j.Refusals()) == 0 {
		clear(j.restored)
	}
	for _, master := range now.masters {
		for _, authority := range Authorities {
			for _, key := range now.keys(place{master, authority.Key}) {
				j.signed[key] = true
			}
			if keys := now.keys(place{master, authority.Trusted}); len(keys) > 0 {
				j.lastTrusted[place{master, authority.Trusted}] = keys
			}
		}
	}
	return nil
}

// Check reads the masters after a run of an operation, and returns the violations of the rules.
func (j *Judge) Check(op *Operation) ([]string, error) {
	before := j.now
	acceptedBefore := j.protected()
	droppedBefore := j.revoked()
	if op.Undoes != nil {
		droppedBefore = maps.Clone(j.dropped)
	}
	if err := j.Accept(); err != nil {
		return nil, err
	}
	after := j.now

	var violations []string
	for a := range acceptedBefore {
		if !j.accepted[a] {
			violations = append(violations, "rule 1: "+a.String())
		}
	}
	violations = append(violations, lostKeys(before, after, droppedBefore)...)
	if op.Undoes != nil {
		violations = append(violations, op.Undoes.foreignChanges(before, after)...)
	}
	violations = append(violations, trustedAgain(before, after, droppedBefore)...)

	trustedAfter := after.trusted()
	for key := range before.trusted() {
		if _, still := trustedAfter[key]; !still {
			j.dropped[key] = true
		}
	}
	op.record(before, after)
	slices.Sort(violations)
	return violations, nil
}

// CheckMeanwhile returns the violations that can be seen while a command is still running, which
// the command's own rollback might hide later. A file that is missing or does not fit its key is
// none: the command may be replacing it at this moment.
func (j *Judge) CheckMeanwhile() ([]string, error) {
	now, err := j.now.next(j.dir, configDir, kubeletDir, ServiceDir)
	if err != nil {
		return nil, err
	}
	violations := trustedAgain(j.now, now, j.revoked())
	accepted := now.acceptances()
	for a := range j.protected() {
		if !accepted[a] && now.isComplete(a) {
			violations = append(violations, "rule 1: for a while, "+a.String())
		}
	}
	slices.Sort(violations)
	return violations, nil
}

// protected returns the acceptances that rule 1 is about. Restored masters may accept each other by a revoked key,
// which has to end when the first of them is repaired.
func (j *Judge) protected() map[acceptance]bool {
	protected := maps.Clone(j.accepted)
	maps.DeleteFunc(protected, func(a acceptance, _ bool) bool {
		return j.restored[a.verifier.master] && j.restored[a.presented.master]
	})
	return protected
}

// revoked returns the dropped keys that have ever signed. The others are those of a first stage
// that has failed, which a rotation may repeat with the same new key.
func (j *Judge) revoked() map[keyID]bool {
	keys := maps.Clone(j.dropped)
	maps.DeleteFunc(keys, func(key keyID, _ bool) bool { return !j.signed[key] })
	return keys
}

// lostKeys checks rule 2.
func lostKeys(before, after *snapshot, dropped map[keyID]bool) []string {
	var violations []string
	copiesBefore, copiesAfter := before.copies(), after.copies()
	for key, trustedIn := range after.trusted() {
		was, existed := copiesBefore[key]
		if _, exists := copiesAfter[key]; existed && !exists && !dropped[key] {
			violations = append(violations, fmt.Sprintf("rule 2: %s trusts the key %s, whose last copies are gone, such as %s", trustedIn, key, was))
		}
	}
	return violations
}

// trustedAgain checks rule 5 for the authorities, for the CAs in kubeconfigs, and for the files of the service.
func trustedAgain(before, after *snapshot, dropped map[keyID]bool) []string {
	var violations []string
	for _, at := range changedFiles(before, after) {
		for _, key := range after.reliedOn(at) {
			// A restored master may copy a key between its own files until it is repaired.
			wasTrusted := slices.Contains(before.reliedOn(at), key) || before.isTrustedBy(at.master, key)
			if dropped[key] && !wasTrusted {
				violations = append(violations, fmt.Sprintf("rule 5: %s trusts the dropped key %s again", at, key))
			}
		}
	}
	return violations
}

// Revoked returns the files that still rely on a dropped key.
func (j *Judge) Revoked() []string {
	var files []string
	revoked := j.revoked()
	for at := range j.now.files {
		if slices.ContainsFunc(j.now.reliedOn(at), func(key keyID) bool { return revoked[key] }) {
			files = append(files, fmt.Sprintf("revoked: %s relies on a dropped key", at))
		}
	}
	slices.Sort(files)
	return files
}

// foreignChanges checks the first half of rule 4: it returns what a rollback of op has changed
// although it does not belong to op.
func (op *Operation) foreignChanges(before, after *snapshot) []string {
	var violations []string
	for _, at := range changedFiles(before, after) {
		had := before.keys(at)
		keysChanged := isAuthority(at.file) && len(had) > 0 && !slices.Equal(had, after.keys(at))
		isForeign := func(key keyID) bool { return !op.knownKeys[key] }
		switch {
		case op.Rotates:
			// To back out of a rotation undoes all of its stages, and issues new certificates.
			if keysChanged && slices.ContainsFunc(had, isForeign) {
				violations = append(violations, fmt.Sprintf("rule 4: the rollback has changed %s, which had the keys of another rotation", at))
			}
		case !op.changed[at]:
			violations = append(violations, fmt.Sprintf("rule 4: the rollback has changed %s, which the operation had not", at))
		case keysChanged && !slices.Equal(had, op.after.keys(at)):
			violations = append(violations, fmt.Sprintf("rule 4: the rollback has changed the keys in %s, which a rotation had changed since", at))
		}
	}
	return violations
}

// record notes what a run of the operation has done.
func (op *Operation) record(before, after *snapshot) {
	if op.after == nil {
		op.changed = map[place]bool{}
		op.knownKeys = map[keyID]bool{}
	}
	op.after = after
	for _, at := range changedFiles(before, after) {
		op.changed[at] = true
	}
	for _, s := range []*snapshot{before, after} {
		for key := range s.trusted() {
			op.knownKeys[key] = true
		}
	}
}

// Changed reports whether the operation has changed a file that the components read.
func (op *Operation) Changed() bool { return len(op.changed) > 0 }

// changedFiles returns the files that were created, changed or removed.
func changedFiles(before, after *snapshot) []place {
	var changed []place
	for at, data := range after.files {
		if !bytes.Equal(data, before.files[at]) {
			changed = append(changed, at)
		}
	}
	for at := range before.files {
		if _, exists := after.files[at]; !exists {
			changed = append(changed, at)
		}
	}
	return changed
}

func isAuthority(file string) bool {
	return slices.ContainsFunc(Authorities, func(a Authority) bool { return file == a.Trusted || file == a.Key })
}

// Stage is how far the present rotation of an authority has come.
type Stage int

// The stages of a rotation.
const (
	NotRotating Stage = iota
	TrustsBoth        // The old key still signs.
	SignsWithNew
)

// Stage returns the stage of the master that is furthest in the rotation of an authority.
func (j *Judge) Stage(authority Authority) Stage { return j.stage(authority, j.now.keys) }

// StageBeforeLoss is like Stage, but a public file that is lost counts as it was. To put it back is no new stage.
func (j *Judge) StageBeforeLoss(authority Authority) Stage {
	return j.stage(authority, func(at place) []keyID { return j.lastTrusted[at] })
}

func (j *Judge) stage(authority Authority, keysIn func(place) []keyID) Stage {
	stage := NotRotating
	for _, master := range j.now.masters {
		keys := keysIn(place{master, authority.Trusted})
		switch {
		case len(keys) < 2:
		case j.signed[keys[1]]: // The old key has moved to the second place.
			return SignsWithNew
		default:
			stage = TrustsBoth
		}
	}
	return stage
}

// Dropped returns how many keys the commands have taken out of the trust of all masters.
func (j *Judge) Dropped() int { return len(j.dropped) }
