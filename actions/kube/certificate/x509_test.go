package certificate

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"net"
	"net/url"
	"strings"
	"testing"

	"certbook/actions/kube/kubetest"

	"github.com/stretchr/testify/require"
)

func TestCertificateTexts(t *testing.T) {
	ca := kubetest.NewCA(t, "kubernetes")
	tmpl := kubetest.Leaf(t, "kube-apiserver", "b", "a")
	tmpl.DNSNames = []string{"z.example", "kubernetes"}
	tmpl.IPAddresses = []net.IP{net.ParseIP("10.0.0.1"), net.ParseIP("::1")}
	tmpl.URIs = []*url.URL{{Scheme: "spiffe", Host: "x", Path: "/y"}}
	tmpl.EmailAddresses = []string{"ops@example"}
	tmpl.ExtKeyUsage = append(tmpl.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	require.NoError(t, err)
	c := kubetest.Sign(t, tmpl, &ca, key).Cert
	require.Equal(t, []string{"DNS:kubernetes", "DNS:z.example", "IP:10.0.0.1", "IP:::1", "URI:spiffe://x/y", "email:ops@example"}, SANs(c))
	require.Equal(t, []string{"clientAuth", "serverAuth"}, EKUs(c))
	require.Equal(t, []string{"digitalSignature", "keyEncipherment"}, KeyUsages(c))
	require.Equal(t, "RSA-2048", KeyAlgorithm(c))
	require.Equal(t, "ECDSA-P256", KeyAlgorithm(ca.Cert))
	require.Equal(t, "CN=kube-apiserver,O=a+O=b", Subject(c))
	require.Equal(t, tmpl.SerialNumber.Text(16), Serial(c))
	require.Len(t, Fingerprint(c), 64)
	require.NotEqual(t, SPKIHash(c), SPKIHash(ca.Cert))
	require.Equal(t, ca.Cert, SignedBy(c, []*x509.Certificate{kubetest.NewCA(t, "kubernetes").Cert, ca.Cert}))
	require.Nil(t, SignedBy(c, []*x509.Certificate{kubetest.NewCA(t, "kubernetes").Cert}))
}

func TestParseChainBundle(t *testing.T) {
	a, b := kubetest.NewCA(t, "a"), kubetest.NewCA(t, "b")
	data := append([]byte("a comment\n"), a.KeyPEM(t)...)
	data = append(data, a.PEM()...)
	data = append(data, b.PEM()...)
	chain, err := ParseChain(data)
	require.NoError(t, err)
	require.Len(t, chain, 2)
	require.Equal(t, "a", chain[0].Subject.CommonName)
}

// TestParseOldChain parses files of old tools: with text of openssl before the PEM, Windows
// line endings, and a negative serial number.
func TestParseOldChain(t *testing.T) {
	const ca = `-----BEGIN CERTIFICATE-----
MIIBbzCCARSgAwIBAgIB+zAKBggqhkjOPQQDAjAVMRMwEQYDVQQDDAprdWJlcm5l
dGVzMCAXDTI2MTIxODE2NDE0N1oYDzIxMjYxMTI0MTY0MTQ3WjAVMRMwEQYDVQQD
DAprdWJlcm5ldGVzMFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAE58CfkHfvU2XK
FNLFbC6bttO1wjbI+CbZ5BO2YX9GEZnYOc7EnmSiY7D/ChgaDh+CmaKzKeCTYqRY
/dbyvdWHfKNTMFEwHQYDVR0OBBYEFP/xhVTTRzyENuMQuEkrUrnw5DJMMB8GA1Ud
IwQYMBaAFP/xhVTTRzyENuMQuEkrUrnw5DJMMA8GA1UdEwEB/wQFMAMBAf8wCgYI
KoZIzj0EAwIDSQAwRgIhAOqEvsTyaKk0GtXTl1Sx45r/w9xj/jv3s5vicV1oQ0zw
AiEA6/XkiYJcP35ZbH+clsseQh9zX7PtTiFxBUED/1jbFHY=
-----END CERTIFICATE-----
`
	for _, text := range []string{ca, "Certificate:\n    Data:\n        Version: 3 (0x2)\n" + ca, strings.ReplaceAll(ca, "\n", "\r\n")} {
		chain, err := ParseChain([]byte(text))
		require.NoError(t, err)
		require.Equal(t, "-5", Serial(chain[0]))
	}
}

func TestASelfSignedCertificateOfVersion1IsACA(t *testing.T) {
	require.True(t, IsAuthority(&x509.Certificate{Version: 3, IsCA: true}))
	require.True(t, IsAuthority(&x509.Certificate{Version: 1}))
	require.False(t, IsAuthority(&x509.Certificate{Version: 1, RawIssuer: []byte("another")}))
	require.False(t, IsAuthority(&x509.Certificate{Version: 3}))
}

func TestACacheSharesWhatItHasParsed(t *testing.T) {
	data := EncodeChain([]*x509.Certificate{kubetest.NewCA(t, "kubernetes").Cert})
	for cache, shares := range map[*Cache]bool{new(Cache): true, nil: false} {
		first, err := cache.ParseChain(data)
		require.NoError(t, err)
		second, _ := cache.ParseChain(data)
		require.Equal(t, shares, first[0] == second[0])
	}
}
