package pki

import (
	"cmp"
	"slices"
	"time"
)

// Candidate is what ChooseSource needs to know about a CA on one host. A fact that the caller does not
// have is left at its zero value on all candidates, and then decides nothing.
type Candidate struct {
	KeyID         string    // The ID of the CA's key.
	Damaged       bool      // The host's files must be restored before others can get them.
	Signed        int       // How many of the host's certificates the CA has signed.
	Written       time.Time // When the host got the CA.
	NotAfter      time.Time // When the host's certificate of the CA expires.
	HasPrivateKey bool
}

// support is the evidence that a cluster uses a key, summed up over the hosts on which it is intact.
type support struct {
	hosts, signed int
	since         time.Time
}

// ChooseSource returns the host that has the right version of a CA. check, restore-ca, extend-ca and the
// renewal of etcd all use this rule, so that a run does what check has advised.
//
// An intact CA is better than a damaged one. Of several keys, the right one is that of most hosts, then
// the one that has signed most, then the oldest. Of several hosts with that key, it is the one whose
// certificate lasts longest, then one with the private key, then the first. hosts must not be empty.
func ChooseSource[Host any](hosts []Host, describe func(Host) Candidate) Host {
	byKey := map[string]support{}
	for _, host := range hosts {
		c := describe(host)
		if c.Damaged {
			continue
		}
		s, known := byKey[c.KeyID]
		if !known || c.Written.Before(s.since) {
			s.since = c.Written
		}
		s.hosts++
		s.signed += c.Signed
		byKey[c.KeyID] = s
	}
	return slices.MaxFunc(hosts, func(x, y Host) int {
		a, b := describe(x), describe(y)
		forA, forB := byKey[a.KeyID], byKey[b.KeyID]
		return cmp.Or(
			preferTrue(!a.Damaged, !b.Damaged),
			cmp.Compare(forA.hosts, forB.hosts),
			cmp.Compare(forA.signed, forB.signed),
			forB.since.Compare(forA.since),
			a.NotAfter.Compare(b.NotAfter),
			preferTrue(a.HasPrivateKey, b.HasPrivateKey),
		)
	})
}

// preferTrue compares two truth values so that true is the greater one.
func preferTrue(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}
