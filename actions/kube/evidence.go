package kube

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"time"

	"certbook/actions/kube/certificate"
	"certbook/actions/kube/input"
	"certbook/schema/display"
)

// Severity says whether a finding makes the renewal fail.
type Severity string

// Severities. With a fatal finding, the new certificate must not be used.
const (
	Fatal   Severity = "fatal"
	Warning Severity = "warning"
)

// FindingKind is the kind of a finding.
type FindingKind string

// Kinds of findings.
const (
	SerialKept       FindingKind = "serial-kept"       // the certificate was not replaced
	NotLater         FindingKind = "not-later"         // it does not expire later than the old one
	SubjectChanged   FindingKind = "subject-changed"   // another CN, organization, ...
	SANsChanged      FindingKind = "sans-changed"      // a name was added or removed
	EKUChanged       FindingKind = "eku-changed"       // different extended key usages
	KeyUsageChanged  FindingKind = "key-usage-changed" // different key usages
	AlgorithmChanged FindingKind = "algorithm-changed" // different key algorithm or size
	KeyKept          FindingKind = "key-kept"          // the certificate has the same key as before
	KeyMismatch      FindingKind = "key-mismatch"      // the private key on disk does not match
	Untrusted        FindingKind = "untrusted"         // no CA on disk signed it
	CAInvalid        FindingKind = "ca-invalid"        // the CA that signed it is not valid now
	OutlivesCA       FindingKind = "outlives-ca"       // it expires later than its CA
	ValidityChanged  FindingKind = "validity-changed"  // a different validity period
	NotValidNow      FindingKind = "not-valid-now"     // not yet or no longer valid
	NoCertificate    FindingKind = "no-certificate"    // there is no certificate to check
)

// Finding is one way in which a certificate differs from a correct renewal of the old one.
type Finding struct {
	Kind     FindingKind
	Severity Severity
	Text     string // one sentence without a period
	Before   string // "" if there was nothing to compare
	After    string
}

// Judge compares a renewed certificate with the old one, its CA and its key. Without
// findings, it is the same certificate with a new serial number, a new key and a later
// expiry.
//
// before may be nil if there was none or it is unreadable, or a template without a serial number,
// of which only subject, names and extended key usages count. ca are the certificates in the
// CA's file, any of which may have signed it. keySPKI has the public keys of the private keys
// on disk, see HasKeyOf; without any, the key does not match.
func Judge(before, after *x509.Certificate, ca []*x509.Certificate, keySPKI []byte, now time.Time) []Finding {
	if after == nil {
		return []Finding{{Kind: NoCertificate, Severity: Fatal, Text: "there is no certificate"}}
	}
	j := judgement{}
	if before != nil && before.SerialNumber == nil {
		j.identity(before, after)
		before = nil
	}
	if before != nil {
		j.compare(before, after, now)
	}
	j.key(after, keySPKI)
	j.trust(before, after, ca, now)
	if now.After(after.NotAfter) || now.Before(after.NotBefore) {
		j.add(NotValidNow, Fatal, fmt.Sprintf("the certificate is not valid at %s", stamp(now)), "", window(after))
	}
	return j.findings
}

// HasFatal reports whether one of the findings is fatal.
func HasFatal(findings []Finding) bool {
	return slices.ContainsFunc(findings, func(f Finding) bool { return f.Severity == Fatal })
}

type judgement struct{ findings []Finding }

func (j *judgement) add(kind FindingKind, s Severity, text, before, after string) {
	j.findings = append(j.findings, Finding{Kind: kind, Severity: s, Text: text, Before: before, After: after})
}

func (j *judgement) compare(before, after *x509.Certificate, now time.Time) {
	if before.SerialNumber.Cmp(after.SerialNumber) == 0 {
		j.add(SerialKept, Fatal, "the certificate was not replaced: its serial number is the same", certificate.Serial(before), certificate.Serial(after))
	}
	if !after.NotAfter.After(before.NotAfter) && !now.Before(before.NotBefore) { // one from the future was created with a wrong clock
		j.add(NotLater, Fatal, "the certificate does not expire later than the old one", stamp(before.NotAfter), stamp(after.NotAfter))
	}
	j.identity(before, after)
	if before.KeyUsage != after.KeyUsage {
		severity := Warning
		if before.KeyUsage&^after.KeyUsage != 0 || after.KeyUsage&x509.KeyUsageCertSign != 0 {
			severity = Fatal
		}
		j.add(KeyUsageChanged, severity, "the key usages are different", list(certificate.KeyUsages(before)), list(certificate.KeyUsages(after)))
	}
	if a, b := certificate.KeyAlgorithm(before), certificate.KeyAlgorithm(after); a != b {
		severity := Fatal // kubeadm may have used its default
		if a == defaultAlgorithm {
			severity = Warning // a different one must have been configured
		}
		j.add(AlgorithmChanged, severity, "the key algorithm or size is different", a, b)
	}
	if bytes.Equal(before.RawSubjectPublicKeyInfo, after.RawSubjectPublicKeyInfo) {
		j.add(KeyKept, Warning, "the key was not replaced", certificate.SPKIHash(before), certificate.SPKIHash(after))
	}
}

