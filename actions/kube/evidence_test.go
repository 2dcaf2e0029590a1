package kube

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"net"
	"net/url"
	"testing"
	"time"

	"certbook/actions/kube/kubetest"

	"github.com/stretchr/testify/require"
)

// TestJudge checks many wrong renewals of one certificate.
func TestJudge(t *testing.T) {
	ca := kubetest.NewCA(t, "kubernetes")
	start := func() *x509.Certificate {
		c := kubetest.Leaf(t, "kube-apiserver")
		c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
		c.DNSNames, c.IPAddresses = []string{"b", "a"}, []net.IP{net.ParseIP("10.0.0.1").To4()}
		c.NotBefore, c.NotAfter = kubetest.Noon.AddDate(-1, 0, 1), kubetest.Noon.AddDate(0, 0, 1)
		return c
	}
	next := func() *x509.Certificate {
		c := start()
		c.NotBefore, c.NotAfter = kubetest.Noon.Add(-5*time.Minute), kubetest.Noon.Add(-5*time.Minute).AddDate(1, 0, 0)
		return c
	}
	type want map[FindingKind]Severity
	tests := map[string]struct {
		before, after func(*x509.Certificate)
		want          want
	}{
		"a proper renewal": {nil, nil, want{}},
		"order of names":   {nil, func(c *x509.Certificate) { c.DNSNames = []string{"a", "b"} }, want{}},
		"not later":        {nil, func(c *x509.Certificate) { c.NotAfter = kubetest.Noon.AddDate(0, 0, 1) }, want{NotLater: Fatal, ValidityChanged: Warning}},
		"made by a clock that was a year ahead": {func(c *x509.Certificate) {
			c.NotBefore, c.NotAfter = kubetest.Noon.AddDate(1, 0, 0), kubetest.Noon.AddDate(2, 0, 0)
		}, nil, want{}},
		"another CN":    {nil, func(c *x509.Certificate) { c.Subject.CommonName = "x" }, want{SubjectChanged: Fatal}},
		"another OU":    {nil, func(c *x509.Certificate) { c.Subject.OrganizationalUnit = []string{"x"} }, want{SubjectChanged: Fatal}},
		"lost DNS name": {nil, func(c *x509.Certificate) { c.DNSNames = []string{"a"} }, want{SANsChanged: Fatal}},
		"another IP":    {nil, func(c *x509.Certificate) { c.IPAddresses = []net.IP{net.ParseIP("::1")} }, want{SANsChanged: Fatal}},
		"lost URI": {func(c *x509.Certificate) { c.URIs = []*url.URL{{Scheme: "spiffe", Host: "x"}} }, nil,
			want{SANsChanged: Fatal}},
		"lost e-mail":  {func(c *x509.Certificate) { c.EmailAddresses = []string{"a@b"} }, nil, want{SANsChanged: Fatal}},
		"another EKU":  {nil, func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth} }, want{EKUChanged: Fatal}},
		"less KU":      {nil, func(c *x509.Certificate) { c.KeyUsage = x509.KeyUsageKeyEncipherment }, want{KeyUsageChanged: Fatal}},
		"signing only": {nil, func(c *x509.Certificate) { c.KeyUsage = x509.KeyUsageDigitalSignature }, want{}},
		"more KU":      {nil, func(c *x509.Certificate) { c.KeyUsage |= x509.KeyUsageDataEncipherment }, want{KeyUsageChanged: Warning}},
		"not yet":      {nil, func(c *x509.Certificate) { c.NotBefore = kubetest.Noon.Add(time.Second) }, want{NotValidNow: Fatal}},
		"outlives CA":  {nil, func(c *x509.Certificate) { c.NotAfter = kubetest.Noon.AddDate(10, 0, 0) }, want{OutlivesCA: Warning, ValidityChanged: Warning}},
		"from 90 days": {func(c *x509.Certificate) { c.NotBefore = kubetest.Noon.AddDate(0, 0, -89) }, nil, want{ValidityChanged: Warning}},
		"backdated": {func(c *x509.Certificate) { c.NotBefore = ca.Cert.NotBefore }, func(c *x509.Certificate) { c.NotBefore = ca.Cert.NotBefore },
			want{}},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			a, b := start(), next()
			if tt.before != nil {
				tt.before(a)
			}
			if tt.after != nil {
				tt.after(b)
			}
			before, after := kubetest.Issue(t, ca, a), kubetest.Issue(t, ca, b)
			got := want{}
			fatal := false
			for _, f := range Judge(before.Cert, after.Cert, []*x509.Certificate{ca.Cert}, after.SPKI(), kubetest.Noon) {
				got[f.Kind] = f.Severity
				fatal = fatal || f.Severity == Fatal
				require.NotEmpty(t, f.Text)
				require.NotEmpty(t, f.After)
			}
			require.Equal(t, tt.want, got)
			require.Equal(t, fatal, HasFatal(Judge(before.Cert, after.Cert, []*x509.Certificate{ca.Cert}, after.SPKI(), kubetest.Noon)))
		})
	}
}

