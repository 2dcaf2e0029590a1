package status

import (
	"testing"
	"time"

	"certbook/actions/certs"
	"certbook/actions/certs/overview"
	"certbook/engine"

	"github.com/stretchr/testify/assert"
)

func TestHasProblemOn(t *testing.T) {
	read := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	due := read.AddDate(0, 0, 10)
	found := &certs.Expiry{
		DueWithin: "30d", NextDue: due.Format(time.RFC3339),
		Certificates: []certs.Certificate{{Name: "etcd-peer", State: "ok", NotAfter: due.AddDate(0, 0, 30).Format(time.RFC3339)}},
	}
	cluster := Cluster{Checked: read, Hosts: []overview.HostCheck{
		{Host: "healthy", Expiry: found},
		{Host: "damaged", Expiry: found, Findings: []engine.Finding{{What: "its key does not match"}}},
		{Host: "unread", Error: "no route to host"},
	}}

	assert.False(t, cluster.HasProblemOn("healthy", due.Add(-time.Hour)))
	assert.True(t, cluster.HasProblemOn("healthy", due.Add(time.Hour)), "its certificate has become due")
	assert.True(t, cluster.HasProblemOn("damaged", read))
	assert.False(t, cluster.HasProblemOn("unread", read))
	assert.False(t, cluster.HasProblemOn("unknown", read))
}
