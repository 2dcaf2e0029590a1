package pki

import (
	"slices"

	"certbook/schema/display"
)

// undoesRotation says how a rollback would undo a rotation, or returns "". Only the stage back may do that,
// and nothing makes a dropped key trusted again.
func (c Change) undoesRotation(peers []Credentials) string {
	if !c.isRollback() {
		return ""
	}
	for _, file := range c.After.trustFiles() {
		trusted := c.trustedNow(file.CA, peers)
		for _, m := range c.addedTo(file) {
			if c.wasDropped(m, trusted) {
				return display.Message("%s would trust a key again that a rotation has dropped", file.Path)
			}
		}
	}
	for _, old := range c.Before.CAFiles {
		stage := old.Trusts.Stage()
		leavesStage := stage != "" && c.After.bundleOf(old.CA).Stage() != stage
		if leavesStage && c.Kind == ForcedRollback {
			return display.Message("%s would lose what a later rotation has done, and a rollback undoes only its own run", old.Path)
		}
	}
	return ""
}

// trustedNow returns the keys of a CA that this host trusts. If it has lost that file, its peers tell.
func (c Change) trustedNow(ca string, peers []Credentials) Bundle {
	if own := c.Before.bundleOf(ca); len(own) > 0 {
		return own
	}
	var theirs Bundle
	for _, peer := range withoutWorkers(peers) {
		theirs = append(theirs, peer.bundleOf(ca)...)
	}
	return theirs
}

// wasDropped reports whether a rotation has removed a key from those that are trusted.
func (c Change) wasDropped(m Member, trusted Bundle) bool {
	if trusted.Index(m.ID) >= 0 {
		return false
	}
	if c.Kind == ForcedRollback {
		// Several rotations may have followed the run, and each key only names the one before it.
		return slices.ContainsFunc(trusted, m.mayBeRelated)
	}
	// The run itself has removed the key. If the host's certificates need it, that was an accident and no drop.
	needed := slices.ContainsFunc(c.Before.Identities, func(id Identity) bool {
		return !id.Unmanaged && (Bundle{m}).vouchesFor(id, anyTime)
	})
	return !needed && slices.ContainsFunc(trusted, m.Related)
}

// mayBeRelated reports whether rotations may have led from one of two keys to the other. A rotation keeps
// the common name of a CA; keys of service accounts have no name.
func (m Member) mayBeRelated(other Member) bool {
	if !m.Rotated() && !other.Rotated() {
		return false
	}
	return m.commonName() == other.commonName()
}

func (m Member) commonName() string {
	if m.Cert == nil {
		return ""
	}
	return m.Cert.Subject.CommonName
}