func kinds(findings []Finding) []FindingKind {
	var out []FindingKind
	for _, f := range findings {
		out = append(out, f.Kind)
	}
	return out
}

func TestJudgeKeyAndCA(t *testing.T) {
	ca, other := kubetest.NewCA(t, "kubernetes"), kubetest.NewCA(t, "kubernetes")
	a := kubetest.Leaf(t, "x")
	a.NotBefore, a.NotAfter = kubetest.Noon.AddDate(-1, 0, 1), kubetest.Noon.AddDate(0, 0, 1)
	before, after := kubetest.Issue(t, ca, a), kubetest.Issue(t, ca, kubetest.Leaf(t, "x"))
	both := []*x509.Certificate{other.Cert, ca.Cert}

	require.Empty(t, Judge(before.Cert, after.Cert, both, after.SPKI(), kubetest.Noon), "any CA of a bundle may have signed")
	require.Equal(t, []FindingKind{KeyMismatch}, kinds(Judge(before.Cert, after.Cert, both, before.SPKI(), kubetest.Noon)))
	none := Judge(before.Cert, after.Cert, both, nil, kubetest.Noon)
	require.Equal(t, []FindingKind{KeyMismatch}, kinds(none))
	require.Equal(t, "no private key was found for the certificate", none[0].Text)
	require.Equal(t, []FindingKind{Untrusted}, kinds(Judge(before.Cert, after.Cert, both[:1], after.SPKI(), kubetest.Noon)), "a CA of the same name")
	require.Equal(t, []FindingKind{Untrusted}, kinds(Judge(before.Cert, after.Cert, nil, after.SPKI(), kubetest.Noon)))
	require.Equal(t, []FindingKind{SerialKept, NotLater, KeyKept}, kinds(Judge(before.Cert, before.Cert, both, before.SPKI(), kubetest.Noon)))
	require.Equal(t, []FindingKind{NoCertificate}, kinds(Judge(before.Cert, nil, both, nil, kubetest.Noon)))
	require.Empty(t, Judge(nil, after.Cert, both, after.SPKI(), kubetest.Noon), "nothing to compare with")

	same := kubetest.Sign(t, kubetest.Leaf(t, "x"), &ca, before.Key)
	require.Equal(t, []FindingKind{KeyKept}, kinds(Judge(before.Cert, same.Cert, both, same.SPKI(), kubetest.Noon)))

	old := kubetest.NewCAUntil(t, "kubernetes", kubetest.Noon.Add(-time.Second))
	b, c := kubetest.Issue(t, old, a), kubetest.Issue(t, old, kubetest.Leaf(t, "x"))
	require.Equal(t, []FindingKind{CAInvalid, OutlivesCA}, kinds(Judge(b.Cert, c.Cert, []*x509.Certificate{old.Cert}, c.SPKI(), kubetest.Noon)))

	early := kubetest.Noon.AddDate(-1, 0, 0).Add(-time.Second) // a second before the CA becomes valid
	found := kinds(Judge(nil, after.Cert, both, after.SPKI(), early))
	require.Equal(t, []FindingKind{CAInvalid, NotValidNow}, found)

	key, err := rsa.GenerateKey(rand.Reader, 2048)
	require.NoError(t, err)
	r := kubetest.Sign(t, kubetest.Leaf(t, "x"), &ca, key)
	fallback := Judge(before.Cert, r.Cert, both, r.SPKI(), kubetest.Noon)
	require.Equal(t, []FindingKind{AlgorithmChanged}, kinds(fallback))
	require.Equal(t, Fatal, fallback[0].Severity, "ECDSA became kubeadm's default")
	start := kubetest.Sign(t, a, &ca, key)
	asked := Judge(start.Cert, after.Cert, both, after.SPKI(), kubetest.Noon)
	require.Equal(t, []FindingKind{AlgorithmChanged}, kinds(asked))
	require.Equal(t, Warning, asked[0].Severity, "the default became ECDSA, as configured")
}

