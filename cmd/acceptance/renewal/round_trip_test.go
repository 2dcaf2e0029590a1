//go:build full

package renewal_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	cryptorand "crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/actions/node/nodetest"
	"certbook/cmd/certbook/sandbox"
	"certbook/cmd/internal/clitest"
)

// A round trip removes a file from a healthy cluster, repairs that, and lets openssl compare the new file with the old
// one. Nothing runs on these masters, so no process can tell what the file was.

func TestLostFileComesBack(t *testing.T) {
	t.Parallel()
	for _, seed := range []uint64{1, 2} {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			idleSandbox(t, seed).roundTrips(3)
		})
	}
}

func idleSandbox(t *testing.T, seed uint64) *site {
	program, err := os.Executable()
	require.NoError(t, err)
	dir := filepath.Join(t.TempDir(), "sandbox")
	box, err := sandbox.New(dir, program, 300*24*time.Hour)
	require.NoError(t, err)
	s := &site{T: t, random: rand.New(rand.NewPCG(seed, 0)), flags: []string{"-i", box.Inventory(), "--run-dir", t.TempDir()}}
	for _, master := range clitest.SandboxMasters {
		s.roots = append(s.roots, filepath.Join(dir, master))
	}
	require.NoError(t, os.RemoveAll(filepath.Join(dir, "m3/root")))
	return s
}

// site is three masters that somebody has customized at random.
type site struct {
	*testing.T
	random *rand.Rand
	roots  []string
	flags  []string

	hasOwnCA   bool // The API servers have certificates of the site's CA.
	isRecorded bool // Certbook has changed a file on each master since the site did.
}

var (
	servers     = []string{"pki/apiserver.crt", "pki/etcd/server.crt", "pki/etcd/peer.crt"}
	kubeconfigs = []string{"admin.conf", "scheduler.conf", "controller-manager.conf", "kubelet.conf"}
	clients     = []string{"pki/apiserver-kubelet-client.crt", "pki/apiserver-etcd-client.crt", "pki/front-proxy-client.crt"}
)

func (s *site) roundTrips(count int) {
	s.customize()
	s.makeHistory()
	kinds := [][]string{servers, kubeconfigs, slices.Concat(servers[:1], kubeconfigs[:1], clients)}
	for i := range count {
		files := kinds[i%len(kinds)]
		s.roundTrip(s.file(s.random.IntN(len(s.roots)), files[s.random.IntN(len(files))]))
	}
}

func (s *site) file(master int, name string) string {
	return filepath.Join(s.roots[master], "etc/kubernetes", name)
}

func (s *site) sometimes() bool { return s.random.IntN(2) == 0 }

func (s *site) certbook(args ...string) (code int, output string) {
	code, stdout, stderr := clitest.Certbook(s.T, slices.Concat(args, s.flags, clitest.IdleFlags("renew"))...)
	return code, strings.Join(strings.Fields(stdout+stderr), " ")
}

// customize gives the masters names of their own and shared ones, a load balancer, other keys, and a CA of the site.
func (s *site) customize() {
	siteCA := nodetest.Issue(s.T, nil, "Corp", time.Now().Add(-time.Hour), time.Now().AddDate(9, 0, 0))
	hasBalancer, hasFewerRights := s.sometimes(), s.sometimes()
	s.hasOwnCA = s.random.IntN(3) == 0
	for _, name := range servers {
		hasShared, hasOwn := s.sometimes(), s.sometimes()
		for m := range s.roots {
			s.signAgain(m, name, &siteCA, func(c *x509.Certificate) {
				if hasShared {
					c.DNSNames = append(c.DNSNames, "shared.example")
				}
				if hasOwn {
					c.DNSNames = append(c.DNSNames, fmt.Sprintf("host%d.dc1.example", m))
					c.IPAddresses = append(c.IPAddresses, net.IPv4(198, 51, 100, byte(m+1)))
				}
				if hasBalancer && name == servers[0] {
					c.IPAddresses = append(c.IPAddresses, net.IPv4(127, 0, 0, 9))
				}
			})
		}
	}
	for m := range s.roots {
		if hasFewerRights {
			s.signAgain(m, clients[1], nil, func(c *x509.Certificate) { c.Subject.Organization, c.RawSubject = []string{"site"}, nil })
		}
		if hasBalancer {
			s.edit(s.file(m, "admin.conf"), `server: .*`, "server: https://127.0.0.9:1")
		}
		if s.hasOwnCA {
			s.trust(m, siteCA)
		}
	}
}

