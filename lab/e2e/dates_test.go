//go:build e2e

package e2e_test

import (
	"archive/tar"
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"io"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/lab/cluster"
)

// These are the files of a node with certificates, as words for a shell.
const (
	etcdLeaves    = " " + pki + "etcd/*.crt " + pki + "apiserver-etcd-client.crt"
	leaves        = " " + pki + "*.crt " + pki + "etcd/*.crt"
	kubeconfigs   = " /etc/kubernetes/*.conf"
	kubeletClient = " $(readlink -f /var/lib/kubelet/pki/kubelet-client-current.pem)"
	controlPlane  = leaves + kubeconfigs
	everything    = controlPlane + kubeletClient
)

// dates says how [redate] changes certificates. Their keys stay, so it is as if they had been issued that way.
type dates struct {
	begin   time.Time // If it is set, it also becomes the time of the files.
	end     time.Time
	withCAs bool
}

// expire lets the certificates in some files expire now, except those of CAs. It restarts nothing.
func expire(t *testing.T, files string, nodes ...cluster.Node) {
	t.Helper()
	redate(t, dates{end: time.Now().Add(-2 * time.Second)}, files, nodes...)
}

var (
	pemCertificate      = regexp.MustCompile(`-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----\n`)
	embeddedCertificate = regexp.MustCompile(`(?:client-certificate|certificate-authority)-data: \S+`)
)

// redate signs the certificates in some files again, with other dates. It ignores files that a node does not have.
func redate(t *testing.T, d dates, files string, nodes ...cluster.Node) {
	t.Helper()
	cas := signers(t)
	inPEM := func(text []byte) []byte {
		return pemCertificate.ReplaceAllFunc(text, func(one []byte) []byte { return d.sign(t, one, cas) })
	}
	inKubeconfig := func(line []byte) []byte {
		key, value, _ := strings.Cut(string(line), " ")
		text, err := base64.StdEncoding.DecodeString(value)
		require.NoError(t, err)
		return []byte(key + " " + base64.StdEncoding.EncodeToString(inPEM(text)))
	}
	for _, n := range nodes {
		old := tar.NewReader(strings.NewReader(shell(t, n, "tar -cP --ignore-failed-read"+files)))
		var archive bytes.Buffer
		changed := tar.NewWriter(&archive)
		for header, err := old.Next(); err != io.EOF; header, err = old.Next() {
			require.NoError(t, err)
			text, err := io.ReadAll(old)
			require.NoError(t, err)
			text = embeddedCertificate.ReplaceAllFunc(inPEM(text), inKubeconfig)
			header.Size = int64(len(text))
			if !d.begin.IsZero() {
				header.ModTime = d.begin
			}
			require.NoError(t, changed.WriteHeader(header))
			_, err = changed.Write(text)
			require.NoError(t, err)
		}
		require.NoError(t, changed.Close())
		_, err := lab.Pipe(t.Context(), n, &archive, "tar", "-xP", "--overwrite")
		require.NoError(t, err)
	}
}

// signers returns the CAs of the first master, with their keys.
func signers(t *testing.T) (cas []tls.Certificate) {
	t.Helper()
	files := shell(t, lab.Nodes[0], "cd "+pki+"; for ca in ca etcd/ca front-proxy-ca; do cat $ca.crt $ca.key; echo NEXT CA; done")
	for _, both := range strings.SplitN(files, "NEXT CA\n", 3) {
		pair, err := tls.X509KeyPair([]byte(both), []byte(both))
		require.NoError(t, err)
		cas = append(cas, pair)
	}
	return cas
}

// sign returns a certificate with these dates. Signatures with RSA have no randomness, so all copies of a CA stay equal.
func (d dates) sign(t *testing.T, text []byte, cas []tls.Certificate) []byte {
	t.Helper()
	block, _ := pem.Decode(text)
	cert, err := x509.ParseCertificate(block.Bytes)
	require.NoError(t, err)
	if cert.IsCA && !d.withCAs {
		return text
	}
	cert.NotAfter = d.end
	if !d.begin.IsZero() {
		cert.NotBefore = d.begin
	}
	for _, ca := range cas {
		if cert.CheckSignatureFrom(ca.Leaf) == nil {
			der, err := x509.CreateCertificate(rand.Reader, cert, ca.Leaf, cert.PublicKey, ca.PrivateKey)
			require.NoError(t, err)
			return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
		}
	}
	t.Fatalf("no CA of the first master has signed %s", cert.Subject)
	return nil
}
