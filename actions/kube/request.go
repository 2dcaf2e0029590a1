package kube

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"

	"certbook/actions/kube/certificate"
	"certbook/actions/kube/input"

	"certbook/schema/lazy"
)

// A certificate whose CA's key is not on the host is renewed with a certificate signing
// request (CSR): the host generates a new key, which never leaves it, and requests the same
// certificate for it.

// plain matches values that need no escaping in openssl's configuration.
var plain = lazy.Regexp(`^[A-Za-z0-9][A-Za-z0-9:._@/ -]*$`)

// RequestConfig returns the openssl configuration for a request of the same certificate as
// c, with a new key.
func RequestConfig(c *x509.Certificate) ([]byte, error) {
	extensions, err := extensionLines(c)
	if err != nil {
		return nil, err
	}
	return requestConfig(c, extensions)
}

// RequestConfigWith is RequestConfig for a request with some extensions, which are copied byte for byte.
// It never requests a CA.
func RequestConfigWith(c *x509.Certificate, extensions []pkix.Extension) ([]byte, error) {
	var lines strings.Builder
	constraints := "critical, CA:FALSE"
	for _, e := range extensions {
		critical := ""
		if e.Critical {
			critical = "critical, "
		}
		if e.Id.String() == oidBasicConstraints {
			constraints = critical + "CA:FALSE"
		} else {
			fmt.Fprintf(&lines, "%s = %sDER:%x\n", e.Id, critical, e.Value)
		}
	}
	return requestConfig(c, "basicConstraints = "+constraints+"\n"+lines.String())
}

// requestConfig returns the configuration for the subject of c, and some lines with extensions.
func requestConfig(c *x509.Certificate, extensions string) ([]byte, error) {
	subject, err := requestSubject(c.Subject)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	b.WriteString("[req]\nprompt = no\nutf8 = yes\nstring_mask = utf8only\ndistinguished_name = subject\nreq_extensions = extensions\n\n[subject]\n")
	b.WriteString(subject)
	b.WriteString("\n[extensions]\n")
	b.WriteString(extensions)
	return b.Bytes(), nil
}

// quotable matches values that need no escaping between quotes in openssl's configuration.
var quotable = lazy.Regexp(`^[\pL\pN][\pL\pN:._@/ ,&()-]*$`)

// requestSubject formats a subject. The supported attributes are those that kubeadm and the kubelet
// use, and those that the CA of a company usually adds.
func requestSubject(n pkix.Name) (string, error) {
	known := pkix.Name{
		Country:            n.Country,
		Province:           n.Province,
		Locality:           n.Locality,
		Organization:       n.Organization,
		OrganizationalUnit: n.OrganizationalUnit,
		CommonName:         n.CommonName,
	}
	if known.String() != n.String() {
		return "", fmt.Errorf("subject %q has more than C, ST, L, O, OU and CN", input.Clip(n.String()))
	}
	var b strings.Builder
	for _, a := range []struct {
		name   string
		values []string
	}{{"C", n.Country}, {"ST", n.Province}, {"L", n.Locality}, {"O", n.Organization}, {"OU", n.OrganizationalUnit}, {"CN", []string{n.CommonName}}} {
		for i, value := range a.values {
			if !quotable().MatchString(value) {
				return "", fmt.Errorf("%s %q of the subject cannot be requested", a.name, input.Clip(value))
			}
			fmt.Fprintf(&b, "%d.%s = \"%s\"\n", i, a.name, value)
		}
	}
	return b.String(), nil
}

// extensionLines formats the extensions of c for openssl's configuration.
func extensionLines(c *x509.Certificate) (string, error) {
	extendedUsages, err := opensslExtendedUsages(c)
	if err != nil {
		return "", err
	}
	names, err := opensslNames(c)
	if err != nil {
		return "", err
	}
	lines := "basicConstraints = critical, CA:FALSE\n"
	add := func(start string, values []string) {
		if len(values) > 0 {
			lines += start + strings.Join(values, ", ") + "\n"
		}
	}
	add("keyUsage = critical, ", opensslKeyUsages(c))
	add("extendedKeyUsage = ", extendedUsages)
	add("subjectAltName = ", names)
	return lines, nil
}