// TestJudgeOrganization accepts the changes of a renewal with kubeadm 1.29, the only version
// that makes any. 1.37 omits the groups in new certificates.
func TestJudgeOrganization(t *testing.T) {
	tests := []struct {
		cn, from, to string
		want         Severity
		text         string
	}{
		{"kube-apiserver-etcd-client", "system:masters", "", Warning, "etcd does not need"},
		{"kube-etcd-healthcheck-client", "system:masters", "", Warning, "etcd does not need"},
		{"kube-apiserver-kubelet-client", "system:masters", "kubeadm:cluster-admins", Warning, "kubeadm:cluster-admins must exist"},
		{"kube-apiserver-kubelet-client", "kubeadm:cluster-admins", "", Fatal, "organization is different"},
		{"kube-apiserver-kubelet-client", "system:masters", "", Fatal, "organization is different"},
		{"kube-apiserver-kubelet-client", "kubeadm:cluster-admins", "system:masters", Fatal, "which bypasses authorization"},
		{"kubernetes-admin", "kubeadm:cluster-admins", "system:masters", Fatal, "which bypasses authorization"},
		{"kubernetes-admin", "system:masters", "", Fatal, "organization is different"},
		{"kube-apiserver-etcd-client", "x", "", Fatal, "organization is different"},
		{"kube-etcd-healthcheck-client", "system:masters", "kubeadm:cluster-admins", Fatal, "organization is different"},
		{"kube-apiserver-etcd-client", "", "x", Fatal, "organization is different"},
	}
	ca := kubetest.NewCA(t, "kubernetes")
	for _, tt := range tests {
		orgs := func(o string) []string {
			if o == "" {
				return nil
			}
			return []string{o}
		}
		a := kubetest.Leaf(t, tt.cn, orgs(tt.from)...)
		a.NotAfter = kubetest.Noon.AddDate(1, 0, -1)
		before, after := kubetest.Issue(t, ca, a), kubetest.Issue(t, ca, kubetest.Leaf(t, tt.cn, orgs(tt.to)...))
		got := Judge(before.Cert, after.Cert, []*x509.Certificate{ca.Cert}, after.SPKI(), kubetest.Noon)
		require.Len(t, got, 1, "%+v", tt)
		require.Equal(t, SubjectChanged, got[0].Kind)
		require.Equal(t, tt.want, got[0].Severity, "%+v", tt)
		require.Contains(t, got[0].Text, tt.text)
	}
}

func TestATemplateIsOnlyComparedByItsIdentity(t *testing.T) {
	ca := kubetest.NewCA(t, "kubernetes")
	fresh := kubetest.Issue(t, ca, kubetest.Leaf(t, "x"))
	template := &x509.Certificate{Subject: fresh.Cert.Subject, ExtKeyUsage: fresh.Cert.ExtKeyUsage}
	require.Empty(t, Judge(template, fresh.Cert, chainOf(ca), fresh.SPKI(), kubetest.Noon))
	template.DNSNames = []string{"m1"}
	require.Equal(t, []FindingKind{SANsChanged}, kinds(Judge(template, fresh.Cert, chainOf(ca), fresh.SPKI(), kubetest.Noon)))
}

func TestAnUntrustedCertificateSaysWhetherThereIsACA(t *testing.T) {
	ca := kubetest.NewCA(t, "kubernetes")
	fresh := kubetest.Issue(t, ca, kubetest.Leaf(t, "x"))
	require.Contains(t, Explain(Judge(nil, fresh.Cert, nil, fresh.SPKI(), kubetest.Noon)), "there is no CA certificate")
	require.Contains(t, Explain(Judge(nil, fresh.Cert, chainOf(kubetest.NewCA(t, "other")), fresh.SPKI(), kubetest.Noon)), "is not signed by")
}
