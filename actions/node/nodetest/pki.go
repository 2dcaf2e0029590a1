package nodetest

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"strings"
	"testing"
	"time"

	"certbook/actions/kube/kubetest"
	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

// Day is 24 hours.
const Day = 24 * time.Hour

// MergeKubeconfigs adds the entries of a second kubeconfig to the first one, with a comment that must
// be preserved.
func MergeKubeconfigs(t *testing.T, one, two string) string {
	t.Helper()
	for _, list := range []string{"clusters", "contexts", "users"} {
		_, rest, ok := strings.Cut(two, list+":\n")
		require.True(t, ok)
		items := ""
		for line := range strings.Lines(rest) {
			if line[0] != '-' && line[0] != ' ' {
				break
			}
			items += line
		}
		one = strings.Replace(one, list+":\n", list+":\n# by hand\n"+items, 1)
	}
	return one
}

// Pair is a certificate with its key.
type Pair struct {
	Cert *x509.Certificate
	Key  crypto.Signer
}

// Issue returns a new certificate signed by ca, or a self-signed CA without ca.
func Issue(t *testing.T, ca *Pair, cn string, notBefore, notAfter time.Time) Pair {
	t.Helper()
	return IssueFor(t, ca, cn, notBefore, notAfter)
}

// IssueFor is Issue with extended key usages.
func IssueFor(t *testing.T, ca *Pair, cn string, notBefore, notAfter time.Time, usages ...x509.ExtKeyUsage) Pair {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 62))
	require.NoError(t, err)
	template := &x509.Certificate{
		SerialNumber: serial, Subject: pkix.Name{CommonName: cn}, NotBefore: notBefore, NotAfter: notAfter,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: usages, BasicConstraintsValid: true,
	}
	if cn == "kube-apiserver" || cn == "m1" { // the servers of ControlPlane
		template.DNSNames = []string{"kubernetes", "kubernetes.default.svc"}
		template.IPAddresses = []net.IP{net.IPv4(172, 30, 0, 11), net.IPv4(10, 96, 0, 1), net.IPv4(127, 0, 0, 1)}
	}
	if strings.HasPrefix(cn, "system:node:") {
		template.Subject.Organization = []string{"system:nodes"}
	} else if cn == "kubernetes-admin" || cn == "kube-apiserver-kubelet-client" {
		template.Subject.Organization = []string{"kubeadm:cluster-admins"}
	}
	if ca == nil {
		template.IsCA, template.KeyUsage = true, x509.KeyUsageCertSign
	}
	return Pair(kubetest.Sign(t, template, (*kubetest.Signer)(ca), key))
}

// CertPEM returns the certificate as PEM.
func (p Pair) CertPEM() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: p.Cert.Raw})
}

// KeyPEM returns the private key as PEM.
func (p Pair) KeyPEM(t *testing.T) []byte {
	t.Helper()
	der, err := x509.MarshalECPrivateKey(p.Key.(*ecdsa.PrivateKey))
	require.NoError(t, err)
	return pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der})
}

// DER returns the first certificate of a PEM file.
func DER(t *testing.T, data []byte) []byte {
	t.Helper()
	block, _ := pem.Decode(data)
	require.NotNil(t, block)
	return block.Bytes
}

// Kubeconfig returns a kubeconfig with one cluster, user and context.
func Kubeconfig(t *testing.T, ca, client Pair, cluster, user string) string {
	t.Helper()
	b64 := base64.StdEncoding.EncodeToString
	return fmt.Sprintf(`apiVersion: v1
kind: Config
current-context: %[2]s@%[1]s
clusters:
- cluster:
    certificate-authority-data: %[3]s
    server: https://%[1]s:6443
  name: %[1]s
contexts:
- context: {cluster: %[1]s, user: %[2]s}
  name: %[2]s@%[1]s
users:
- name: %[2]s
  user:
    client-certificate-data: %[4]s
    client-key-data: %[5]s
`, cluster, user, b64(ca.CertPEM()), b64(client.CertPEM()), b64(client.KeyPEM(t)))
}

// ControlPlane writes a control plane's files to a fake host, with certificates valid for a year,
// and returns the cluster's CA.
func ControlPlane(t *testing.T, f *hosttest.Fake, now time.Time) Pair {
	t.Helper()
	from, end := now.Add(-time.Hour), now.Add(365*24*time.Hour)
	ten := now.Add(3650 * 24 * time.Hour)
	put := func(base string, p Pair) {
		f.Put("/etc/kubernetes/pki/"+base+".crt", p.CertPEM())
		f.Put("/etc/kubernetes/pki/"+base+".key", p.KeyPEM(t))
	}
	ca, etcd, proxy := Issue(t, nil, "kubernetes", from, ten), Issue(t, nil, "etcd-ca", from, ten), Issue(t, nil, "front-proxy-ca", from, ten)
	put("ca", ca)
	put("etcd/ca", etcd)
	put("front-proxy-ca", proxy)
	put("apiserver", Issue(t, &ca, "kube-apiserver", from, end))
	put("apiserver-kubelet-client", Issue(t, &ca, "kube-apiserver-kubelet-client", from, end))
	put("apiserver-etcd-client", Issue(t, &etcd, "kube-apiserver-etcd-client", from, end))
	put("front-proxy-client", Issue(t, &proxy, "front-proxy-client", from, end))
	for _, n := range []string{"server", "peer", "healthcheck-client"} {
		put("etcd/"+n, Issue(t, &etcd, "m1", from, end))
	}
	for conf, cn := range map[string]string{"admin": "kubernetes-admin", "controller-manager": "system:kube-controller-manager", "scheduler": "system:kube-scheduler"} {
		f.Put("/etc/kubernetes/"+conf+".conf", []byte(Kubeconfig(t, ca, Issue(t, &ca, cn, from, end), "kubernetes", cn)))
	}
	kubelet := Issue(t, &ca, "system:node:m1", from, end)
	const rotated = "/var/lib/kubelet/pki/kubelet-client-2026-01-01-00-00-00.pem"
	f.Put(rotated, append(kubelet.CertPEM(), kubelet.KeyPEM(t)...))
	f.PutFile("/var/lib/kubelet/pki/kubelet-client-current.pem", hosttest.FakeFile{Link: rotated})
	f.Put("/etc/kubernetes/kubelet.conf", fmt.Appendf(nil, `apiVersion: v1
kind: Config
current-context: c
clusters:
- {name: k, cluster: {server: "https://172.30.0.11:6443", certificate-authority-data: %s}}
contexts:
- {name: c, context: {cluster: k, user: u}}
users:
- name: u
  user:
    client-certificate: /var/lib/kubelet/pki/kubelet-client-current.pem
    client-key: /var/lib/kubelet/pki/kubelet-client-current.pem
`, base64.StdEncoding.EncodeToString(ca.CertPEM())))
	return ca
}
