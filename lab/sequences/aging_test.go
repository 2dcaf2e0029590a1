//go:build linux && full

package sequences

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/cmd/certbook/sandbox"
	"certbook/lab/sequences/internal/judge"
)

// kubeadmsLeaves are the files below /etc/kubernetes with a certificate that kubeadm renews.
var kubeadmsLeaves = []string{
	"pki/apiserver.crt", "pki/apiserver-kubelet-client.crt", "pki/apiserver-etcd-client.crt", "pki/front-proxy-client.crt",
	"pki/etcd/server.crt", "pki/etcd/peer.crt", "pki/etcd/healthcheck-client.crt",
	"admin.conf", "controller-manager.conf", "scheduler.conf",
}

const year = 365 * 24 * time.Hour

var clientCertificate = regexp.MustCompile(`client-certificate-data: (\S+)`)

// age makes certificates due and backups old, as if almost a year had passed.
func (c *cluster) age(words []string) {
	require.GreaterOrEqual(c, len(words), 2, "want age HOSTS [FILE]")
	files := words[2:]
	if len(files) == 0 {
		files = kubeadmsLeaves
	}
	for master := range strings.SplitSeq(words[1], ",") {
		require.Contains(c, masters, master)
		for _, file := range files {
			require.Contains(c, kubeadmsLeaves, file)
			c.ageFile(master, filepath.Join(c.root(master), "etc/kubernetes", file))
		}
		c.ageBackups(master)
	}
}

// ageBackups makes all that a master keeps of earlier runs as old as its certificates.
func (c *cluster) ageBackups(master string) {
	markers, err := filepath.Glob(filepath.Join(c.root(master), "var/backups/certbook/*/.certbook-backup"))
	require.NoError(c, err)
	replaced, err := filepath.Glob(filepath.Join(c.root(master), "var/lib/certbook/replaced/*/.certbook-backup"))
	require.NoError(c, err)
	lastYear := time.Now().Add(sandbox.ValidFor - year)
	for _, marker := range append(markers, replaced...) {
		require.NoError(c, os.Chtimes(marker, lastYear, lastYear))
	}
}

// ageFile keeps the time of the file, so that no process seems to have missed a change.
func (c *cluster) ageFile(master, file string) {
	info, err := os.Stat(file)
	require.NoError(c, err)
	text, err := os.ReadFile(file)
	require.NoError(c, err)
	if embedded := clientCertificate.FindSubmatch(text); embedded != nil {
		old, err := base64.StdEncoding.DecodeString(string(embedded[1]))
		require.NoError(c, err)
		text = clientCertificate.ReplaceAll(text, []byte("client-certificate-data: "+base64.StdEncoding.EncodeToString(c.aged(master, old))))
	} else {
		text = c.aged(master, text)
	}
	require.NoError(c, os.WriteFile(file, text, 0o600))
	require.NoError(c, os.Chtimes(file, info.ModTime(), info.ModTime()))
}

// aged returns a certificate like the given one that ends in a few days.
func (c *cluster) aged(master string, text []byte) []byte {
	block, _ := pem.Decode(text)
	require.NotNil(c, block)
	cert, err := x509.ParseCertificate(block.Bytes)
	require.NoError(c, err)
	cert.NotAfter = time.Now().Add(sandbox.ValidFor)
	cert.NotBefore = cert.NotAfter.Add(-year)
	for _, authority := range judge.Authorities {
		ca, err := tls.LoadX509KeyPair(filepath.Join(c.root(master), authority.Trusted), filepath.Join(c.root(master), authority.Key))
		if err == nil && cert.CheckSignatureFrom(ca.Leaf) == nil {
			block.Bytes, err = x509.CreateCertificate(rand.Reader, cert, ca.Leaf, cert.PublicKey, ca.PrivateKey)
			require.NoError(c, err)
			return pem.EncodeToMemory(block)
		}
	}
	require.FailNow(c, "no CA of the master has signed the certificate")
	return nil
}
