package status

import (
	"testing"
	"time"

	"certbook/actions/certs"

	"github.com/stretchr/testify/require"
)

func TestStatusKeepsTheEndOfOldCopies(t *testing.T) {
	end := now.Add(240 * time.Hour)
	said := "note          kubeconfigs copied from the old admin.conf expire on " + end.Format("2 Jan 2006, 15:04 UTC")
	afterRenewal := func() *machine {
		m, rep := newMachine(t), renewed()
		done := &rep.Steps["m1"][0].Done[0]
		done.Subject, done.Before = "admin.conf", map[string]string{"not_after": end.Format(time.RFC3339), "serial": "1f", "sha256": "ab"}
		m.run(rep)
		m.check(found(true, 365))
		m.run(found(true, 365))
		require.Contains(t, m.text(), said)
		require.Contains(t, m.text(), allIsWell)
		return m
	}
	m := afterRenewal()
	m.now = end.Add(time.Second)
	require.NotContains(t, m.text(), "kubeconfigs copied")

	m = afterRenewal()
	m.check(withOutputs(found(true, 365), func(e *certs.Expiry) { e.Certificates[0].SHA256 = "ab" }))
	require.NotContains(t, m.text(), "kubeconfigs copied", "a rollback has brought it back")
}
