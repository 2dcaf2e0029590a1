//go:build linux && full

package sequences

import (
	"bytes"
	"context"
	"crypto"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"certbook/actions/kube/kubetest"
	"certbook/cmd/certbook/sandbox"

	"github.com/stretchr/testify/require"
)

// This file gives a sandbox the hosts of the table of damages, and damages their files as that table says.

const (
	worker      = "w1"
	pkiDir      = "etc/kubernetes/pki/"
	kubeletConf = "etc/kubernetes/kubelet.conf"
	kubeletPEM  = "var/lib/kubelet/pki/kubelet-client-2026.pem"
	kubeletCert = "var/lib/kubelet/pki/kubelet.crt"
	rootsConfig = "root/.kube/config"
	oneDay      = 24 * time.Hour
)

// caFiles has the file of each CA below pkiDir, without its extension, by the CA's common name.
var caFiles = map[string]string{"kubernetes": "ca", "etcd-ca": "etcd/ca", "front-proxy-ca": "front-proxy-ca"}

// pathOf returns where a file of the table is, below the root directory of a host.
func pathOf(name string) string {
	switch {
	case name == ".kube-config":
		return rootsConfig
	case name == "kubelet-client.pem":
		return kubeletPEM
	case strings.HasSuffix(name, ".conf"):
		return "etc/kubernetes/" + name
	case strings.HasPrefix(name, "kubelet."):
		return "var/lib/kubelet/pki/" + name
	case strings.HasPrefix(name, "etcd-"):
		return pkiDir + strings.Replace(name, "-", "/", 1)
	}
	return pkiDir + name
}

func (c *cluster) read(host, file string) []byte {
	data, err := os.ReadFile(filepath.Join(c.root(host), file))
	require.NoError(c, err)
	return data
}

func (c *cluster) put(host, file string, data []byte) {
	path := filepath.Join(c.root(host), file)
	require.NoError(c, os.MkdirAll(filepath.Dir(path), 0o700))
	require.NoError(c, os.WriteFile(path, data, 0o600))
}

// renewMemoryOfOldMaster restarts the API server whose in-memory certificate is due in a new sandbox.
func (c *cluster) renewMemoryOfOldMaster() {
	before := c.running(sandbox.OldMaster)
	old := before[slices.IndexFunc(before, func(p container) bool { return p.Metadata.Name == "kube-apiserver" })]
	c.onMaster(sandbox.OldMaster, "crictl", "stop", "-t", "60", old.ID)
	require.Eventually(c, func() bool {
		now := c.containers(sandbox.OldMaster)
		_, err := c.box.Served(c.Context())
		return len(now) == components && !slices.Contains(now, old.ID) && err == nil
	}, 5*time.Minute, 100*time.Millisecond)
}

func (c *cluster) addRootsKubeconfig(master string) {
	c.put(master, rootsConfig, c.read(master, "etc/kubernetes/admin.conf"))
}

// addSuperAdmins gives each master the super-admin.conf that a sandbox lacks.
func (c *cluster) addSuperAdmins() {
	const file = "etc/kubernetes/super-admin.conf"
	for _, master := range []string{"m1", "m2", "m3"} {
		c.put(master, file, c.read(master, "etc/kubernetes/admin.conf"))
		c.reissue(master, file, c.ownCAs(), func(cert *x509.Certificate) {
			cert.Subject = pkix.Name{CommonName: "kubernetes-super-admin", Organization: []string{"system:masters"}}
		})
	}
}

