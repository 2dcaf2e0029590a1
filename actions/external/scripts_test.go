package external

import (
	"crypto/ecdsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// TestCertificateByRequest creates a request on a node, and installs a certificate in both kinds of files.
func TestCertificateByRequest(t *testing.T) {
	h, at := nodetest.TempHost(t)
	run := func(stdin, text string, args ...string) string {
		t.Helper()
		c := engine.Script("test", text, args...)
		c.Stdin = []byte(stdin)
		out, err := h.Exec(t.Context(), c)
		require.NoError(t, err)
		return string(out.Stdout)
	}
	block := func(text string) []byte {
		t.Helper()
		b, _ := pem.Decode([]byte(text))
		require.NotNil(t, b)
		return b.Bytes
	}
	ca := nodetest.Issue(t, nil, "etcd-ca", time.Now().Add(-time.Hour), time.Now().Add(100*nodetest.Day))
	old := nodetest.Issue(t, &ca, "m1", time.Now().Add(-time.Hour), time.Now().Add(nodetest.Day))
	nodetest.Put(t, at("/old.pem"), string(old.CertPEM())+string(old.KeyPEM(t)), 0o600)
	nodetest.Put(t, at("/old.conf"), nodetest.Kubeconfig(t, ca, old, "kubernetes", "m1"), 0o600)

	run("[req]\nprompt = no\ndistinguished_name = dn\n[dn]\nCN = m1\n", requestScript, at("/new"), "m1", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1")
	text := nodetest.Text(t, at("/new/m1.csr"))
	request, err := x509.ParseCertificateRequest(block(text))
	require.NoError(t, err)
	require.Equal(t, "m1", request.Subject.CommonName)

	for _, file := range []string{"/old.pem", "/old.conf"} {
		signature, err := base64.StdEncoding.DecodeString(run("", identifyScript, at(file), at("/new/m1.csr")))
		require.NoError(t, err)
		sum := sha256.Sum256([]byte(text))
		require.True(t, ecdsa.VerifyASN1(old.Cert.PublicKey.(*ecdsa.PublicKey), sum[:], signature), file)
	}

	nodetest.Put(t, at("/new/m1.crt"), string(old.CertPEM()), 0o600)
	key := nodetest.Text(t, at("/new/m1.key"))
	run("", joinScript, at("/new"), "m1", at("/old.pem"), "pem")
	require.Equal(t, nodetest.Text(t, at("/new/m1.crt"))+key, nodetest.Text(t, at("/new/m1.new")))
	run("", joinScript, at("/new"), "m1", at("/old.conf"), "kubeconfig")
	conf := nodetest.Text(t, at("/new/m1.new"))
	require.Contains(t, conf, "    client-key-data: "+base64.StdEncoding.EncodeToString([]byte(key))+"\n")
	require.Contains(t, conf, "    client-certificate-data: "+base64.StdEncoding.EncodeToString([]byte(nodetest.Text(t, at("/new/m1.crt"))))+"\n")
}
