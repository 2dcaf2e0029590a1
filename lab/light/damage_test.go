//go:build full || e2e

package light_test

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/base64"
	"encoding/pem"
	"maps"
	"math/big"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// This file goes through the fields of a certificate (RFC 5280, 4.1 and 4.2) and of a kubeconfig, and gives each other
// values. It does not know which of them do harm.

// damage is one other value of one field in one file.
type damage struct {
	name    string
	apply   func(*testing.T, master)
	connect func(*testing.T, master) error
	readers []string // the servers that must start again to read the file
}

// draft is a certificate that is about to be signed.
type draft struct {
	*x509.Certificate
	keyType   string // openssl's arguments for another type of key
	keepsKey  bool   // The file of the private key stays as it is.
	issuer    *x509.Certificate
	issuerKey crypto.Signer
	chain     []byte // what follows it in its file
}

func usages(list ...x509.ExtKeyUsage) func(*testing.T, *draft) {
	return func(_ *testing.T, d *draft) { d.ExtKeyUsage = list }
}

func keyType(arguments string) func(*testing.T, *draft) {
	return func(_ *testing.T, d *draft) { d.keyType = arguments }
}

// sharedFields are changed in the certificates of CAs too.
func sharedFields() map[string]func(*testing.T, *draft) {
	return map[string]func(*testing.T, *draft){
		"signature=sha1":         func(_ *testing.T, d *draft) { d.SignatureAlgorithm = x509.ECDSAWithSHA1 },
		"notBefore=tomorrow":     func(_ *testing.T, d *draft) { d.NotBefore = time.Now().Add(24 * time.Hour) },
		"notAfter=past":          func(_ *testing.T, d *draft) { d.NotAfter = d.NotBefore.Add(time.Second) },
		"keyUsage=cRLSign":       func(_ *testing.T, d *draft) { d.KeyUsage = x509.KeyUsageCRLSign },
		"extKeyUsage=serverAuth": usages(x509.ExtKeyUsageServerAuth),
		"extKeyUsage=clientAuth": usages(x509.ExtKeyUsageClientAuth),
		"basicConstraints=flipped": func(_ *testing.T, d *draft) {
			d.BasicConstraintsValid = true
			d.IsCA = !d.IsCA
			d.MaxPathLen = -1
		},
		"extension=critical": func(_ *testing.T, d *draft) {
			d.ExtraExtensions = []pkix.Extension{{Id: asn1.ObjectIdentifier{1, 3, 6, 1, 4, 1, 32473, 1}, Critical: true, Value: asn1.NullBytes}}
		},
	}
}

func leafFields() map[string]func(*testing.T, *draft) {
	fields := map[string]func(*testing.T, *draft){
		"issuer=namesake": func(t *testing.T, d *draft) {
			d.issuer, d.issuerKey = newCA(t, &x509.Certificate{Subject: d.issuer.Subject}, nil, nil)
		},
		"issuer=intermediate":           func(t *testing.T, d *draft) { d.throughIntermediate(t) },
		"issuer=intermediate-for-email": func(t *testing.T, d *draft) { d.throughIntermediate(t, x509.ExtKeyUsageEmailProtection) },
		"commonName=other":              func(_ *testing.T, d *draft) { d.Subject.CommonName = "somebody" },
		"commonName=none":               func(_ *testing.T, d *draft) { d.Subject.CommonName = "" },
		"organization=other":            func(_ *testing.T, d *draft) { d.Subject.Organization = []string{"developers"} },
		"publicKey=rsa512":              keyType("RSA -pkeyopt rsa_keygen_bits:512"),
		"publicKey=p224":                keyType("EC -pkeyopt ec_paramgen_curve:P-224"),
		"publicKey=ed25519":             keyType("ED25519"),
		"publicKey=not-of-the-key": func(_ *testing.T, d *draft) {
			d.keyType = "EC -pkeyopt ec_paramgen_curve:P-256"
			d.keepsKey = true
		},
		"extKeyUsage=none": usages(),
	}
	maps.Copy(fields, sharedFields())
	return fields
}

func caFields() map[string]func(*testing.T, *draft) {
	fields := sharedFields()
	fields["nameConstraints=example"] = func(_ *testing.T, d *draft) { d.PermittedDNSDomains = []string{"example"} }
	return fields
}

// serverNames are the alternative names in the certificates of servers. Each is left out once.
func serverNames() map[string][]string {
	return map[string][]string{
		"apiserver":   {serviceAddress, "192.0.2.11", endpoint, "kubernetes.default.svc", "node-a"},
		"etcd-server": {"127.0.0.1", "192.0.2.11", "localhost"},
		"etcd-peer":   {"127.0.0.1", "192.0.2.11"},
	}
}

