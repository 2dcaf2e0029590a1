package host

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestKeysTogether reads kubeadm's kinds of keys with one openssl. If one key cannot be read, or is
// of another kind, it is unknown to which files the others belong.
func TestKeysTogether(t *testing.T) {
	dir, want := t.TempDir(), map[string][]byte{}
	put := func(name string, data []byte) string {
		name = filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(name, data, 0o600))
		return name
	}
	one, err := rsa.GenerateKey(rand.Reader, 2048)
	require.NoError(t, err)
	rsaPEM := pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(one)})
	ec, err := ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	require.NoError(t, err)
	der, err := x509.MarshalECPrivateKey(ec)
	require.NoError(t, err)
	ecPEM := pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der})
	conf := "    client-key-data: " + base64.StdEncoding.EncodeToString(ecPEM) + "\n"
	rsaDER, _ := x509.MarshalPKIXPublicKey(one.Public())
	ecDER, _ := x509.MarshalPKIXPublicKey(ec.Public())
	want[put("apiserver.key", rsaPEM)] = rsaDER
	want[put("admin.conf", []byte(conf+conf))] = append(append([]byte{}, ecDER...), ecDER...)
	block := "    client-key-data: |\n      " + strings.Join(regexp.MustCompile(".{1,64}").FindAllString(base64.StdEncoding.EncodeToString(rsaPEM), -1), "\n      ")
	want[put("scheduler.conf", []byte(conf+block))] = append(append([]byte{}, ecDER...), rsaDER...)
	want[put("a key=1 and more", append(append([]byte("text\n"), ecPEM...), rsaPEM...))] = ecDER

	together := func(files ...string) (map[string][]byte, bool) {
		out, err := exec.Command("sh", append([]string{"-c", keysScript, "sh", "together", "1048576", keysAWK, firstKeyAWK, publicAWK}, files...)...).Output()
		require.NoError(t, err)
		require.NotContains(t, string(out), "PRIVATE")
		return parseTogether(out, files)
	}
	files := []string{put("text", []byte("no key"))}
	for name := range want {
		files = append(files, name)
	}
	keys, ok := together(files...)
	require.True(t, ok)
	require.Equal(t, want, keys)

	unpadded := put("unpadded.conf", []byte("client-key-data: QUJD\nclient-key-data: QUI\n"))
	_, ok = together(append([]string{unpadded}, files...)...)
	require.False(t, ok, "what follows it cannot be decoded, or does not belong to the key that was named")
	_, ok = together(append(files, put("broken", []byte("-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n")))...)
	require.False(t, ok)
	locked, err := exec.Command("openssl", "genpkey", "-algorithm", "RSA", "-aes128", "-pass", "pass:phrase").Output()
	require.NoError(t, err)
	for _, key := range []string{string(locked), strings.Replace(string(rsaPEM), "\n", "\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,00\n\n", 1)} {
		name := put("locked", []byte(key))
		_, ok = together(append(files, name)...)
		require.False(t, ok)
		out, err := exec.Command("awk", keysAWK, "1048576", "1", name, "2", filepath.Join(dir, "apiserver.key")).Output()
		require.NoError(t, err)
		require.Equal(t, 1, strings.Count(string(out), "BEGIN"), "openssl does not get a key for which it may ask")
	}
	pss, err := exec.Command("openssl", "genpkey", "-algorithm", "RSA-PSS").Output()
	require.NoError(t, err)
	_, ok = together(append(files, put("pss", pss))...)
	require.False(t, ok)
}
