package certs

import (
	"slices"
	"time"

	"certbook/actions/kube"
)

// TooLateAt returns the certificates for which a renewal at some time would come too late, and when the first of them
// expires. It is the one rule by which work that is held back becomes urgent.
func (e Expiry) TooLateAt(renewal time.Time) (names []string, first time.Time) {
	first = renewal
	for _, c := range e.Certificates {
		end, err := time.Parse(time.RFC3339, c.NotAfter)
		if err != nil || end.After(renewal) || !c.failsWithoutRenewal() {
			continue
		}
		names = append(names, c.Name)
		if end.Before(first) {
			first = end
		}
	}
	return names, first
}

// failsWithoutRenewal reports whether something fails when the certificate expires, unless a run renews it.
func (c Certificate) failsWithoutRenewal() bool {
	renewsItself := c.RenewedBy == kube.ByKubelet && !c.External
	isHarmless := c.RenewedBy == kube.ByRestart && !slices.Contains(c.UsedBy, kube.APIServer)
	isUnusedAndForeign := c.RenewedBy == kube.ByIssuer && !c.External && len(c.UsedBy) == 0
	isOfOtherHost := c.Address != ""
	return kube.State(c.State) != kube.Unused && !isOfOtherHost && !renewsItself && !isHarmless && !isUnusedAndForeign
}
