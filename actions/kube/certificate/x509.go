package certificate

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/asn1"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"

	"certbook/actions/kube/input"
)

// MaxChain is the maximum number of certificates in a file.
const MaxChain = 64

// ParseChain returns the certificates of a PEM file, leaf first as the file has them. Blocks
// of another type, such as private keys, are skipped. A file without a valid certificate
// is an error.
func ParseChain(data []byte) ([]*x509.Certificate, error) {
	switch {
	case len(bytes.TrimSpace(data)) == 0:
		return nil, errors.New("empty")
	case len(data) > input.MaxFile:
		return nil, fmt.Errorf("too large: %d bytes, the maximum is %d", len(data), input.MaxFile)
	}
	var chain []*x509.Certificate
	for blocks := 0; ; blocks++ {
		var block *pem.Block
		block, data = pem.Decode(data)
		if block == nil {
			break
		}
		if block.Type != "CERTIFICATE" {
			if blocks >= 2*MaxChain {
				return nil, errors.New("too many PEM blocks")
			}
			continue
		}
		if len(chain) == MaxChain {
			return nil, fmt.Errorf("more than %d certificates", MaxChain)
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("certificate %d is damaged: %v", len(chain)+1, err)
		}
		if err := CheckKey(cert.PublicKey); err != nil {
			return nil, fmt.Errorf("certificate %d: %w", len(chain)+1, err)
		}
		chain = append(chain, cert)
	}
	if len(chain) == 0 {
		return nil, errors.New("no PEM certificate")
	}
	return chain, nil
}

// MaxRSA is the maximum size of an RSA key in bits, the same as in openssl. The time to
// verify a signature grows with its square: with a key of a mebibit it takes minutes and
// cannot be interrupted.
const MaxRSA = 16384

// CheckKey returns an error if a public key is too large to use.
func CheckKey(key any) error {
	if k, ok := key.(*rsa.PublicKey); ok && k.N.BitLen() > MaxRSA {
		return fmt.Errorf("its RSA key has %d bits, the maximum is %d", k.N.BitLen(), MaxRSA)
	}
	return nil
}

// Serial returns the serial number in lower-case hexadecimal, no separators.
func Serial(c *x509.Certificate) string {
	if c.SerialNumber == nil {
		return ""
	}
	return c.SerialNumber.Text(16)
}

// Fingerprint returns the SHA-256 of the certificate in lower-case hexadecimal.
func Fingerprint(c *x509.Certificate) string {
	sum := sha256.Sum256(c.Raw)
	return hex.EncodeToString(sum[:])
}

// SPKIHash returns the SHA-256 of the subject's public key (the DER-encoded
// SubjectPublicKeyInfo) in lower-case hexadecimal.
func SPKIHash(c *x509.Certificate) string {
	sum := sha256.Sum256(c.RawSubjectPublicKeyInfo)
	return hex.EncodeToString(sum[:])
}

// Subject returns the subject as RFC 2253 text. Organizations are sorted, so equal subjects
// have equal texts.
func Subject(c *x509.Certificate) string {
	name := c.Subject
	name.Organization = slices.Sorted(slices.Values(name.Organization))
	name.OrganizationalUnit = slices.Sorted(slices.Values(name.OrganizationalUnit))
	return name.String()
}