// addWorker adds a worker to the inventory. It is a master of a second sandbox, of which only the kubelet is left.
func (c *cluster) addWorker() {
	emulator, err := os.Executable()
	require.NoError(c, err)
	donor, err := sandbox.New(filepath.Join(c.home, "donor"), emulator, validFor)
	require.NoError(c, err)
	c.shell(donor.Dir, `rm m?/etc/kubernetes/manifests/* m1/etc/kubernetes/*.conf; rm -r m1/etc/kubernetes/pki
		mv m1 "$1"; ln -s "$1" m1`, c.root(worker))

	name := func(cert *x509.Certificate) {
		cert.Subject.CommonName = strings.Replace(cert.Subject.CommonName, "m1", worker, 1)
	}
	c.put(worker, "etc/hostname", []byte(worker+"\n"))
	for _, file := range []string{pkiDir + "ca.crt", kubeletConf, kubeletPEM} {
		c.put(worker, file, c.read("m1", file))
	}
	c.reissue(worker, kubeletPEM, c.ownCAs(), name)
	c.reissue(worker, kubeletCert, nil, name)
	earlier := time.Now().Add(-time.Hour) // The kubelet must not seem older than its files.
	for _, file := range []string{pkiDir + "ca.crt", kubeletConf, kubeletPEM, kubeletCert, keyOf(kubeletCert)} {
		require.NoError(c, os.Chtimes(filepath.Join(c.root(worker), file), earlier, earlier))
	}

	ctx, stop := context.WithCancel(c.Context())
	ended := make(chan error, 1)
	go func() { ended <- donor.Run(ctx, make(chan struct{})) }()
	c.Cleanup(func() {
		stop()
		require.NoError(c, <-ended)
	})
	port := regexp.MustCompile(`healthzPort: (\d+)`).FindSubmatch(c.read(worker, "var/lib/kubelet/config.yaml"))[1]
	require.Eventually(c, func() bool {
		conn, err := net.Dial("tcp", "127.0.0.1:"+string(port))
		return err == nil && conn.Close() == nil
	}, 5*time.Minute, 50*time.Millisecond)

	inventory, err := os.ReadFile(c.box.Inventory())
	require.NoError(c, err)
	entries := fmt.Sprintf("  %s: {connection: local, root: %q}\ngroups:\n  workers: {hosts: [%[1]s]}\n", worker, c.root(worker))
	require.NoError(c, os.WriteFile(c.box.Inventory(), bytes.Replace(inventory, []byte("groups:\n"), []byte(entries), 1), 0o600))
}

// damage does to a file of a host what the table of damages means by a word.
func (c *cluster) damage(host, name, damage string) {
	file := pathOf(name)
	path, healthy := filepath.Join(c.root(host), file), c.read(host, file)
	endsIn := func(left time.Duration) func(*x509.Certificate) {
		return func(cert *x509.Certificate) {
			cert.NotAfter = time.Now().Add(left)
			cert.NotBefore = cert.NotAfter.Add(-365 * oneDay)
		}
	}
	switch damage {
	case "lost":
		require.NoError(c, os.Remove(path))
	case "empty":
		c.put(host, file, nil)
	case "zeros":
		c.put(host, file, make([]byte, len(healthy)))
	case "cut-off":
		c.put(host, file, healthy[:len(healthy)/3])
	case "dangling":
		require.NoError(c, os.Remove(path))
		require.NoError(c, os.Symlink("/mnt/gone/file", path))
	case "of-other-node":
		c.copyFromOtherNode(host, file, false)
	case "pair-of-other-node":
		c.copyFromOtherNode(host, file, true)
	case "pair-of-other-cluster":
		c.copyFromOtherCluster(host, file)
	case "due":
		c.reissue(host, file, c.ownCAs(), endsIn(20*oneDay))
	case "expired":
		c.reissue(host, file, c.ownCAs(), endsIn(-oneDay))
	case "not-yet-valid":
		c.reissue(host, file, c.ownCAs(), endsIn(400*oneDay))
	default:
		c.Fatalf("the table has the unknown damage %s", damage)
	}
}

func keyOf(file string) string { return strings.TrimSuffix(file, filepath.Ext(file)) + ".key" }

