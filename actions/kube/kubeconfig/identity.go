package kubeconfig

import (
	"crypto/x509"
	"slices"
)

// Groups returns the Kubernetes groups of a client certificate, sorted and each once.
func Groups(client *x509.Certificate) []string {
	return slices.Compact(slices.Sorted(slices.Values(client.Subject.Organization)))
}

// SameIdentity reports whether a new client certificate is for the same user and groups as an old one,
// so that it can take the place of the old one without giving anybody more rights.
//
// kubeadm 1.29 has moved admin.conf from the group system:masters to kubeadm:cluster-admins, which has
// no more rights. A copy from before that upgrade is still the same administrator.
func SameIdentity(old, fresh *x509.Certificate) bool {
	if old == nil || fresh == nil || old.Subject.CommonName != fresh.Subject.CommonName {
		return false
	}
	oldGroups, newGroups := Groups(old), Groups(fresh)
	movedByKubeadm := slices.Equal(oldGroups, []string{"system:masters"}) && slices.Equal(newGroups, []string{"kubeadm:cluster-admins"})
	return movedByKubeadm || slices.Equal(oldGroups, newGroups)
}
