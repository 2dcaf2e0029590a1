package certs

import (
	"testing"
	"time"

	"certbook/actions/kube"
	"certbook/actions/node/nodetest"
	"certbook/actions/restart"
	"certbook/engine"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// TestCheckExpiryUnmanaged has an API server that serves a certificate from another CA with
// five days left, while kubeadm's has expired, and an expired certificate that nothing refers
// to.
func TestCheckExpiryUnmanaged(t *testing.T) {
	n, ca := nodetest.Serving(t)
	now, err := n.Now(t.Context())
	require.NoError(t, err)
	corp := nodetest.Issue(t, nil, "Corp CA", now, now.Add(99*nodetest.Day))
	n.Put("/etc/ssl/corp/api.crt", nodetest.Issue(t, &corp, "api.example.com", now.Add(-99*nodetest.Day), now.Add(5*nodetest.Day)).CertPEM())
	n.Put("/etc/kubernetes/pki/sni.crt", nodetest.Issue(t, &corp, "sni", now.Add(-9*nodetest.Day), now.Add(-nodetest.Day)).CertPEM())
	n.Put("/etc/kubernetes/pki/apiserver.crt", nodetest.Issue(t, &ca, "kube-apiserver", now.Add(-9*nodetest.Day), now.Add(-nodetest.Day)).CertPEM())
	n.Edit(t, "kube-apiserver", "--tls-cert-file=/etc/kubernetes/pki/apiserver.crt", "--tls-cert-file=/etc/ssl/corp/api.crt")

	res, err := (&CheckExpiry{Before: schema.Duration(30 * nodetest.Day), CABefore: schema.Duration(30 * nodetest.Day)}).Check(t.Context(), n)
	require.NoError(t, err)
	out := res.Outputs.(Expiry)
	require.Equal(t, []int{0, 0, 0, 0, 364}, []int{out.Due, out.Expired, out.ExternalDue, out.Unreadable, out.DaysLeft}, "no run renews these")
	rows := map[string]Certificate{}
	for _, c := range out.Certificates {
		rows[c.Name] = c
	}
	require.Equal(t, "unused", rows["apiserver"].State)
	served := rows["/etc/ssl/corp/api.crt"]
	require.Equal(t, []string{"due", "Corp CA", "its issuer"}, []string{served.State, served.Issuer, served.RenewedBy})
	require.Equal(t, []string{"kube-apiserver"}, served.UsedBy)
	require.Equal(t, "expired", rows["/etc/kubernetes/pki/sni.crt"].State)
	require.Equal(t, "kubeadm", rows["scheduler.conf"].RenewedBy)
	require.Len(t, res.Findings, 2)
	require.Contains(t, res.Findings[0].What, "the certificate of kube-apiserver in /etc/ssl/corp/api.crt (--tls-cert-file) expires on ")
	require.Contains(t, res.Findings[1].What, "/etc/kubernetes/pki/sni.crt expired on ")
}

// TestKubeconfigByConfiguration has a scheduler whose kubeconfig is only in its
// configuration file, in a mounted directory.
func TestKubeconfigByConfiguration(t *testing.T) {
	n, _ := nodetest.Serving(t)
	n.Edit(t, "kube-scheduler", "--kubeconfig=/etc/kubernetes/scheduler.conf", "--config=/etc/kubernetes/scheduler.yaml")
	n.Edit(t, "kube-scheduler", "- --authentication-kubeconfig=/etc/kubernetes/scheduler.conf", "- --v=2")
	n.Edit(t, "kube-scheduler", "- --authorization-kubeconfig=/etc/kubernetes/scheduler.conf", "- --v=2")
	n.Edit(t, "kube-scheduler", "path: /etc/kubernetes/scheduler.conf", "path: /etc/kubernetes")
	n.Edit(t, "kube-scheduler", "mountPath: /etc/kubernetes/scheduler.conf", "mountPath: /etc/kubernetes")
	n.Put("/etc/kubernetes/scheduler.yaml", []byte("kind: KubeSchedulerConfiguration\nclientConnection: {kubeconfig: /etc/kubernetes/scheduler.conf}\n"))
	_, err := verify().Check(t.Context(), n)
	require.NoError(t, err)

	n.Advance(time.Minute)
	f, _ := n.File("/etc/kubernetes/scheduler.conf")
	n.Put("/etc/kubernetes/scheduler.conf", f.Data)
	_, err = verify().Check(t.Context(), n)
	require.ErrorContains(t, err, "kube-scheduler: it was started at ")
	restart := restart.RestartContainerSpec().New(engine.Workspace{Run: "r"}).(*restart.RestartContainer)
	restart.Components = kube.Components()
	res, err := restart.Check(t.Context(), n)
	require.NoError(t, err)
	require.Len(t, res.Changes, 1)
	require.Equal(t, "older than /etc/kubernetes/scheduler.conf", res.Changes[0].From)
}

// TestVerifyUnmanagedCerts has an API server that serves a certificate that exists only in
// its image, or that was replaced manually.
func TestVerifyUnmanagedCerts(t *testing.T) {
	n, ca := nodetest.Serving(t)
	now, err := n.Now(t.Context())
	require.NoError(t, err)
	n.Edit(t, "kube-apiserver", "--tls-cert-file=/etc/kubernetes/pki/apiserver.crt", "--tls-cert-file=/etc/ssl/corp/api.crt")
	for range 2 {
		res, err := verify().Check(t.Context(), n)
		require.NoError(t, err, "no run renews it")
		require.Len(t, res.Findings, 1)
		require.Contains(t, res.Findings[0].What, "kube-apiserver: ")
		n.Put("/etc/ssl/corp/api.crt", nodetest.Issue(t, &ca, "api.example.com", now, now.Add(5*nodetest.Day)).CertPEM())
	}
	n.Edit(t, "kube-apiserver", "--tls-cert-file=/etc/ssl/corp/api.crt", "--tls-cert-file=/etc/kubernetes/pki/apiserver.crt")
	n.Delete("/etc/kubernetes/pki/apiserver.crt")
	n.Serve("172.30.0.11:6443", func() ([][]byte, error) { return nil, nil })
	_, err = verify().Check(t.Context(), n)
	require.ErrorContains(t, err, "kube-apiserver: /etc/kubernetes/pki/apiserver.crt: no such file")
}

func TestOnlyALongExpiredCertificateWithoutAReaderIsAbandoned(t *testing.T) {
	const file = "/etc/kubernetes/pki/extra.crt"
	for _, c := range []struct {
		daysLeft time.Duration
		isServed bool
		want     string
	}{
		{-31, false, "certificate-abandoned"},
		{-31, true, "certificate-unmanaged"},
		{-29, false, "certificate-unmanaged"},
		{10, false, "certificate-unmanaged"},
	} {
		n, ca := nodetest.Serving(t)
		now, err := n.Now(t.Context())
		require.NoError(t, err)
		n.Put(file, nodetest.Issue(t, &ca, "extra", now.Add(-400*day), now.Add(c.daysLeft*day)).CertPEM())
		if c.isServed {
			n.Edit(t, "kube-apiserver", "--tls-cert-file=/etc/kubernetes/pki/apiserver.crt", "--tls-cert-file="+file)
		}
		res, err := (&CheckExpiry{Before: schema.Duration(30 * day)}).Check(t.Context(), n)
		require.NoError(t, err)
		require.Len(t, res.Findings, 1, c)
		require.Equal(t, c.want, res.Findings[0].Code, c)
	}
}