func withoutName(name string) func(*testing.T, *draft) {
	return func(_ *testing.T, d *draft) {
		d.DNSNames = slices.DeleteFunc(d.DNSNames, func(own string) bool { return own == name })
		d.IPAddresses = slices.DeleteFunc(d.IPAddresses, net.ParseIP(name).Equal)
	}
}

// kubeconfigFields returns a pattern and its replacement for each other value of a field.
func kubeconfigFields(otherCA []byte) map[string][2]string {
	const ca, server, user = `certificate-authority-data: \S+`, `server: \S+`, `  user:\n`
	return map[string][2]string{
		"certificate-authority-data=other": {ca, "certificate-authority-data: " + base64.StdEncoding.EncodeToString(otherCA)},
		"certificate-authority=right":      {ca, "certificate-authority: " + pki + "ca.crt"},
		"certificate-authority=other":      {ca, "certificate-authority: " + pki + "front-proxy-ca.crt"},
		"certificate-authority=also":       {ca, "$0\n    certificate-authority: " + pki + "ca.crt"},
		"insecure-skip-tls-verify=true":    {server, "$0\n    insecure-skip-tls-verify: true"},
		"tls-server-name=other":            {server, "$0\n    tls-server-name: other.example"},
		"server=loopback":                  {server, "server: https://127.0.0.1:6443"},
		"server=http":                      {`server: https:`, "server: http:"},
		"client-key=also":                  {user + `(    client-certificate-data)`, "  user:\n    client-key: " + pki + "sa.key\n$1"},
		"current-context=none":             {`current-context: \S+`, `current-context: ""`},
		"current-context=other":            {`current-context: \S+`, "current-context: other"},
	}
}

// allDamage returns every case, always in the same order.
func allDamage(t *testing.T) (all []damage) {
	otherCA, _ := newCA(t, &x509.Certificate{Subject: pkix.Name{CommonName: "kubernetes"}}, nil, nil)
	underCA := map[string][]credential{}
	for _, c := range credentials() {
		underCA[c.ca] = append(underCA[c.ca], c)
		fields := leafFields()
		for _, name := range serverNames()[c.name] {
			fields["subjectAltName-without="+name] = withoutName(name)
		}
		if c.name == "kubelet.conf" {
			fields["commonName=other-node"] = func(_ *testing.T, d *draft) { d.Subject.CommonName = "system:node:node-b" }
		}
		for field, change := range fields {
			apply := func(t *testing.T, m master) { m.reissue(t, c.name, c.ca, change) }
			all = append(all, damage{name: c.name + "," + field, apply: apply, connect: c.connect})
		}
		// The controller manager's kubeconfig has the same form and the same kind of reader as the scheduler's.
		if !strings.HasSuffix(c.name, ".conf") || c.name == "controller-manager.conf" {
			continue
		}
		for field, edit := range kubeconfigFields(encode(otherCA)) {
			apply := func(t *testing.T, m master) { m.edit(t, "/etc/kubernetes/"+c.name, edit[0], edit[1]) }
			all = append(all, damage{name: c.name + "," + field, apply: apply, connect: c.connect})
		}
	}
	for ca, signed := range underCA {
		reader := map[bool]string{true: "etcd", false: "kube-apiserver"}[ca == "etcd-ca"]
		for field, change := range caFields() {
			apply := func(t *testing.T, m master) { m.reissue(t, ca, ca, change) }
			all = append(all, damage{name: ca + "," + field, apply: apply, connect: allConnect(signed), readers: []string{reader}})
		}
	}
	for _, field := range []string{"certificate-authority-data=other", "server=loopback"} {
		edit := kubeconfigFields(encode(otherCA))[field]
		apply := func(t *testing.T, m master) { m.editClusterInfo(t, edit[0], edit[1]) }
		all = append(all, damage{name: "cluster-info," + field, apply: apply, connect: nodeJoins})
	}
	slices.SortFunc(all, func(a, b damage) int { return strings.Compare(a.name, b.name) })
	return all
}

func allConnect(list []credential) func(*testing.T, master) error {
	return func(t *testing.T, m master) error {
		for _, c := range list {
			if err := c.connect(t, m); err != nil {
				return err
			}
		}
		return nil
	}
}

// newCA returns a CA that a parent has signed, or without one, a root.
func newCA(t *testing.T, template, parent *x509.Certificate, parentKey crypto.Signer) (*x509.Certificate, crypto.Signer) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	template.BasicConstraintsValid = true
	template.IsCA = true
	template.NotBefore = time.Now().Add(-time.Hour)
	template.NotAfter = time.Now().AddDate(5, 0, 0)
	if parent == nil {
		parent, parentKey = template, key
	}
	return sign(t, template, parent, key.Public(), parentKey), key
}

