package report

import (
	"math/big"
	"slices"
	"time"

	"certbook/engine"
	"certbook/schema/display"
)

// copiedFiles are the kubeconfigs that people take to other machines, where no run can update them.
var copiedFiles = []string{"admin.conf", "super-admin.conf"}

// Replaced is the certificate of an administrator that a run has replaced. Copies of it fail when it expires.
type Replaced struct {
	Host         string    `json:"host" doc:"the control-plane node that had it"`
	Name         string    `json:"name" doc:"admin.conf or super-admin.conf"`
	NotAfter     time.Time `json:"not_after" doc:"when it expires"`
	Serial       string    `json:"serial" doc:"its serial number in decimal, as in the log of the API server"`
	CredentialID string    `json:"credential_id" doc:"its fingerprint, as in a Kubernetes audit log"`
}

// ReplacedIn returns those that a run has replaced, and has not rolled back.
func ReplacedIn(rep *engine.Report) (list []Replaced) {
	for _, host := range rep.Order {
		for _, step := range rep.Steps[host] {
			isInPlace := step.Status == engine.StatusChanged || step.Action == engine.ExpiryAction
			for _, c := range step.Done {
				end, err := time.Parse(time.RFC3339, c.Before["not_after"])
				serial, hasSerial := new(big.Int).SetString(c.Before["serial"], 16)
				isReplaced := isInPlace && c.After["sha256"] != c.Before["sha256"]
				if isReplaced && err == nil && hasSerial && slices.Contains(copiedFiles, c.Subject) {
					list = append(list, Replaced{host, c.Subject, end, "SN=" + serial.String(), "X509SHA256=" + c.Before["sha256"]})
				}
			}
		}
	}
	return list
}

// Copies returns one line that says when the copies of some certificates expire, or none if there are no certificates.
func Copies(list []Replaced, now time.Time, s Style) []Line {
	if len(list) == 0 {
		return nil
	}
	var names []string
	for _, r := range list {
		names = append(names, r.Name)
	}
	files := s.Names(slices.Compact(slices.Sorted(slices.Values(names))), 0)
	byEnd := func(a, b Replaced) int { return a.NotAfter.Compare(b.NotAfter) }
	first, last := slices.MinFunc(list, byEnd).NotAfter.UTC(), slices.MaxFunc(list, byEnd).NotAfter.UTC()

	day := s.Say("2 Jan 2006")
	when := first.Format(s.Say("%s, 15:04 UTC", day))
	var expiry string
	switch isOneDay := first.Format(day) == last.Format(day); {
	case isOneDay && last.Before(now):
		expiry = display.Message("kubeconfigs copied from the old %s expired on %s", files, when)
	case isOneDay:
		expiry = display.Message("kubeconfigs copied from the old %s expire on %s", files, when)
	case first.Before(now):
		expiry = display.Message("kubeconfigs copied from the old %s started expiring on %s", files, when)
	default:
		expiry = display.Message("kubeconfigs copied from the old %s start expiring on %s", files, when)
	}
	text := display.Message("%s; the new one is on the masters, and 'certbook kubeconfig' updates yours", expiry)
	return []Line{{s.Say("note"), s.Text(text)}}
}
