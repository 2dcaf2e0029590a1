//go:build linux && full

package sequences

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"certbook/lab/sequences/internal/judge"

	"github.com/stretchr/testify/require"
)

func TestClusterThatWasInstalledWithAClockAhead(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.postdate(time.Now().Add(47 * time.Hour))
	require.NotEmpty(t, c.flaws())
	c.do("run extend-ca")
	require.Contains(t, []int{0, 3}, c.last().exit, c.last().output+c.last().errors)
	require.Empty(t, c.flaws())
	c.do("run extend-ca")
	require.False(t, c.last().op.Changed())
	check := c.checkAll()
	require.Zero(t, check.exit, check.output)
}

// postdate makes the certificates and files of all masters look as if they had been made at a later time.
func (c *cluster) postdate(to time.Time) {
	var cas []tls.Certificate
	for _, authority := range judge.Authorities[:3] {
		ca, err := tls.LoadX509KeyPair(filepath.Join(c.root("m1"), authority.Trusted), filepath.Join(c.root("m1"), authority.Key))
		require.NoError(c, err)
		cas = append(cas, ca)
	}
	successors := map[string]string{} // Each copy of a certificate gets the same successor.
	postdatePEM := func(text string) string {
		if successors[text] == "" {
			successors[text] = c.postdated(text, cas, to)
		}
		return successors[text]
	}
	certificates := regexp.MustCompile(`(?s)-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----\n`)
	embedded := regexp.MustCompile(`LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0t\S+`) // It is the same beginning in base64.
	postdateFile := func(file string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		data, err := os.ReadFile(file)
		require.NoError(c, err)
		text := certificates.ReplaceAllStringFunc(string(data), postdatePEM)
		text = embedded.ReplaceAllStringFunc(text, func(encoded string) string {
			decoded, err := base64.StdEncoding.DecodeString(encoded)
			require.NoError(c, err)
			return base64.StdEncoding.EncodeToString([]byte(postdatePEM(string(decoded))))
		})
		if text != string(data) {
			require.NoError(c, os.WriteFile(file, []byte(text), 0o600))
		}
		return os.Chtimes(file, to, to)
	}
	for _, master := range masters {
		for _, dir := range []string{"etc/kubernetes", "var/lib/kubelet"} {
			require.NoError(c, filepath.WalkDir(filepath.Join(c.root(master), dir), postdateFile))
		}
	}
	c.restart(masters...)
	require.NoError(c, c.judge.Accept())
}

// postdated returns a certificate that begins at another time, or the same one if none of the CAs has signed it.
func (c *cluster) postdated(text string, cas []tls.Certificate, to time.Time) string {
	block, _ := pem.Decode([]byte(text))
	cert, err := x509.ParseCertificate(block.Bytes)
	require.NoError(c, err)
	cert.NotAfter = to.Add(cert.NotAfter.Sub(cert.NotBefore))
	cert.NotBefore = to
	for _, ca := range cas {
		if cert.CheckSignatureFrom(ca.Leaf) == nil {
			block.Bytes, err = x509.CreateCertificate(rand.Reader, cert, ca.Leaf, cert.PublicKey, ca.PrivateKey)
			require.NoError(c, err)
		}
	}
	return string(pem.EncodeToMemory(block))
}