func (j *judgement) identity(before, after *x509.Certificate) {
	if a, b := certificate.Subject(before), certificate.Subject(after); a != b {
		severity, text := subjectChange(before, after)
		j.add(SubjectChanged, severity, text, a, b)
	}
	if a, b := certificate.SANs(before), certificate.SANs(after); !slices.Equal(a, b) {
		j.add(SANsChanged, Fatal, "the subject alternative names are different", list(a), list(b))
	}
	if a, b := certificate.EKUs(before), certificate.EKUs(after); !slices.Equal(a, b) {
		j.add(EKUChanged, Fatal, "the extended key usages are different", list(a), list(b))
	}
}

func (j *judgement) key(after *x509.Certificate, spki []byte) {
	switch {
	case len(spki) == 0:
		j.add(KeyMismatch, Fatal, "no private key was found for the certificate", "", certificate.SPKIHash(after))
	case !certificate.HasKeyOf(spki, after):
		j.add(KeyMismatch, Fatal, "the private key on disk does not match the certificate", "", certificate.SPKIHash(after))
	}
}

func (j *judgement) trust(before, after *x509.Certificate, ca []*x509.Certificate, now time.Time) {
	signer := certificate.SignedBy(after, ca)
	if signer == nil {
		text := "the certificate is not signed by a CA certificate on disk"
		if len(ca) == 0 {
			text = "there is no CA certificate to verify the signature"
		}
		j.add(Untrusted, Fatal, text, "", "issuer "+input.Clip(after.Issuer.String()))
		return
	}
	if now.After(signer.NotAfter) || now.Before(signer.NotBefore) {
		j.add(CAInvalid, Fatal, display.Message("the CA %q is not valid at %s; renewing certificates does not help, run 'certbook run extend-ca'", input.Clip(signer.Subject.CommonName), stamp(now)), "", window(signer))
	}
	if after.NotAfter.After(signer.NotAfter) {
		j.add(OutlivesCA, Warning, fmt.Sprintf("the certificate expires later than its CA %q, which expires at %s", input.Clip(signer.Subject.CommonName), stamp(signer.NotAfter)), "", stamp(after.NotAfter))
	}
	if before == nil {
		return
	}
	a, known := lifetime(before, ca)
	b, same := lifetime(after, ca)
	if known && same && differ(a, b) {
		j.add(ValidityChanged, Warning, "the validity period is different from that of the old certificate", display.Duration(a), display.Duration(b))
	}
}

// lifetime returns the validity period that a certificate was issued for. It is unknown if
// the certificate becomes valid at the same time as its CA and is valid for much more than a
// year: kubeadm up to 1.30 uses the NotBefore of the CA for renewed certificates, so their
// period includes the age of the CA.
func lifetime(c *x509.Certificate, ca []*x509.Certificate) (d time.Duration, known bool) {
	d = c.NotAfter.Sub(c.NotBefore)
	backdated := slices.ContainsFunc(ca, func(a *x509.Certificate) bool { return c.NotBefore.Equal(a.NotBefore) })
	return d, !backdated || d <= 366*24*time.Hour
}

// differ reports whether two periods differ, by more than backdating and one percent.
func differ(a, b time.Duration) bool {
	return (a - b).Abs() > 10*time.Minute+max(a, b).Abs()/100
}

// Groups that kubeadm uses in certificates.
const (
	mastersGroup = "system:masters"
	adminsGroup  = "kubeadm:cluster-admins"
)

// kubeletClient is the common name of the API server's client certificate for kubelets.
const kubeletClient = "kube-apiserver-kubelet-client"

// subjectChange judges a change of the subject. Only renewals with kubeadm 1.29.x change it:
// they remove system:masters from client certificates for etcd and the kubelet. Other
// versions keep the groups.
func subjectChange(before, after *x509.Certificate) (Severity, string) {
	a, b := before.Subject, after.Subject
	oldGroups, newGroups := strings.Join(a.Organization, ","), strings.Join(b.Organization, ",")
	a.Organization, b.Organization = nil, nil
	if a.String() != b.String() {
		return Fatal, "the subject is different"
	}
	switch {
	case slices.Contains(after.Subject.Organization, mastersGroup):
		return Fatal, "the organization is now system:masters, which bypasses authorization"
	case oldGroups == mastersGroup && newGroups == "" && (a.CommonName == signable[etcdClient].cn || a.CommonName == signable["etcd-healthcheck-client"].cn):
		return Warning, fmt.Sprintf("kubeadm %s has removed the organization, which etcd does not need", AdminsGroup.Since())
	case oldGroups == mastersGroup && newGroups == adminsGroup && a.CommonName == kubeletClient:
		return Warning, fmt.Sprintf("kubeadm %s has changed the organization: the ClusterRoleBinding kubeadm:cluster-admins must exist", AdminsGroup.Since())
	}
	return Fatal, "the organization is different"
}

func list(s []string) string { return input.Clip(strings.Join(s, ", ")) }

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

func window(c *x509.Certificate) string { return stamp(c.NotBefore) + " to " + stamp(c.NotAfter) }