// opensslKeyUsages returns the key usages of c under the names that openssl knows.
func opensslKeyUsages(c *x509.Certificate) []string {
	usages := certificate.KeyUsages(c)
	if i := slices.Index(usages, "contentCommitment"); i >= 0 {
		usages[i] = "nonRepudiation"
	}
	return usages
}

// opensslExtendedUsages returns the extended key usages of c in their original order.
func opensslExtendedUsages(c *x509.Certificate) (usages []string, err error) {
	for _, usage := range c.ExtKeyUsage {
		usages = append(usages, certificate.UsageNames[usage])
	}
	for _, oid := range c.UnknownExtKeyUsage {
		usages = append(usages, oid.String())
	}
	if slices.Contains(usages, "") || slices.Contains(usages, "any") {
		return nil, fmt.Errorf("extended key usages %q cannot be requested", certificate.EKUs(c))
	}
	return usages, nil
}

// opensslNames returns the subject alternative names of c in their original order.
func opensslNames(c *x509.Certificate) (names []string, err error) {
	for _, name := range c.DNSNames {
		if !plain().MatchString(strings.TrimPrefix(name, "*.")) {
			return nil, fmt.Errorf("subject alternative name %q cannot be requested", input.Clip(name))
		}
		names = append(names, "DNS:"+name)
	}
	for _, ip := range c.IPAddresses {
		names = append(names, "IP:"+ip.String())
	}
	if len(c.URIs) > 0 || len(c.EmailAddresses) > 0 {
		return nil, fmt.Errorf("subject alternative names %s cannot be requested", list(certificate.SANs(c)))
	}
	return names, nil
}

// RequestKeyArgs returns the arguments of openssl req for a new key with the same algorithm
// and size as the certificate's.
func RequestKeyArgs(c *x509.Certificate) ([]string, error) {
	switch k := c.PublicKey.(type) {
	case *rsa.PublicKey:
		return []string{"-newkey", fmt.Sprintf("rsa:%d", k.N.BitLen())}, nil
	case *ecdsa.PublicKey:
		return []string{"-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:" + k.Curve.Params().Name,
			"-pkeyopt", "ec_param_enc:named_curve"}, nil // otherwise openssl 1.0.2 writes explicit curve parameters, which Go cannot parse
	case ed25519.PublicKey:
		return []string{"-newkey", "ed25519"}, nil
	}
	return nil, errors.New("the certificate has a key of an unknown algorithm")
}

// ParseRequest parses a PEM file with a certificate signing request, and verifies that its
// creator has the private key. The file must contain nothing else, in the standard encoding:
// openssl, which signs the request, accepts text that Go's parser skips, and could otherwise
// sign another request than the one checked here.
func ParseRequest(data []byte) (*x509.CertificateRequest, error) {
	if len(data) > input.MaxFile {
		return nil, fmt.Errorf("too large: %d bytes, the maximum is %d", len(data), input.MaxFile)
	}
	block, _ := pem.Decode(data)
	isRequest := block != nil && (block.Type == "CERTIFICATE REQUEST" || block.Type == "NEW CERTIFICATE REQUEST")
	if !isRequest {
		return nil, errors.New("no PEM certificate request")
	}
	if !bytes.Equal(bytes.TrimSpace(data), bytes.TrimSpace(pem.EncodeToMemory(block))) {
		return nil, errors.New("the file contains more than one PEM certificate request")
	}
	req, err := x509.ParseCertificateRequest(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("the request is damaged: %v", err)
	}
	if err := certificate.CheckKey(req.PublicKey); err != nil {
		return nil, fmt.Errorf("the request: %w", err)
	}
	if err := req.CheckSignature(); err != nil {
		return nil, fmt.Errorf("the request is not signed by its own key: %v", err)
	}
	return req, nil
}

// The object identifiers of the extensions that a request may ask for.
const (
	oidKeyUsage         = "2.5.29.15"
	oidBasicConstraints = "2.5.29.19"
	oidExtendedKeyUsage = "2.5.29.37"
)

