package certs

import (
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/engine"
	"certbook/engine/host/hosttest"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// The kubelet's own serving certificate and its key.
const (
	servingCrt = "/var/lib/kubelet/pki/kubelet.crt"
	servingKey = "/var/lib/kubelet/pki/kubelet.key"
)

// TestExpiredFindings reports what a renewal does not fix and, with Final, everything that
// has expired.
func TestExpiredFindings(t *testing.T) {
	const remove = "rm " + servingCrt + " " + servingKey + " && systemctl restart kubelet"
	for name, c := range map[string]struct {
		set           func(f *hosttest.Fake, ca nodetest.Pair, now time.Time)
		before, final []engine.Finding
	}{
		"what a run renews": {func(f *hosttest.Fake, ca nodetest.Pair, now time.Time) {
			for _, file := range []string{"apiserver", "etcd/peer"} {
				pair := nodetest.Issue(t, &ca, "x", now.Add(-nodetest.Day), now.Add(-time.Second))
				f.Put("/etc/kubernetes/pki/"+file+".crt", pair.CertPEM())
				f.Put("/etc/kubernetes/pki/"+file+".key", pair.KeyPEM(t))
			}
		}, nil, []engine.Finding{{Code: "certificate-expired", What: "apiserver, etcd-peer have expired", Cure: "certbook run renew", Renewal: true}}},
		"the kubelet's own, expired": {func(f *hosttest.Fake, _ nodetest.Pair, now time.Time) {
			putServing(t, f, nodetest.Issue(t, nil, "m1@1700000000", now.Add(-nodetest.Day), now.Add(-time.Second)))
		}, nil, []engine.Finding{{Code: "certificate-expired", What: "kubelet-server has expired", Cure: remove, Renewal: true}}},
		"the kubelet's own, due": {func(f *hosttest.Fake, _ nodetest.Pair, now time.Time) {
			putServing(t, f, nodetest.Issue(t, nil, "m1@1700000000", now.Add(-nodetest.Day), now.Add(nodetest.Day)))
		}, nil, []engine.Finding{{Code: "certificate-due", What: "kubelet-server expires 2026-01-03, and the kubelet does not renew it by itself", Cure: remove, Renewal: true}}},
		"a pair of which only the key is new": {func(f *hosttest.Fake, ca nodetest.Pair, now time.Time) {
			pair := nodetest.Issue(t, &ca, "x", now.Add(-nodetest.Day), now.Add(300*nodetest.Day))
			for _, file := range []string{"apiserver", "etcd/ca"} {
				f.Put("/etc/kubernetes/pki/"+file+".key", pair.KeyPEM(t))
			}
		}, nil, []engine.Finding{
			{Code: "certificate-broken", What: "/etc/kubernetes/pki/apiserver.crt does not match its private key /etc/kubernetes/pki/apiserver.key: what uses them will not start again", Cure: "certbook run renew", Renewal: true}, // the CA is left to the verdict
		}},
		"good": {func(*hosttest.Fake, nodetest.Pair, time.Time) {}, nil, nil},
	} {
		t.Run(name, func(t *testing.T) {
			f := hosttest.NewFake()
			now, err := f.Now(t.Context())
			require.NoError(t, err)
			c.set(f, nodetest.ControlPlane(t, f, now), now)
			for final, want := range map[bool][]engine.Finding{false: c.before, true: c.final} {
				res, err := (&CheckExpiry{Before: schema.Duration(30 * nodetest.Day), Final: final}).Check(t.Context(), f)
				require.NoError(t, err)
				for i, f := range want {
					want[i] = f.With(f.Advised()) // The table has only the text of the advice.
				}
				require.Equal(t, want, res.Findings, "final: %v", final)
			}
		})
	}
}

// TestAlwaysDue gives no advice about a certificate if a new one would be due at once, too.
func TestAlwaysDue(t *testing.T) {
	f := hosttest.NewFake()
	now, err := f.Now(t.Context())
	require.NoError(t, err)
	nodetest.ControlPlane(t, f, now)
	putServing(t, f, nodetest.Issue(t, nil, "m1@1700000000", now.Add(-nodetest.Day), now.Add(364*nodetest.Day)))
	res, err := (&CheckExpiry{Before: schema.Duration(400 * nodetest.Day), Final: true}).Check(t.Context(), f)
	require.NoError(t, err)
	require.Empty(t, res.Findings)
}

// TestNoRenewalMends has a finding that is reported before a run, too.
func TestNoRenewalMends(t *testing.T) {
	f := hosttest.NewFake()
	now, err := f.Now(t.Context())
	require.NoError(t, err)
	nodetest.ControlPlane(t, f, now)
	company := nodetest.Issue(t, nil, "Company CA", now.Add(-nodetest.Day), now.Add(300*nodetest.Day))
	putServing(t, f, nodetest.Issue(t, &company, "m1", now.Add(-nodetest.Day), now.Add(-time.Second)))
	f.Put("/etc/kubernetes/pki/front-proxy-ca.crt", nodetest.Issue(t, nil, "front-proxy-ca", now.Add(-nodetest.Day), now.Add(-time.Second)).CertPEM())
	res, err := (&CheckExpiry{}).Check(t.Context(), f)
	require.NoError(t, err)
	require.Len(t, res.Findings, 2)
	require.Equal(t, "kubelet-server has expired", res.Findings[0].What)
	require.Contains(t, res.Findings[0].Cure, "get a new one from its issuer")
	require.Equal(t, "front-proxy-ca has expired", res.Findings[1].What)
	require.Contains(t, res.Findings[1].Cure, "certbook run extend-ca --set 'cas=[front-proxy-ca]'")
}

func putServing(t *testing.T, f *hosttest.Fake, pair nodetest.Pair) {
	t.Helper()
	f.Put(servingCrt, pair.CertPEM())
	f.Put(servingKey, pair.KeyPEM(t))
}
