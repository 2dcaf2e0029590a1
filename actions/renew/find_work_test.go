package renew

import (
	"testing"
	"time"

	"certbook/actions/kube"
	"certbook/actions/node/nodetest"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

func TestFindWork(t *testing.T) {
	touch := func(n *nodetest.FakeNode, _ nodetest.Pair, _ time.Time) {
		f, _ := n.File("/etc/kubernetes/scheduler.conf")
		n.Put("/etc/kubernetes/scheduler.conf", f.Data)
	}
	month, renewal := schema.Duration(30*nodetest.Day), work{WillChange: true, NeedsBackup: true, NeedsRenewal: true}
	for name, c := range map[string]struct {
		ask    findWork
		change change
		want   work
	}{
		"nothing":          {},
		"due":              {ask: findWork{Before: month}, want: renewal},
		"other names":      {ask: findWork{Before: month, Names: []string{"etcd-peer"}}},
		"forced":           {ask: findWork{Force: true}, want: renewal},
		"only a restart":   {change: touch, want: work{WillChange: true}},
		"but no restarts":  {ask: findWork{Restart: "none"}, change: touch},
		"the kubelet":      {change: damage("/etc/kubernetes/kubelet.conf"), want: work{WillChange: true, NeedsBackup: true}},
		"a lost key":       {change: remove(apiserver + ".key"), want: work{WillChange: true, NeedsBackup: true, NeedsRenewal: true, Damaged: true}},
		"missing, skipped": {ask: findWork{Missing: "skip"}, change: remove(apiserver + ".crt")},
		"an external CA":   {ask: findWork{Before: month}, change: remove(pkiDir + "ca.key"), want: work{WillChange: true, NeedsBackup: true, External: []string{"apiserver"}}},
	} {
		t.Run(name, func(t *testing.T) {
			n, ca, now := master(t)
			nodetest.Systemd(n.Fake, "kubelet")
			n.Advance(time.Minute)
			if c.change != nil {
				c.change(n, ca, now)
			}
			res, err := c.ask.Check(t.Context(), n)
			require.NoError(t, err)
			c.want.External = append([]string{}, c.want.External...)
			c.want.Summary.Due = c.want.NeedsRenewal || len(c.want.External) > 0
			require.Equal(t, c.want, res.Outputs)
		})
	}
}

// TestEndsBefore has the days left of a certificate, and of one that must be signed elsewhere.
func TestEndsBefore(t *testing.T) {
	now := time.Now()
	left := func(days int) (f kube.Found) {
		f.Vital, f.Chain = true, append(f.Chain, nodetest.Issue(t, nil, "x", now.AddDate(-1, 0, 0), now.AddDate(0, 0, days)).Cert)
		return f
	}
	for days, want := range map[[2]int]bool{{-1, 20}: true, {5, 20}: true, {20, 20}: false, {25, 20}: false, {-9, -1}: false} {
		require.Equal(t, want, (&target{Found: left(days[0])}).cannotWaitFor([]kube.Found{left(days[1])}, now), days)
	}
}