// requested returns a certificate with everything that a request asks for, without key and
// signature.
func requested(req *x509.CertificateRequest) (*x509.Certificate, error) {
	c := &x509.Certificate{Subject: req.Subject, DNSNames: req.DNSNames, IPAddresses: req.IPAddresses, URIs: req.URIs, EmailAddresses: req.EmailAddresses}
	for _, e := range req.Extensions {
		switch e.Id.String() {
		case oidKeyUsage:
			var bits asn1.BitString
			if _, err := asn1.Unmarshal(e.Value, &bits); err != nil {
				return nil, fmt.Errorf("key usage: %v", err)
			}
			for i := range certificate.KeyUsageNames {
				if bits.At(i) != 0 {
					c.KeyUsage |= 1 << i
				}
			}
		case oidExtendedKeyUsage:
			var oids []asn1.ObjectIdentifier
			if _, err := asn1.Unmarshal(e.Value, &oids); err != nil {
				return nil, fmt.Errorf("extended key usage: %v", err)
			}
			for _, oid := range oids {
				if u, ok := usageOfOID(oid); ok {
					c.ExtKeyUsage = append(c.ExtKeyUsage, u)
				} else {
					c.UnknownExtKeyUsage = append(c.UnknownExtKeyUsage, oid)
				}
			}
		case oidBasicConstraints:
			var basic struct {
				CA bool `asn1:"optional"`
			}
			if rest, err := asn1.Unmarshal(e.Value, &basic); err != nil || len(rest) > 0 {
				return nil, errors.New("basic constraints of an unknown form")
			}
			c.IsCA = basic.CA
		}
	}
	return c, nil
}

// usageOfOID returns an extended key usage, if Go's parser of certificates knows it.
func usageOfOID(oid asn1.ObjectIdentifier) (_ x509.ExtKeyUsage, isKnown bool) {
	for usage := x509.ExtKeyUsageAny; usage <= x509.ExtKeyUsageMicrosoftKernelCodeSigning; usage++ {
		if usage.OID().EqualASN1OID(oid) {
			return usage, true
		}
	}
	return 0, false
}

// SameRequest returns an error if a request is not for the same subject, names and usages as
// certificate c.
func SameRequest(req *x509.CertificateRequest, c *x509.Certificate) error {
	want, err := requested(req)
	switch {
	case err != nil:
		return err
	case certificate.Subject(want) != certificate.Subject(c):
		return fmt.Errorf("it requests the subject %q, but the certificate has %q", input.Clip(certificate.Subject(want)), input.Clip(certificate.Subject(c)))
	case !slices.Equal(certificate.SANs(want), certificate.SANs(c)):
		return fmt.Errorf("it requests different names: %s", list(certificate.SANs(want)))
	case !slices.Equal(certificate.EKUs(want), certificate.EKUs(c)) || want.KeyUsage != c.KeyUsage || want.IsCA != c.IsCA:
		return errors.New("it requests different key usages")
	}
	return nil
}

// RequestedClient returns the certificate that a request asks for, as a template. A request for
// anything but the client certificate called name is an error.
func RequestedClient(name string, req *x509.CertificateRequest) (*x509.Certificate, error) {
	if !slices.Contains(signable, name) {
		return nil, fmt.Errorf("%q cannot be signed for another host", name)
	}
	c, err := requested(req)
	if err != nil {
		return nil, err
	}
	if err := checkSubject(name, c); err != nil {
		return nil, err
	}
	switch {
	case c.IsCA || slices.Contains(certificate.KeyUsages(c), "keyCertSign"):
		return nil, errors.New("it requests a CA")
	case !slices.Equal(certificate.EKUs(c), []string{"clientAuth"}):
		return nil, fmt.Errorf("it requests the usages %q, but only clientAuth is allowed", certificate.EKUs(c))
	case len(certificate.SANs(c)) > 0:
		return nil, fmt.Errorf("it requests the names %s, which a client certificate must not have", list(certificate.SANs(c)))
	case c.Subject.String() != (pkix.Name{CommonName: c.Subject.CommonName, Organization: c.Subject.Organization}).String():
		return nil, fmt.Errorf("subject %q has more than a common name and organizations", input.Clip(c.Subject.String()))
	}
	if _, err := requestSubject(c.Subject); err != nil {
		return nil, err
	}
	return c, nil
}
