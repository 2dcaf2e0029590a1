package work

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"time"

	"certbook/cmd/internal/fleet"
	"certbook/engine/system"
)

// waiver is what a cluster's run directory stores about --dismiss, apart from the records of its changes.
type waiver struct {
	InForce bool `json:"in_force"`
}

func (c Cluster) waiverFile() string { return filepath.Join(c.RunDir, "dismissed.json") }

// Dismiss stores that a person has decided to go on without the cluster, and without the proof of its changes.
func (c Cluster) Dismiss() error {
	changes, err := c.changes()
	for _, ch := range changes {
		if ch.unproven() || ch.hasFailed() {
			err = errors.Join(err, ch.prove(proofDismissed))
		}
	}
	return errors.Join(err, c.setWaived(true))
}

// WasSettledSince reports whether somebody has dismissed the cluster after a time, or a run has left it fine.
// It connects to no host.
func (c Cluster) WasSettledSince(t time.Time) bool {
	if info, err := os.Stat(c.waiverFile()); err == nil && info.ModTime().After(t) {
		return true
	}
	report, _, isNewer := c.Since(t)
	return isNewer && report.Outcome == fleet.Fine
}

// isWaived returns [fleet.Standing.Waived].
func (c Cluster) isWaived(changes []*change) bool {
	data, err := os.ReadFile(c.waiverFile())
	if err != nil { // 0.4.0 has stored a dismissal only with the change.
		return len(changes) > 0 && changes[len(changes)-1].dismissedInPlace()
	}
	var w waiver
	return json.Unmarshal(data, &w) == nil && w.InForce
}

func (c Cluster) setWaived(inForce bool) error {
	data, err := json.Marshal(waiver{InForce: inForce})
	if err != nil {
		return err
	}
	return system.Replace(c.waiverFile(), data, 0o600)
}
