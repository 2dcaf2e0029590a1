package kubeconfig

import "crypto/x509"

// Older returns the certificates in a kubeconfig that are older versions of admin: for the
// same client and from the same CA, but expiring earlier. Then the kubeconfig is a copy of
// admin.conf that was not updated after a renewal.
func (k Kubeconfig) Older(admin *x509.Certificate, ca []*x509.Certificate) []*x509.Certificate {
	var list []*x509.Certificate
	for _, u := range k.Users {
		leaf, err := u.Leaf()
		if err != nil {
			continue
		}
		isSameClient := leaf.Subject.CommonName == admin.Subject.CommonName && sameIssuer(leaf, admin, ca)
		isOlder := leaf.SerialNumber.Cmp(admin.SerialNumber) != 0 && leaf.NotAfter.Before(admin.NotAfter)
		if isSameClient && isOlder {
			list = append(list, leaf)
		}
	}
	return list
}

// OfSameClient returns the certificates in a kubeconfig that [MergeUser] would replace by admin: those with its
// identity, and from the same CA.
func (k Kubeconfig) OfSameClient(admin *x509.Certificate, ca []*x509.Certificate) []*x509.Certificate {
	var list []*x509.Certificate
	for _, u := range k.Users {
		leaf, err := u.Leaf()
		if err == nil && SameIdentity(leaf, admin) && sameIssuer(leaf, admin, ca) {
			list = append(list, leaf)
		}
	}
	return list
}
