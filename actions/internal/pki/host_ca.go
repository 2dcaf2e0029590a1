package pki

import (
	"slices"
	"time"

	"certbook/schema/display"
)

// HostCA is what a host has of a pair.
type HostCA struct {
	Name     string   `yaml:"name" expr:"name" doc:"ca, etcd-ca, front-proxy-ca or sa" json:"name"`
	Host     string   `yaml:"host" expr:"host" examples:"[m1]" doc:"the host" json:"host"`
	Master   bool     `yaml:"master" expr:"master" doc:"whether that is a master" json:"master"`
	File     string   `yaml:"file" expr:"file" examples:"[/etc/kubernetes/pki/ca.crt]" doc:"path of the certificate, or of sa.pub" json:"file"`
	Public   string   `yaml:"public" expr:"public" examples:"['-----BEGIN CERTIFICATE-----']" doc:"its first certificate, or its public keys, as PEM; empty if it is missing or damaged" json:"public"`
	KeyFile  string   `yaml:"key_file" expr:"key_file" examples:"[/etc/kubernetes/pki/ca.key]" doc:"path of the private key" json:"key_file"`
	KeyID    string   `yaml:"key_id" expr:"key_id" examples:"[9f86d081]" doc:"SHA-256 of its public part; empty if it is missing or damaged" json:"key_id"`
	NeedsKey bool     `yaml:"needs_key" expr:"needs_key" doc:"whether that file exists, or a component names it" json:"needs_key"`
	Spare    string   `yaml:"spare" expr:"spare" examples:"['-----BEGIN CERTIFICATE-----']" doc:"if public is lost or does not fit the key: what the host has in its place" json:"spare"`
	Bundle   string   `yaml:"bundle" expr:"bundle" examples:"['-----BEGIN CERTIFICATE-----']" doc:"all certificates or public keys of that file, as PEM" json:"bundle"`
	Kept     []string `yaml:"kept" expr:"kept" examples:"[[9f86d081]]" doc:"the private keys that a rotation keeps on the host, by the SHA-256 of their public parts" json:"kept"`
	Obstacle string   `yaml:"obstacle" expr:"obstacle" examples:"[a unit signs with it]" doc:"why it cannot be rotated on this host; empty if it can" json:"obstacle"`
	InUse    bool     `yaml:"in_use" expr:"in_use" doc:"whether the key, or without one the certificate, has signed a certificate of the host" json:"in_use"`
	Serves   bool     `yaml:"serves" expr:"serves" doc:"whether it is the CA of this host's API server or etcd" json:"serves"`
	Expired  bool     `yaml:"expired" expr:"expired" doc:"whether it has expired, or a certificate of it that these need" json:"expired"`
}

// Sound reports whether the public file can be read, and fits the key if the host needs one.
func (h HostCA) Sound() bool { return h.Public != "" && (!h.NeedsKey || HasKey(h.Public, h.KeyID)) }

// Restorable reports whether the host can tell by itself what its public file must be.
func (h HostCA) Restorable() bool { return h.Spare != "" || h.KeyID != "" && h.InUse }

// Problem says why the pair is not sound.
func (h HostCA) Problem() string {
	switch {
	case h.NeedsKey && h.KeyID == "":
		return display.Message("%s on %s is missing or unreadable", h.KeyFile, h.Host)
	case h.Public == "":
		return display.Message("%s on %s is missing or unreadable", h.File, h.Host)
	}
	return display.Message("%s on %s does not match %s", h.KeyFile, h.Host, h.File)
}

// Best returns the public file as it is, or else as it can be restored from a copy.
func (h HostCA) Best() string {
	if h.Sound() {
		return h.Public
	}
	return h.Spare
}

// Identity returns the ID of the pair's key, also if the host does not have the private one.
func (h HostCA) Identity() string {
	if keys := publicKeys(h.Best()); h.KeyID == "" && len(keys) > 0 {
		return KeyID(keys[0])
	}
	return h.KeyID
}

// End returns when the best certificate expires; zero if there is none.
func (h HostCA) End() time.Time {
	if c := FirstCert(h.Best()); c != nil {
		return c.NotAfter
	}
	return time.Time{}
}

func (h HostCA) Members() Bundle { return ParseBundle([]byte(h.Bundle)) }

// Has reports whether the host has a private key.
func (h HostCA) Has(m Member) bool { return h.KeyID == m.ID || slices.Contains(h.Kept, m.ID) }

func Where(list []HostCA, keep func(HostCA) bool) []HostCA {
	return slices.DeleteFunc(slices.Clone(list), func(h HostCA) bool { return !keep(h) })
}

func HostsOf(list []HostCA) (hosts []string) {
	for _, h := range list {
		hosts = append(hosts, h.Host)
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}
