package pki

import (
	"crypto/x509"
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
	for _, old := range c.Before.publicFiles() {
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

// RestoredFile is a file of any service whose old version a rollback would bring back.
type RestoredFile struct {
	Path     string
	Now, Old Bundle // The certificates in the two versions.
}

// CrossesRotation reports whether a rotation may have changed the file since its old version.
func (f RestoredFile) CrossesRotation() bool {
	showsRotation := func(m Member) bool {
		return m.Rotated() || m.Cert != nil && markForm().MatchString(m.Cert.Issuer.SerialNumber)
	}
	return len(f.Old) > 0 && slices.ContainsFunc(slices.Concat(f.Now, f.Old), showsRotation)
}

// Check returns an error if the old version has a CA that a rotation has dropped, or a certificate of such a CA.
// hosts are this host and its peers.
func (f RestoredFile) Check(hosts []Credentials) error {
	for _, name := range []string{ClusterCA, EtcdCA, FrontProxyCA} {
		var trusted Bundle
		for _, host := range withoutWorkers(hosts) {
			trusted = append(trusted, host.bundleOf(name)...)
		}
		isOfCluster := func(m Member) bool {
			return m.Cert != nil && trusted.vouchesFor(Identity{Chain: []*x509.Certificate{m.Cert}}, anyTime)
		}
		// A rotation keeps the common name of a CA.
		isOfDroppedCA := func(m Member) bool {
			hasItsName := m.Cert != nil && len(trusted) > 0 && m.Cert.Issuer.CommonName == trusted[0].commonName()
			return hasItsName && !isOfCluster(m) && f.Now.Index(m.ID) < 0
		}
		if slices.ContainsFunc(f.Now, isOfCluster) && slices.ContainsFunc(f.Old, isOfDroppedCA) {
			return display.Errorf("the old version of %s depends on a key of %s that a rotation has revoked; "+
				"no option overrides this, so keep the present file", f.Path, name)
		}
	}
	return nil
}
