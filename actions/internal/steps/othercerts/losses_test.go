package othercerts

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"slices"
	"strings"
	"testing"

	"certbook/actions/internal/hostio/issue"
	"certbook/actions/kube"
	"certbook/actions/kube/kubetest"
	"certbook/actions/node/nodetest"

	"github.com/stretchr/testify/require"
)

// unusualServer returns a template with a SAN of the type otherName, a CRL address and a private extension.
func unusualServer(t *testing.T) *x509.Certificate {
	encode := func(value any, params string) []byte {
		der, err := asn1.MarshalWithParams(value, params)
		require.NoError(t, err)
		return der
	}
	names := []asn1.RawValue{
		{Class: asn1.ClassContextSpecific, Tag: 2, Bytes: []byte("a.example")},
		{Class: asn1.ClassContextSpecific, IsCompound: true, Bytes: slices.Concat(encode(asn1.ObjectIdentifier{1, 2, 3}, ""), encode("web", "explicit,tag:0"))},
	}
	template := server(t)
	template.CRLDistributionPoints = []string{"http://a.example/crl"}
	template.ExtraExtensions = []pkix.Extension{
		{Id: asn1.ObjectIdentifier{2, 5, 29, 17}, Value: encode(names, "")},
		{Id: asn1.ObjectIdentifier{1, 2, 4}, Value: asn1.NullBytes},
	}
	return template
}

func TestPlanAndRunNameWhatACertificateLoses(t *testing.T) {
	s := newSite(t)
	entry := Entry{CA: "/srv/site.crt", CAHost: "m1"}
	step := s.renewal(t, kubetest.Issue(t, s.siteCA, unusualServer(t)), entry)
	plan, err := step.Check(t.Context(), s.lb)
	require.NoError(t, err)
	require.Len(t, plan.Warnings, 1)
	require.Contains(t, plan.Warnings[0], ": otherName:1.2.3, crlDistributionPoints, 1.2.4;")
	require.Equal(t, plan.Warnings, plan.Changes[0].Warnings)
	require.Equal(t, plan.Warnings, nodetest.RunStep(t, step, s.lb).Warnings)

	plan, err = s.renewal(t, kubetest.Issue(t, s.siteCA, server(t, "a.example", "10.0.0.1")), entry).Check(t.Context(), s.lb)
	require.NoError(t, err)
	require.Empty(t, plan.Warnings)
}

func TestWhatAnExternalCAAddsIsNoLoss(t *testing.T) {
	ca := newCA(t, "site")
	old := &Certificate{Found: kube.Found{Cert: kube.Cert{Path: tlsFile}, Chain: []*x509.Certificate{kubetest.Issue(t, ca, unusualServer(t)).Cert}}}
	require.Contains(t, warnOfUnrequestedNames(old.Found)[0], ": otherName:1.2.3;")

	template := server(t, "a.example")
	template.CRLDistributionPoints = []string{"http://a.example/crl"}
	answer := issue.Request{Issuer: &issue.External{Chain: []*x509.Certificate{kubetest.Issue(t, ca, template).Cert}}}
	w := work{exchange: exchange{answered: map[string]issue.Request{tlsFile: answer}}}
	require.Contains(t, w.warnOfLosses(old)[0], ": otherName:1.2.3, 1.2.4;")
}

func TestAKeyKeepsItsPlaceInTheFile(t *testing.T) {
	for _, isKeyFirst := range []bool{true, false} {
		s := newSite(t)
		old := kubetest.Issue(t, s.siteCA, server(t, "a.example"))
		step := s.renewal(t, old, Entry{CA: "/srv/site.crt", CAHost: "m1"})
		if isKeyFirst {
			nodetest.Put(t, s.at(tlsFile), string(slices.Concat(old.KeyPEM(t), old.PEM())), 0o640)
		}
		nodetest.RunStep(t, step, s.lb)
		text := nodetest.Text(t, s.at(tlsFile))
		require.NotContains(t, text, string(old.PEM()))
		require.Equal(t, isKeyFirst, strings.Index(text, "PRIVATE KEY") < strings.Index(text, "CERTIFICATE"))
	}
}
