package certs

import (
	"slices"

	"certbook/actions/kube"
	"certbook/actions/node"
)

// WithUses returns e with the state of certificates as processes use them: a good certificate on
// disk is stale or refused if its process uses another one.
func (e Expiry) WithUses(uses []node.Use) Expiry {
	e.Certificates = slices.Clone(e.Certificates)
	for _, u := range uses {
		if usage := kube.Usage(u.State); usage != kube.Stale && usage != kube.Refused {
			continue
		}
		for i, c := range e.Certificates {
			good := []string{string(kube.OK), string(kube.Due), string(kube.Stale)}
			worse := c.State == string(kube.Due) && u.State == string(kube.Stale)
			if c.Path == u.Path && !c.IsCA && slices.Contains(good, c.State) && !worse {
				e.Certificates[i].State = u.State
			}
		}
	}
	return e
}

// Urgency is how soon somebody has to act on a certificate.
type Urgency int

// The urgencies, from the least to the greatest.
const (
	Fine   Urgency = iota
	Needed         // due, missing, unreadable, broken or stale
	Urgent         // something is broken, or will be after a restart
)

// Urgency returns the greatest urgency of the certificates. An expired certificate that only
// its issuer can renew and that nothing uses does not count: CheckExpiry reports it as a
// finding.
func (e Expiry) Urgency() Urgency {
	most := Fine
	for _, c := range e.Certificates {
		switch c.State {
		case string(kube.Expired), string(kube.NotYetValid), string(kube.Refused):
			if c.RenewedBy != kube.ByIssuer || c.External || len(c.UsedBy) > 0 {
				return Urgent
			}
		case string(kube.Due), string(kube.Missing), string(kube.Unreadable), string(kube.Broken), string(kube.Stale):
			most = Needed
		}
	}
	return most
}

// Unproven returns the uses that do not match the certificate on disk.
func Unproven(uses []node.Use) []node.Use {
	return slices.DeleteFunc(slices.Clone(uses), func(u node.Use) bool {
		return kube.Usage(u.State) == kube.Current || kube.Usage(u.State) == kube.ByVersion
	})
}

// describeUse says what is wrong with one of them.
func describeUse(u node.Use) string { return u.Component + ": " + u.Reason }
