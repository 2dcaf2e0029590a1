package certs

import (
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/engine/host/hosttest"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

func TestCheckExpiry(t *testing.T) {
	for name, c := range map[string]struct {
		set  func(f *hosttest.Fake, ca nodetest.Pair, now time.Time)
		want Expiry // counts only
		days int
	}{
		"good": {func(*hosttest.Fake, nodetest.Pair, time.Time) {}, Expiry{}, 365},
		"due at the boundary": {func(f *hosttest.Fake, ca nodetest.Pair, now time.Time) {
			f.Put("/etc/kubernetes/pki/apiserver.crt", nodetest.Issue(t, &ca, "x", now, now.Add(30*nodetest.Day)).CertPEM())
		}, Expiry{Due: 1}, 30},
		"a second before the boundary": {func(f *hosttest.Fake, ca nodetest.Pair, now time.Time) {
			f.Put("/etc/kubernetes/pki/apiserver.crt", nodetest.Issue(t, &ca, "x", now, now.Add(30*nodetest.Day+time.Second)).CertPEM())
		}, Expiry{}, 30},
		"expired": {func(f *hosttest.Fake, ca nodetest.Pair, now time.Time) {
			f.Put("/etc/kubernetes/pki/apiserver.crt", nodetest.Issue(t, &ca, "x", now.Add(-nodetest.Day), now.Add(-time.Second)).CertPEM())
		}, Expiry{Due: 1, Expired: 1, PlaneExpired: 1, APIExpired: 1}, -1},
		"expired, for aggregated APIs only": {func(f *hosttest.Fake, ca nodetest.Pair, now time.Time) {
			f.Put("/etc/kubernetes/pki/front-proxy-client.crt", nodetest.Issue(t, &ca, "x", now.Add(-nodetest.Day), now.Add(-time.Second)).CertPEM())
		}, Expiry{Due: 1, Expired: 1}, -1},
		"the kubelet's own, expired": {func(f *hosttest.Fake, _ nodetest.Pair, now time.Time) {
			f.Put("/var/lib/kubelet/pki/kubelet.crt", nodetest.Issue(t, nil, "m1-ca", now.Add(-nodetest.Day), now.Add(-time.Second)).CertPEM())
		}, Expiry{Expired: 1, Broken: 1}, -1},
		"kubelet's client, expired": {func(f *hosttest.Fake, ca nodetest.Pair, now time.Time) {
			p := nodetest.Issue(t, &ca, "system:node:m1", now.Add(-nodetest.Day), now.Add(-time.Second))
			f.Put("/var/lib/kubelet/pki/kubelet-client-current.pem", append(p.CertPEM(), p.KeyPEM(t)...))
		}, Expiry{KubeletDue: 1, Expired: 1, PlaneExpired: 1}, -1},
		"valid in its last second": {func(f *hosttest.Fake, ca nodetest.Pair, now time.Time) {
			f.Put("/etc/kubernetes/pki/apiserver.crt", nodetest.Issue(t, &ca, "x", now.Add(-nodetest.Day), now).CertPEM())
		}, Expiry{Due: 1}, 0},
		"not yet valid": {func(f *hosttest.Fake, ca nodetest.Pair, now time.Time) {
			f.Put("/etc/kubernetes/pki/apiserver.crt", nodetest.Issue(t, &ca, "x", now.Add(time.Hour), now.Add(99*nodetest.Day)).CertPEM())
		}, Expiry{Due: 1, NotYetValid: 1, PlaneExpired: 1, APIExpired: 1}, 99},
		"missing": {func(f *hosttest.Fake, _ nodetest.Pair, _ time.Time) { f.Delete("/etc/kubernetes/scheduler.conf") }, Expiry{Missing: 1}, 365},
		"unreadable": {func(f *hosttest.Fake, _ nodetest.Pair, _ time.Time) {
			f.Put("/etc/kubernetes/pki/apiserver.crt", []byte("no certificate"))
		}, Expiry{Unreadable: 1}, 365},
		"external": {func(f *hosttest.Fake, ca nodetest.Pair, now time.Time) {
			f.Delete("/etc/kubernetes/pki/ca.key")
			f.Put("/etc/kubernetes/pki/apiserver.crt", nodetest.Issue(t, &ca, "x", now, now.Add(nodetest.Day)).CertPEM())
		}, Expiry{ExternalDue: 1}, 1},
		"CA": {func(f *hosttest.Fake, _ nodetest.Pair, now time.Time) {
			f.Put("/etc/kubernetes/pki/front-proxy-ca.crt", nodetest.Issue(t, nil, "front-proxy-ca", now, now.Add(100*nodetest.Day)).CertPEM())
		}, Expiry{CADue: 1, Broken: 1}, 100},
		"kubelet": {func(f *hosttest.Fake, ca nodetest.Pair, now time.Time) {
			p := nodetest.Issue(t, &ca, "system:node:m1", now.Add(-360*nodetest.Day), now.Add(5*nodetest.Day))
			f.Put("/var/lib/kubelet/pki/kubelet-client-current.pem", append(p.CertPEM(), p.KeyPEM(t)...))
		}, Expiry{KubeletDue: 1}, 5},
		"kubelet, for a week": {func(f *hosttest.Fake, ca nodetest.Pair, now time.Time) {
			p := nodetest.Issue(t, &ca, "system:node:m1", now.Add(-2*nodetest.Day), now.Add(5*nodetest.Day))
			f.Put("/var/lib/kubelet/pki/kubelet-client-current.pem", append(p.CertPEM(), p.KeyPEM(t)...))
		}, Expiry{}, 5},
		"kubelet.conf embeds another, expired": {func(f *hosttest.Fake, ca nodetest.Pair, now time.Time) {
			f.Put("/etc/kubernetes/kubelet.conf", []byte(nodetest.Kubeconfig(t, ca, nodetest.Issue(t, &ca, "system:node:m1", now.Add(-nodetest.Day), now.Add(-time.Second)), "kubernetes", "system:node:m1")))
		}, Expiry{KubeletDue: 1, Expired: 1}, -1},
		"kubelet.conf embeds the only one in use, expired": {func(f *hosttest.Fake, ca nodetest.Pair, now time.Time) {
			f.Put("/var/lib/kubelet/config.yaml", []byte("kind: KubeletConfiguration\nrotateCertificates: false\n"))
			f.Put("/etc/kubernetes/kubelet.conf", []byte(nodetest.Kubeconfig(t, ca, nodetest.Issue(t, &ca, "system:node:m1", now.Add(-nodetest.Day), now.Add(-time.Second)), "kubernetes", "system:node:m1")))
		}, Expiry{KubeletDue: 1, Expired: 1, PlaneExpired: 1}, -1},
		"kubelet gone": {func(f *hosttest.Fake, _ nodetest.Pair, _ time.Time) {
			f.Delete("/var/lib/kubelet/pki/kubelet-client-current.pem")
		}, Expiry{KubeletDue: 1, Missing: 1}, 365},
	} {
		t.Run(name, func(t *testing.T) {
			f := hosttest.NewFake()
			now, err := f.Now(t.Context())
			require.NoError(t, err)
			c.set(f, nodetest.ControlPlane(t, f, now), now)
			res, err := (&CheckExpiry{Before: schema.Duration(30 * nodetest.Day), CABefore: schema.Duration(180 * nodetest.Day)}).Check(t.Context(), f)
			require.NoError(t, err)
			have := res.Outputs.(Expiry)
			require.NotEmpty(t, have.Certificates)
			require.Equal(t, c.days, have.DaysLeft)
			if name != "kubelet gone" {
				require.Equal(t, "m1", have.Node)
			}
			switch name {
			case "good":
				require.Equal(t, now.Add(335*nodetest.Day), res.Due.UTC())
			case "due at the boundary":
				require.Equal(t, now, res.Due.UTC())
			}
			require.Len(t, have.CAs, 64)
			require.Equal(t, "/etc/kubernetes/pki", have.Dir)
			if have.NotYetValid+have.KubeletDue == 0 {
				require.Equal(t, have.Due+have.ExternalDue+have.Expired > 0, have.NextDue <= now.UTC().Format(time.RFC3339), "from next_due on, it is due: %s", have.NextDue)
			}
			require.Equal(t, "30d", have.DueWithin)
			have.Certificates, have.DaysLeft, have.Node, have.CAs, have.Dir, have.NextDue, have.DueWithin = nil, 0, "", "", "", "", ""
			require.Len(t, have.Trust.Authorities, 3)
			c.want.Trust = have.Trust
			require.Equal(t, c.want, have)
			require.Empty(t, f.Calls(), "nothing is run")
		})
	}
}