// signAgain changes a certificate, and sometimes its key. siteCA only signs for the API server.
func (s *site) signAgain(master int, name string, siteCA *nodetest.Pair, change func(*x509.Certificate)) {
	file, ca := s.file(master, name), s.file(master, "pki/ca")
	if strings.Contains(name, "etcd") {
		ca = s.file(master, "pki/etcd/ca")
	}
	signer, err := tls.LoadX509KeyPair(ca+".crt", ca+".key")
	require.NoError(s, err)
	if s.hasOwnCA && name == servers[0] {
		signer = tls.Certificate{Leaf: siteCA.Cert, PrivateKey: siteCA.Key}
	}
	old, err := tls.LoadX509KeyPair(file, keyOf(file))
	require.NoError(s, err)
	if s.sometimes() {
		key, err := ecdsa.GenerateKey([]elliptic.Curve{elliptic.P256(), elliptic.P384()}[s.random.IntN(2)], cryptorand.Reader)
		require.NoError(s, err)
		der, err := x509.MarshalPKCS8PrivateKey(key)
		require.NoError(s, err)
		s.write(keyOf(file), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
		old.Leaf.PublicKey = key.Public()
	}
	change(old.Leaf)
	old.Leaf.SignatureAlgorithm, old.Leaf.AuthorityKeyId, old.Leaf.SubjectKeyId = 0, nil, nil
	der, err := x509.CreateCertificate(cryptorand.Reader, old.Leaf, signer.Leaf, old.Leaf.PublicKey, signer.PrivateKey)
	require.NoError(s, err)
	s.write(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

// trust makes the kubeconfigs and the pods of a master trust another CA too.
func (s *site) trust(master int, ca nodetest.Pair) {
	bundle := append([]byte(nodetest.Text(s.T, s.file(master, "pki/ca.crt"))), ca.CertPEM()...)
	s.write(s.file(master, "pki/bundle.crt"), bundle)
	s.edit(s.file(master, "manifests/kube-controller-manager.yaml"), `--root-ca-file=.*`, "--root-ca-file=/etc/kubernetes/pki/bundle.crt")
	files, err := filepath.Glob(s.file(master, "*.conf"))
	require.NoError(s, err)
	for _, file := range files {
		s.edit(file, `certificate-authority-data: .*`, "certificate-authority-data: "+base64.StdEncoding.EncodeToString(bundle))
	}
}

func keyOf(certificate string) string { return strings.TrimSuffix(certificate, ".crt") + ".key" }

func (s *site) write(file string, data []byte) { require.NoError(s, os.WriteFile(file, data, 0o600)) }

func (s *site) edit(file, pattern, with string) {
	s.write(file, regexp.MustCompile(pattern).ReplaceAll([]byte(nodetest.Text(s.T, file)), []byte(with)))
}

// makeHistory adds names with Certbook, and removes one again, or leaves the cluster untouched.
func (s *site) makeHistory() {
	runs := [][]string{{"--set", "add_sans=[added.example, removed.example]"}, {"--set", "remove_sans=[removed.example]"}}
	if s.hasOwnCA {
		runs = [][]string{{"--set", "add_sans=[added.example]", "--set", "names=[etcd-peer]"}}
	}
	for _, run := range runs[:s.random.IntN(len(runs)+1)] {
		code, output := s.certbook(append([]string{"run", "--yes"}, run...)...)
		require.Contains(s, []int{0, 3}, code, output)
		s.isRecorded = true
	}
}

func (s *site) roundTrip(file string) {
	before := s.traits(file)
	require.NoError(s, os.Remove(file))
	if strings.HasSuffix(file, ".crt") && s.sometimes() {
		require.NoError(s, os.Remove(keyOf(file)))
	}
	_, announced := s.certbook("repair", "--dry-run")
	code, output := s.certbook("repair", "--yes", "--set", fmt.Sprint("change_issuer=", s.hasOwnCA))
	require.Contains(s, []int{0, 3}, code, output)

	after := s.traits(file)
	gained := slices.DeleteFunc(slices.Clone(after), func(trait string) bool { return slices.Contains(before, trait) })
	lost := slices.DeleteFunc(slices.Clone(before), func(trait string) bool { return slices.Contains(after, trait) })
	s.Logf("%s has gained %q and lost %q", file, gained, lost)
	_, onHost, _ := strings.Cut(file, "/etc/kubernetes/")
	for _, trait := range slices.Concat(gained, lost) {
		kind, value, _ := strings.Cut(trait, ":")
		warning := map[string]string{
			"issuer": "gets the cluster's CA", "DNS": "and the names", "IP Address": "and the names", "server": "gets the server", "subject": "subject",
		}[kind]
		require.NotEmpty(s, warning, "%s must not change", trait)
		require.Regexp(s, regexp.QuoteMeta(onHost)+" [^;]*"+warning+"|lost files get Kubernetes' default[^;]*"+regexp.QuoteMeta(onHost), announced, "%s has changed without a word", trait)
		if kind == "issuer" {
			continue
		}
		require.False(s, s.isRecorded, "Certbook has seen the file, so %s must not change", trait)
		isNew := slices.Contains(gained, trait)
		require.False(s, isNew && (warning == "and the names" || strings.Contains(value, "system:masters")), "the old file lacked %s", trait)
	}
}

// traits returns what openssl finds in a file, except keys, serial numbers and dates.
func (s *site) traits(file string) (traits []string) {
	text := nodetest.Text(s.T, file)
	if strings.HasSuffix(file, ".conf") {
		field := func(name string) string {
			return append(regexp.MustCompile(name+`: "?([^\s"]*)`).FindStringSubmatch(text), "", "")[1]
		}
		decoded := func(name string) string {
			data, err := base64.StdEncoding.DecodeString(field(name))
			require.NoError(s, err)
			return string(data)
		}
		traits = append(traits, "server:"+field("server"))
		for _, ca := range regexp.MustCompile(`(?s)-----BEGIN.*?END CERTIFICATE-----`).FindAllString(decoded("certificate-authority-data"), -1) {
			traits = append(traits, "trusts:"+s.openssl(ca, "-subject", "-fingerprint"))
		}
		if text = decoded("client-certificate-data"); text == "" {
			text = nodetest.Text(s.T, filepath.Join(file, "../../..", "var/lib/kubelet/pki", filepath.Base(s.kubeletPair(file))))
		}
	}
	for line := range strings.Lines(s.openssl(text, "-nameopt", "oneline", "-subject", "-issuer", "-ext", "subjectAltName,keyUsage,extendedKeyUsage")) {
		line = strings.TrimSpace(line)
		if name, value, _ := strings.Cut(line, "="); name == "subject" || name == "issuer" {
			traits = append(traits, name+":"+value)
		} else if !strings.HasPrefix(line, "X509v3") {
			traits = append(traits, strings.Split(line, ", ")...)
		}
	}
	return traits
}

// kubeletPair returns the file that the kubelet with this kubeconfig uses.
func (s *site) kubeletPair(kubeconfig string) string {
	target, err := os.Readlink(filepath.Join(kubeconfig, "../../..", clitest.CurrentPEM))
	require.NoError(s, err)
	return target
}

func (s *site) openssl(certificate string, args ...string) string {
	command := exec.CommandContext(s.Context(), "openssl", append([]string{"x509", "-noout"}, args...)...)
	command.Stdin = strings.NewReader(certificate)
	out, err := command.Output()
	require.NoError(s, err)
	return string(out)
}

// TestSubjectThatWasEditedSinceTheLastRunIsAnnounced keeps the key, so that nothing shows that Certbook's record is out of date.
func TestSubjectThatWasEditedSinceTheLastRunIsAnnounced(t *testing.T) {
	t.Parallel()
	s := idleSandbox(t, 0)
	code, output := s.certbook("run", "--yes", "--set", "force=true")
	require.Zero(t, code, output)
	s.random = rand.New(never{})
	for _, name := range []string{"pki/etcd/peer.crt", "pki/etcd/healthcheck-client.crt"} {
		s.signAgain(1, name, nil, func(c *x509.Certificate) { c.Subject.Organization, c.RawSubject = []string{"site"}, nil })
		s.roundTrip(s.file(1, name))
	}
}

// never is a source of random numbers with which [site.sometimes] is always false.
type never struct{}

func (never) Uint64() uint64 { return math.MaxUint64 }

func TestCertificateOfTheSiteStaysWithItsIssuer(t *testing.T) {
	t.Parallel()
	s := idleSandbox(t, 0)
	s.hasOwnCA = true
	siteCA := nodetest.Issue(t, nil, "Corp", time.Now().AddDate(-1, 0, 0), time.Now().AddDate(9, 0, 0))
	for m := range s.roots {
		s.trust(m, siteCA)
	}
	file := s.file(0, servers[0])
	endsIn := func(days int) {
		s.signAgain(0, servers[0], &siteCA, func(c *x509.Certificate) {
			c.NotBefore, c.NotAfter = time.Now().AddDate(0, 0, -2), time.Now().AddDate(0, 0, days)
		})
	}
	endsIn(10)
	for _, command := range [][]string{{"plan"}, {"run", "--yes"}, {"repair", "--yes"}} {
		_, output := s.certbook(command...)
		require.Contains(t, output, `apiserver.crt is from "CN=Corp"`, command)
		require.Contains(t, s.traits(file), "issuer:CN = Corp", command)
	}
	_, output := s.certbook("run", "--yes", "--set", "force=true", "--set", "names=[apiserver]", "--limit", "m1")
	require.Contains(t, output, `in place of "CN=Corp"`)
	require.Contains(t, s.traits(file), "issuer:CN = kubernetes")

	endsIn(-1)
	_, output = s.certbook("repair", "--yes")
	require.Contains(t, output, "'certbook repair --set change_issuer=true")
	require.Contains(t, s.traits(file), "issuer:CN = Corp", "--yes is no request")
	_, output = s.certbook("repair", "--yes", "--set", "change_issuer=true")
	require.Contains(t, output, `in place of "CN=Corp"`)
	require.Contains(t, s.traits(file), "issuer:CN = kubernetes", "its peers refuse an expired one")
}

func TestSuperAdminConfIsMadeAgainForKubeVIP(t *testing.T) {
	t.Parallel()
	s := idleSandbox(t, 0)
	s.write(s.file(0, "manifests/kube-vip.yaml"), []byte(`apiVersion: v1
kind: Pod
metadata: {name: kube-vip, namespace: kube-system}
spec:
  containers: [{name: kube-vip, volumeMounts: [{name: conf, mountPath: /etc/kubernetes/admin.conf}]}]
  volumes: [{name: conf, hostPath: {path: /etc/kubernetes/super-admin.conf}}]
`))
	_, output := s.certbook("repair", "--yes")
	require.Contains(t, s.traits(s.file(0, "super-admin.conf")), "subject:O = system:masters, CN = kubernetes-super-admin", output)
	require.NoFileExists(t, s.file(1, "super-admin.conf"))
}
