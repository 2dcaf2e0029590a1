package view

import (
	"slices"

	"certbook/cmd/internal/fleet"
)

// Expired returns the clusters with a certificate that has expired by now, or that a check has found not to work.
func (d *FleetDocument) Expired() (clusters []string) {
	for _, c := range d.Clusters {
		hasEnded := !c.Expires.IsZero() && c.Expires.Before(d.Time)
		mayOnlyEndSoon := c.Urgent || slices.Contains(d.starving, c.Name)
		if hasEnded || c.State == string(fleet.Urgent) && !mayOnlyEndSoon {
			clusters = append(clusters, c.Name)
		}
	}
	return clusters
}
