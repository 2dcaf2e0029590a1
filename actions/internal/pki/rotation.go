package pki

import (
	"slices"
)

// Rotation is the change of one pair from one key to another. To back out of it is the same with the
// keys exchanged, so the key that is to sign is called the target, not the new one.
type Rotation struct {
	Name   string `yaml:"name" expr:"name" doc:"ca, etcd-ca, front-proxy-ca or sa" json:"name"`
	From   string `yaml:"from" expr:"from" examples:"[m1]" doc:"the host that has both keys, and signs" json:"from"`
	Key    string `yaml:"key_file" expr:"key_file" examples:"[/etc/kubernetes/pki/ca.key]" doc:"path of the key that is in use there" json:"key_file"`
	Target string `yaml:"target" expr:"target" examples:"['-----BEGIN CERTIFICATE-----']" doc:"the certificate or public key that is to remain, as PEM; empty if it is yet to be made" json:"target"`
	Other  string `yaml:"other" expr:"other" examples:"['-----BEGIN CERTIFICATE-----']" doc:"the one that is to go; empty if it is gone from all masters" json:"other"`
}

// FirstMember returns the first member of a PEM text, or the zero value.
func FirstMember(text string) Member {
	if b := ParseBundle([]byte(text)); len(b) > 0 {
		return b[0]
	}
	return Member{}
}

// TargetIn returns the key that is to remain. If this run has made it, it is found in a host's bundle,
// and is unset before it is there.
func (r Rotation) TargetIn(own Bundle) Member {
	if r.Target != "" {
		return FirstMember(r.Target)
	}
	other := FirstMember(r.Other)
	if i := slices.IndexFunc(own, func(m Member) bool { return m.Replaces(other.ID) }); i >= 0 {
		return own[i]
	}
	return Member{}
}

// Concerns reports whether a bundle trusts a key of the rotation.
func (r Rotation) Concerns(b Bundle) bool {
	target, other := FirstMember(r.Target), FirstMember(r.Other)
	return slices.ContainsFunc(b, func(m Member) bool { return m.ID == target.ID || m.ID == other.ID || m.Related(target) })
}

// Staged returns a bundle as it must be after a stage. Nothing that a later stage has done is taken back.
func Staged(b Bundle, target Member, stage string) Bundle {
	b = slices.Clone(b)
	i := b.Index(target.ID)
	if i < 0 {
		i, b = len(b), append(b, target)
	}
	if first := slices.IndexFunc(b, target.Related); stage != StageTrust && first >= 0 && first < i {
		b[first], b[i] = b[i], b[first]
	}
	if stage == StageDrop {
		b = slices.DeleteFunc(b, target.Related)
	}
	return b
}
