package pki

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"slices"
	"strings"

	"certbook/actions/kube/certificate"
	"certbook/schema/lazy"
)

// Member is one key that a public file trusts: a certificate of a CA, or a key in sa.pub.
//
// A key that a rotation has made names the one that it replaces: in the serial number of the
// certificate's subject, or in a comment before the public key. So the stage of a rotation can be read
// from any holder's file, and other members of the file are left alone.
type Member struct {
	Text     string            // as PEM, with that comment
	ID       string            // see KeyID
	Key      []byte            // SubjectPublicKeyInfo
	Cert     *x509.Certificate // nil for a public key
	replaces string            // the Mark of the key that it replaces, or ""
}

// KeyID returns the SHA-256 of a public key, or "" if there is none.
func KeyID(key []byte) string {
	if key == nil {
		return ""
	}
	sum := sha256.Sum256(key)
	return hex.EncodeToString(sum[:])
}

// Mark returns the text by which a new key names the key that it replaces. The ID is shortened, because
// the serial number of a subject has room for only 64 characters.
func Mark(id string) string { return markPrefix + shortID(id) }

const markPrefix = "replaces-"

var markForm = lazy.Regexp(`replaces-[0-9a-f]{48}`)

// Rotated reports whether a rotation has made the key.
func (m Member) Rotated() bool { return m.replaces != "" }

// Replaces reports whether m is the successor of the key with an ID.
func (m Member) Replaces(id string) bool { return m.Rotated() && m.replaces == Mark(id) }

// Related reports whether one of two keys replaces the other.
func (m Member) Related(other Member) bool { return m.Replaces(other.ID) || other.Replaces(m.ID) }

// Bundle is the members of a public file, in their order. The first one signs.
type Bundle []Member

// HasDropped reports whether a CA is the one that a rotation has taken out of the bundle.
func (b Bundle) HasDropped(ca *x509.Certificate) bool {
	m := ParseBundle(certificate.EncodeChain([]*x509.Certificate{ca}))[0]
	return b.Index(m.ID) < 0 && slices.ContainsFunc(b, m.Related)
}

// ParseBundle returns the certificates and public keys of a PEM text.
func ParseBundle(text []byte) (b Bundle) {
	for {
		block, rest := pem.Decode(text)
		if block == nil {
			return b
		}
		m := Member{Text: string(pem.EncodeToMemory(block)), Key: block.Bytes}
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			m.Cert = c
			m.Key = c.RawSubjectPublicKeyInfo
			m.replaces = markForm().FindString(c.Subject.SerialNumber)
		} else {
			blockWithComments := text[:len(text)-len(rest)]
			m.replaces = string(markForm().Find(blockWithComments))
			if m.Rotated() {
				m.Text = "# " + m.replaces + "\n" + m.Text
			}
			if key, err := x509.ParsePKCS1PublicKey(block.Bytes); err == nil { // An RSA key has one ID in both of its forms.
				m.Key, _ = x509.MarshalPKIXPublicKey(key) // That cannot fail for RSA.
			}
		}
		m.ID = KeyID(m.Key)
		b = append(b, m)
		text = rest
	}
}

// String returns the text of the file.
func (b Bundle) String() string {
	var text strings.Builder
	for _, m := range b {
		text.WriteString(m.Text)
	}
	return text.String()
}

// Index returns the place of the key with an ID, or -1.
func (b Bundle) Index(id string) int {
	return slices.IndexFunc(b, func(m Member) bool { return m.ID == id })
}

// Relative returns the member that replaces m, or that m replaces.
func (b Bundle) Relative(m Member) (Member, bool) {
	if i := slices.IndexFunc(b, m.Related); i >= 0 {
		return b[i], true
	}
	return Member{}, false
}

// Rotation returns the two keys of a rotation that has begun.
func (b Bundle) Rotation() (old, fresh Member, ok bool) {
	for _, m := range b {
		if i := slices.IndexFunc(b, func(o Member) bool { return m.Replaces(o.ID) }); i >= 0 {
			return b[i], m, true
		}
	}
	return Member{}, Member{}, false
}

// Stages of a rotation, each with what is true when it is over.
const (
	StageTrust = "trust" // everybody trusts both keys
	StageSign  = "sign"  // the new one signs, and has issued everything again
	StageDrop  = "drop"  // nobody trusts the old one
)

// Stage returns StageTrust or StageSign if the file shows a rotation, otherwise "".
func (b Bundle) Stage() string {
	switch old, fresh, ok := b.Rotation(); {
	case !ok:
		return ""
	case b.Index(fresh.ID) < b.Index(old.ID):
		return StageSign
	}
	return StageTrust
}
