package renewal_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// threeMasters creates the files of three masters, m1 to m3. ends is the number of days
// for which the certificate of each is valid.
func threeMasters(t *testing.T) (inventory string, ends func(file string, days map[string]int)) {
	t.Helper()
	dir := t.TempDir()
	for _, host := range []string{"m1", "m2", "m3"} {
		require.NoError(t, os.MkdirAll(filepath.Join(dir, host, "etc/kubernetes/pki/etcd"), 0o755))
	}
	inventory = filepath.Join(dir, "inventory.yaml")
	require.NoError(t, os.WriteFile(inventory, fmt.Appendf(nil, `version: 1
hosts:
  m1: {connection: local, root: %q}
  m2: {connection: local, root: %q}
  m3: {connection: local, root: %q}
  w1: {connection: local, root: /nonexistent}
  w2: {connection: local, root: /nonexistent}
  w3: {connection: local, root: /nonexistent}
  w4: {connection: local, root: /nonexistent}
groups: {masters: {hosts: [m1, m2, m3]}, workers: {hosts: [w1, w2, w3, w4]}}
`, filepath.Join(dir, "m1"), filepath.Join(dir, "m2"), filepath.Join(dir, "m3")), 0o600))
	return inventory, func(file string, days map[string]int) {
		for host, d := range days {
			now := time.Now()
			key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
			require.NoError(t, err)
			c := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "kube-apiserver"}, NotBefore: now.AddDate(-1, 0, 0), NotAfter: now.AddDate(0, 0, d)}
			der, err := x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)
			require.NoError(t, err)
			data := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
			require.NoError(t, os.WriteFile(filepath.Join(dir, host, "etc/kubernetes/pki", file), data, 0o600))
		}
	}
}