func (d *draft) throughIntermediate(t *testing.T, usages ...x509.ExtKeyUsage) {
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "intermediate"}, ExtKeyUsage: usages}
	d.issuer, d.issuerKey = newCA(t, template, d.issuer, d.issuerKey)
	d.chain = encode(d.issuer)
}

func sign(t *testing.T, template, parent *x509.Certificate, public crypto.PublicKey, key crypto.Signer) *x509.Certificate {
	template.SerialNumber = big.NewInt(time.Now().UnixNano())
	der, err := x509.CreateCertificate(rand.Reader, template, parent, public, key)
	require.NoError(t, err)
	return &x509.Certificate{Raw: der, Subject: template.Subject, PublicKey: public}
}

func encode(c *x509.Certificate) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})
}

// keyPair is a key of openssl, which also makes those that Go refuses.
type keyPair struct {
	private []byte
	public  crypto.PublicKey
}

func (m master) keyOfType(t *testing.T, arguments string) keyPair {
	if _, known := m.keys[arguments]; !known {
		block, private := pem.Decode([]byte(m.Must(t, "openssl genpkey -out key -algorithm "+arguments+" && openssl pkey -in key -pubout && cat key")))
		public, err := x509.ParsePKIXPublicKey(block.Bytes)
		require.NoError(t, err)
		m.keys[arguments] = keyPair{private, public}
	}
	return m.keys[arguments]
}

var privateKey = regexp.MustCompile(`(?s)-----BEGIN [A-Z ]*PRIVATE KEY-----.*`)

// reissue signs a certificate again with a change, and puts it in the place of the old one.
func (m master) reissue(t *testing.T, name, ca string, change func(*testing.T, *draft)) {
	old := m.Certificate(t, name)
	d := &draft{Certificate: m.Certificate(t, name), issuer: m.Certificate(t, ca), issuerKey: m.Key(t, ca)}
	d.RawSubject = nil
	d.Subject.Names = nil
	change(t, d)
	var key keyPair
	if d.keyType != "" {
		key = m.keyOfType(t, d.keyType)
		d.PublicKey = key.public
	}
	cert := append(encode(sign(t, d.Certificate, d.issuer, d.PublicKey, d.issuerKey)), d.chain...)
	certFile, keyFile := strings.TrimPrefix(m.CertFile(name), m.Root), strings.TrimPrefix(m.KeyFile(name), m.Root)
	replacesKey := key.private != nil && !d.keepsKey
	if strings.HasSuffix(certFile, ".conf") {
		m.edit(t, certFile, `client-certificate-data: \S+`, "client-certificate-data: "+base64.StdEncoding.EncodeToString(cert))
		if replacesKey {
			m.edit(t, keyFile, `client-key-data: \S+`, "client-key-data: "+base64.StdEncoding.EncodeToString(key.private))
		}
		return
	}
	if replacesKey {
		m.overwrite(t, keyFile, privateKey.ReplaceAllLiteral(m.Read(t, keyFile), key.private))
	}
	m.overwrite(t, certFile, bytes.Replace(m.Read(t, certFile), encode(old), cert, 1))
}

func (m master) edit(t *testing.T, file, pattern, replacement string) {
	m.overwrite(t, file, regexp.MustCompile(pattern).ReplaceAll(m.Read(t, file), []byte(replacement)))
}

// overwrite keeps the time of a file. Otherwise a check would already fail because a process is older than its file.
func (m master) overwrite(t *testing.T, file string, data []byte) {
	m.Write(t, file, data)
	require.NoError(t, os.Chtimes(m.Path(file), time.Time{}, m.intact[file].written))
}

const kubectlPublic = "kubectl --kubeconfig /etc/kubernetes/super-admin.conf --namespace kube-public "

func (m master) editClusterInfo(t *testing.T, pattern, replacement string) {
	intact := m.Must(t, kubectlPublic+"get configmap cluster-info -o 'jsonpath={.data.kubeconfig}'")
	publish := func(config string) {
		m.Write(t, "/root/kubeconfig", []byte(config))
		m.Must(t, kubectlPublic+"create configmap cluster-info --from-file kubeconfig --dry-run=client -o json | "+kubectlPublic+"replace --validate=false -f -")
	}
	publish(regexp.MustCompile(pattern).ReplaceAllString(intact, replacement))
	m.undo["cluster-info"] = func() { publish(intact) }
}