// copyFromOtherNode replaces a file with that of m3. All masters of a sandbox have the same address, so a
// server's certificate gets another one.
func (c *cluster) copyFromOtherNode(host, file string, withKey bool) {
	c.put(host, file, c.read("m3", file))
	if !strings.HasSuffix(file, ".crt") {
		return
	}
	key := c.read(host, keyOf(file))
	c.reissue(host, file, c.ownCAs(), func(cert *x509.Certificate) {
		if cert.IPAddresses != nil {
			cert.IPAddresses = []net.IP{net.IPv4(192, 0, 2, 13), net.IPv4(10, 96, 0, 1)}
		}
	})
	if !withKey {
		c.put(host, keyOf(file), key)
	}
}

// copyFromOtherCluster replaces a file and its key with those of a cluster whose hosts and CAs have the same names.
func (c *cluster) copyFromOtherCluster(host, file string) {
	foreign := map[string]kubetest.Signer{}
	for name, own := range c.ownCAs() {
		own.Cert.PublicKey, own.Cert.SubjectKeyId = nil, nil
		foreign[name] = kubetest.Sign(c, own.Cert, nil, kubetest.NewKey(c))
	}
	ca, isCA := foreign[strings.NewReplacer(pkiDir+"ca.crt", "kubernetes", pkiDir, "", "/", "-", ".crt", "").Replace(file)]
	switch {
	case file == pkiDir+"sa.pub":
		c.replaceSAKey([]string{"rekey", host})
	case isCA && host == worker:
		c.put(host, file, ca.PEM())
	case isCA:
		c.put(host, file, ca.PEM())
		c.put(host, keyOf(file), ca.KeyPEM(c))
	default:
		c.reissue(host, file, foreign, func(*x509.Certificate) {})
	}
}

// ownCAs returns the cluster's CAs by their common names.
func (c *cluster) ownCAs() map[string]kubetest.Signer {
	cas := map[string]kubetest.Signer{}
	for name, file := range caFiles {
		block, _ := pem.Decode(c.read("m1", pkiDir+file+".key"))
		key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
		require.NoError(c, err)
		cas[name] = kubetest.Signer{Cert: c.parse(c.read("m1", pkiDir+file+".crt")), Key: key.(crypto.Signer)}
	}
	return cas
}

func (c *cluster) parse(text []byte) *x509.Certificate {
	block, _ := pem.Decode(text)
	cert, err := x509.ParseCertificate(block.Bytes)
	require.NoError(c, err)
	return cert
}

// reissue gives the certificate in a file a new key, and has it changed and signed again by the CA with the name of
// its issuer. Without such a CA it signs itself, as that of a kubelet does. A kubeconfig also gets a copy of that CA.
func (c *cluster) reissue(host, file string, cas map[string]kubetest.Signer, change func(*x509.Certificate)) {
	successor := func(text []byte) kubetest.Signer {
		cert := c.parse(text)
		cert.RawSubject, cert.PublicKey, cert.AuthorityKeyId = nil, nil, nil
		change(cert)
		if ca, isKnown := cas[cert.Issuer.CommonName]; isKnown {
			return kubetest.Issue(c, ca, cert)
		}
		return kubetest.Sign(c, cert, nil, kubetest.NewKey(c))
	}
	text := c.read(host, file)
	field := func(name string) *regexp.Regexp { return regexp.MustCompile(`(` + name + `-data: )(\S+)`) }
	set := func(name string, data []byte) { text = field(name).ReplaceAll(text, []byte("${1}"+kubetest.B64(data))) }
	switch filepath.Ext(file) {
	case ".crt":
		pair := successor(text)
		c.put(host, keyOf(file), pair.KeyPEM(c))
		text = pair.PEM()
	case ".pem":
		pair := successor(text)
		text = append(pair.PEM(), pair.KeyPEM(c)...)
	default:
		set("certificate-authority", cas["kubernetes"].PEM())
		if embedded := field("client-certificate").FindSubmatch(text); embedded != nil {
			old, err := base64.StdEncoding.DecodeString(string(embedded[2]))
			require.NoError(c, err)
			pair := successor(old)
			set("client-certificate", pair.PEM())
			set("client-key", pair.KeyPEM(c))
		}
	}
	c.put(host, file, text)
}
