package kube

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"math/big"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/actions/kube/input"
	"certbook/actions/kube/kubetest"
)

// TestRequestKeyArgs uses a named curve, which is not the default of openssl 1.0.2: Go
// cannot parse explicit parameters.
func TestRequestKeyArgs(t *testing.T) {
	ca := kubetest.NewCA(t, "kubernetes")
	args, err := RequestKeyArgs(kubetest.Issue(t, ca, kubetest.Leaf(t, "x")).Cert)
	require.NoError(t, err)
	require.Equal(t, []string{"-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-pkeyopt", "ec_param_enc:named_curve"}, args)
}

// TestTwoRequests has files from a malicious node. With "dash" and "tab", openssl reads the
// first request, which is for an administrator, and Go the second.
func TestTwoRequests(t *testing.T) {
	request := func(cn, group string) string {
		der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{Subject: pkix.Name{CommonName: cn, Organization: []string{group}}}, kubetest.NewKey(t))
		require.NoError(t, err)
		return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der}))
	}
	node, admin := request("system:node:w1", "system:nodes"), request("admin", "system:masters")
	for name, text := range map[string]string{
		"dash":  strings.Replace(admin, "-----END", "-\n-----END", 1) + node,
		"tab":   strings.ReplaceAll(admin, "\n", "\v\n") + node,
		"after": node + admin,
		"text":  "Certificate Request:\n" + node,
	} {
		_, err := ParseRequest([]byte(text))
		require.ErrorContains(t, err, "more than one", name)
	}
	got, err := ParseRequest([]byte("\n" + node + "\n"))
	require.NoError(t, err)
	require.Equal(t, "system:node:w1", got.Subject.CommonName)
}

func TestRequestConfigHasTheExtensionsInOpensslsWords(t *testing.T) {
	config, err := RequestConfig(&x509.Certificate{
		Subject:            pkix.Name{CommonName: "m1"},
		KeyUsage:           x509.KeyUsageContentCommitment,
		UnknownExtKeyUsage: []asn1.ObjectIdentifier{{1, 2, 3}},
		DNSNames:           []string{"*.example.org"},
	})
	require.NoError(t, err)
	require.Contains(t, string(config), "keyUsage = critical, nonRepudiation\nextendedKeyUsage = 1.2.3\nsubjectAltName = DNS:*.example.org\n")
}

func TestRequestKeyArgsForOtherTypesOfKeys(t *testing.T) {
	args, err := RequestKeyArgs(&x509.Certificate{PublicKey: &rsa.PublicKey{N: big.NewInt(255)}})
	require.NoError(t, err)
	require.Equal(t, []string{"-newkey", "rsa:8"}, args)
	_, err = RequestKeyArgs(&x509.Certificate{})
	require.ErrorContains(t, err, "unknown algorithm")
}

func TestParseRequestSaysWhatIsWrongWithAFile(t *testing.T) {
	block := func(kind string) []byte { return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: []byte("x")}) }
	for _, c := range []struct {
		data []byte
		want string
	}{
		{make([]byte, input.MaxFile), "no PEM certificate request"},
		{make([]byte, input.MaxFile+1), "too large"},
		{block("CERTIFICATE"), "no PEM certificate request"},
		{block("NEW CERTIFICATE REQUEST"), "the request is damaged"},
	} {
		_, err := ParseRequest(c.data)
		require.ErrorContains(t, err, c.want)
	}
}

func TestARequestMustHaveTheSameKeyUsagesAndConstraints(t *testing.T) {
	require.NoError(t, SameRequest(&x509.CertificateRequest{}, &x509.Certificate{}))
	for _, c := range []*x509.Certificate{{KeyUsage: x509.KeyUsageDigitalSignature}, {IsCA: true}} {
		require.EqualError(t, SameRequest(&x509.CertificateRequest{}, c), "it requests different key usages")
	}
}
