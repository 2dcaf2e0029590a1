package pki

import (
	"crypto/x509"
	"slices"
	"time"

	"certbook/actions/kube/certificate"
)

// ChosenCA is a pair as all hosts must have it.
type ChosenCA struct {
	Name    string `yaml:"name" expr:"name" doc:"ca, etcd-ca, front-proxy-ca or sa" json:"name"`
	From    string `yaml:"from" expr:"from" examples:"[m1]" doc:"the host from which the others get it" json:"from"`
	File    string `yaml:"file" expr:"file" examples:"[/etc/kubernetes/pki/ca.crt]" doc:"path of the certificate there, or of sa.pub" json:"file"`
	KeyFile string `yaml:"key_file" expr:"key_file" examples:"[/etc/kubernetes/pki/ca.key]" doc:"path of the private key there; empty if it has none" json:"key_file"`
	KeyID   string `yaml:"key_id" expr:"key_id" examples:"[9f86d081]" doc:"SHA-256 of the public key" json:"key_id"`
	Public  string `yaml:"public" expr:"public" examples:"['-----BEGIN CERTIFICATE-----']" doc:"the certificate or the public keys, as PEM; with until, the previous certificate if there is one" json:"public"`
	Until   string `yaml:"until" expr:"until" examples:"['2036-12-01T08:00:00Z']" doc:"if that host signs a new certificate: its end, RFC 3339" json:"until"`
}

// Is reports whether the result of SharedPart is the wanted one.
func (w ChosenCA) Is(public string) bool {
	if w.Until == "" {
		return public == w.Public
	}
	c := FirstCert(public)
	return c != nil && HasKey(public, w.KeyID) && c.NotAfter.UTC().Format(time.RFC3339) == w.Until
}

// ReplacesKey reports whether a host must get the private key. One that has the right CA, but no key and
// no use for it, is meant to be so.
func (w ChosenCA) ReplacesKey(h HostCA) bool {
	return h.KeyID != w.KeyID && (h.NeedsKey || h.Master && h.KeyFile != "" && w.KeyFile != "" && !HasKey(h.Public, w.KeyID))
}

// Outdates reports whether a bundle has another certificate of the wanted CA.
func (w ChosenCA) Outdates(bundle []byte) bool {
	chain, _ := certificate.ParseChain(bundle)
	return slices.ContainsFunc(chain, func(c *x509.Certificate) bool { return SameCA(c, FirstCert(w.Public)) && !w.Is(EncodeCert(c)) })
}
