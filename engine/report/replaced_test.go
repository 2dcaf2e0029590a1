package report_test

import (
	"testing"
	"time"

	"certbook/engine"
	"certbook/engine/report"

	"github.com/stretchr/testify/require"
)

func TestCopiesOfReplacedCertificates(t *testing.T) {
	rep := renewed(3)
	replace := func(host, file, end string, status engine.Status) {
		before := map[string]string{"not_after": end, "serial": "100", "sha256": "ab"}
		done := engine.Change{Subject: file, Before: before, After: map[string]string{"sha256": "cd"}}
		rep.Steps[host] = append(rep.Steps[host], &engine.StepReport{Status: status, Done: []engine.Change{done}})
	}
	said := func(now time.Time) []report.Line { return report.Copies(report.ReplacedIn(rep), now, report.Style{}) }
	replace("m1", "scheduler.conf", "2026-11-25T08:00:00Z", engine.StatusChanged)
	replace("m3", "admin.conf", "2026-11-25T08:00:00Z", engine.StatusReverted)
	require.Empty(t, said(rep.Ended))

	replace("m1", "super-admin.conf", "2026-12-09T08:00:00Z", engine.StatusChanged)
	replace("m2", "admin.conf", "2026-12-01T08:30:59Z", engine.StatusChanged)
	end := time.Date(2026, 12, 1, 8, 30, 59, 0, time.UTC)
	require.Equal(t, report.Replaced{Host: "m2", Name: "admin.conf", NotAfter: end, Serial: "SN=256", CredentialID: "X509SHA256=ab"}, report.ReplacedIn(rep)[1])
	require.Contains(t, said(rep.Ended)[0].Text,
		"from the old admin.conf, super-admin.conf start expiring on 1 Dec 2026, 08:30 UTC;")
	require.Contains(t, said(end.AddDate(0, 1, 0))[0].Text, " started expiring on 1 Dec 2026")
	require.Contains(t, report.Deeds(rep), said(rep.Ended)[0])
}