// SANs returns the subject alternative names, sorted, each with its type as a
// prefix: DNS:, IP:, URI: or email:.
func SANs(c *x509.Certificate) []string {
	var out []string
	for _, n := range c.DNSNames {
		out = append(out, "DNS:"+n)
	}
	for _, ip := range c.IPAddresses {
		out = append(out, "IP:"+ip.String())
	}
	for _, u := range c.URIs {
		out = append(out, "URI:"+u.String())
	}
	for _, m := range c.EmailAddresses {
		out = append(out, "email:"+m)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// UsageNames has openssl's names of extended key usages.
var UsageNames = map[x509.ExtKeyUsage]string{
	x509.ExtKeyUsageAny:             "any",
	x509.ExtKeyUsageServerAuth:      "serverAuth",
	x509.ExtKeyUsageClientAuth:      "clientAuth",
	x509.ExtKeyUsageCodeSigning:     "codeSigning",
	x509.ExtKeyUsageEmailProtection: "emailProtection",
	x509.ExtKeyUsageTimeStamping:    "timeStamping",
	x509.ExtKeyUsageOCSPSigning:     "OCSPSigning",
}

// EKUs returns the extended key usages, sorted: serverAuth, clientAuth, ...,
// or the object identifier of one that has no common name.
func EKUs(c *x509.Certificate) []string {
	var out []string
	for _, u := range c.ExtKeyUsage {
		if name := UsageNames[u]; name != "" {
			out = append(out, name)
		} else {
			out = append(out, fmt.Sprintf("usage-%d", u))
		}
	}
	for _, oid := range c.UnknownExtKeyUsage {
		out = append(out, oid.String())
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// KeyUsageNames has the names of key usages in the order of their bits.
var KeyUsageNames = []string{"digitalSignature", "contentCommitment", "keyEncipherment",
	"dataEncipherment", "keyAgreement", "keyCertSign", "cRLSign", "encipherOnly", "decipherOnly"}

// KeyUsages returns the names of the key usage bits in the order of X.509.
func KeyUsages(c *x509.Certificate) []string {
	var out []string
	for i, name := range KeyUsageNames {
		if c.KeyUsage&(1<<i) != 0 {
			out = append(out, name)
		}
	}
	return out
}

// KeyAlgorithm names the algorithm and size of the subject's key as kubeadm's
// encryptionAlgorithm does: RSA-2048, ECDSA-P256, ...; also Ed25519.
func KeyAlgorithm(c *x509.Certificate) string {
	switch key := c.PublicKey.(type) {
	case *rsa.PublicKey:
		return fmt.Sprintf("RSA-%d", key.N.BitLen())
	case *ecdsa.PublicKey:
		return "ECDSA-" + strings.ReplaceAll(key.Params().Name, "-", "")
	case ed25519.PublicKey:
		return "Ed25519"
	case nil:
		return "unknown"
	}
	return c.PublicKeyAlgorithm.String()
}

// IsAuthority reports whether a certificate is that of a CA. One of X.509 version 1 has no extensions that
// could say so. Go and OpenSSL take it for a CA if it is its own issuer, although its field IsCA is false.
func IsAuthority(c *x509.Certificate) bool {
	isOldRoot := c.Version == 1 && bytes.Equal(c.RawIssuer, c.RawSubject)
	return c.IsCA || isOldRoot
}

// SignedBy returns the first certificate in ca that signed c, or nil.
func SignedBy(c *x509.Certificate, ca []*x509.Certificate) *x509.Certificate {
	for _, signer := range ca {
		if bytes.Equal(c.RawIssuer, signer.RawSubject) && c.CheckSignatureFrom(signer) == nil {
			return signer
		}
	}
	return nil
}

// maxServed is how many certificates of a served chain are checked: a malicious server could
// send certificates that signed each other in a circle.
const maxServed = 8

// IsServerOf reports whether a server's chain of DER certificates is signed by one of these
// CAs. Expired certificates are accepted. Client certificates are not, because every user of
// a cluster may have one.
func IsServerOf(raw [][]byte, ca []*x509.Certificate) bool {
	var chain []*x509.Certificate
	for _, der := range raw[:min(len(raw), maxServed)] {
		c, err := x509.ParseCertificate(der)
		if err != nil {
			return false
		}
		chain = append(chain, c)
	}
	if len(chain) == 0 {
		return false
	}
	if uses := chain[0].ExtKeyUsage; len(uses) > 0 && !slices.Contains(uses, x509.ExtKeyUsageServerAuth) && !slices.Contains(uses, x509.ExtKeyUsageAny) {
		return false
	}
	c := chain[0]
	for range chain {
		if SignedBy(c, ca) != nil {
			return true
		}
		if c = SignedBy(c, chain[1:]); c == nil {
			return false
		}
	}
	return false
}

// IsChain reports whether the certificates after the first one are its issuers, as for an
// intermediate CA. Otherwise they are unrelated CAs.
func IsChain(certs []*x509.Certificate) bool {
	for len(certs) > 1 {
		first, rest := certs[0], certs[1:]
		i := slices.IndexFunc(rest, func(ca *x509.Certificate) bool { return SignedBy(first, []*x509.Certificate{ca}) != nil })
		if i < 0 || SignedBy(first, certs[:1]) != nil { // a self-signed certificate has no other issuer
			return false
		}
		certs = slices.Concat(rest[i:i+1], rest[:i], rest[i+1:])
	}
	return true
}

// HasKeyOf reports whether one of the public keys is the certificate's. keys is a sequence
// of DER SubjectPublicKeyInfos, because a kubeconfig may have several users.
func HasKeyOf(keys []byte, c *x509.Certificate) bool {
	for len(keys) > 0 {
		var key asn1.RawValue
		rest, err := asn1.Unmarshal(keys, &key)
		if err != nil {
			return false
		}
		if bytes.Equal(key.FullBytes, c.RawSubjectPublicKeyInfo) {
			return true
		}
		keys = rest
	}
	return false
}

// EncodeChain returns certificates as PEM.
func EncodeChain(chain []*x509.Certificate) []byte {
	var out []byte
	for _, c := range chain {
		out = append(out, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	return out
}

// Issuers returns the certificates to append to a new certificate in a file where the old
// one was followed by others: the same ones, or, if none of them signed the new one, the
// intermediate CAs from ca that did.
func Issuers(c *x509.Certificate, previous, ca []*x509.Certificate) []*x509.Certificate {
	if len(previous) == 0 || SignedBy(c, previous) != nil {
		return previous
	}
	var list []*x509.Certificate
	for s := SignedBy(c, ca); s != nil && SignedBy(s, []*x509.Certificate{s}) == nil && len(list) < len(ca); s = SignedBy(s, ca) {
		list = append(list, s)
	}
	return list
}
