package ca

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"certbook/actions/internal/signer"
	"certbook/actions/internal/trust"
	"certbook/engine"
	"certbook/schema/display"
)

// rotation is the change of one pair from one key to another. To back out of it is the same with the
// keys exchanged, so the key that is to sign is called the target, not the new one.
type rotation struct {
	Name   string `yaml:"name" expr:"name" doc:"ca, etcd-ca, front-proxy-ca or sa" json:"name"`
	From   string `yaml:"from" expr:"from" examples:"[m1]" doc:"the host that has both keys, and signs" json:"from"`
	Key    string `yaml:"key_file" expr:"key_file" examples:"[/etc/kubernetes/pki/ca.key]" doc:"path of the key that is in use there" json:"key_file"`
	Target string `yaml:"target" expr:"target" examples:"['-----BEGIN CERTIFICATE-----']" doc:"the certificate or public key that is to remain, as PEM; empty if it is yet to be made" json:"target"`
	Other  string `yaml:"other" expr:"other" examples:"['-----BEGIN CERTIFICATE-----']" doc:"the one that is to go; empty if it is gone from all masters" json:"other"`
}

// member returns the first member of a PEM text, or the zero value.
func member(text string) trust.Member {
	if b := trust.ParseBundle([]byte(text)); len(b) > 0 {
		return b[0]
	}
	return trust.Member{}
}

// target returns the key that is to remain. If this run has made it, it is found in a host's bundle,
// and is unset before it is there.
func (r rotation) target(own trust.Bundle) trust.Member {
	if r.Target != "" {
		return member(r.Target)
	}
	other := member(r.Other)
	if i := slices.IndexFunc(own, func(m trust.Member) bool { return m.Replaces(other.ID) }); i >= 0 {
		return own[i]
	}
	return trust.Member{}
}

// concerns reports whether a bundle trusts a key of the rotation.
func (r rotation) concerns(b trust.Bundle) bool {
	target, other := member(r.Target), member(r.Other)
	return slices.ContainsFunc(b, func(m trust.Member) bool { return m.ID == target.ID || m.ID == other.ID || m.Related(target) })
}

// staged returns a bundle as it must be after a stage. Nothing that a later stage has done is taken back.
func staged(b trust.Bundle, target trust.Member, stage string) trust.Bundle {
	b = slices.Clone(b)
	i := b.Index(target.ID)
	if i < 0 {
		i, b = len(b), append(b, target)
	}
	if first := slices.IndexFunc(b, target.Related); stage != trust.StageTrust && first >= 0 && first < i {
		b[first], b[i] = b[i], b[first]
	}
	if stage == trust.StageDrop {
		b = slices.DeleteFunc(b, target.Related)
	}
	return b
}

// keysDir has both keys of a rotation, on the hosts that have the one in use. No backup includes it.
const keysDir = "/var/lib/certbook/rotation"

// keptKey returns the path of a private key there.
func keptKey(name, id string) string { return path.Join(keysDir, name+"."+id+".key") }

// draft returns the path of the certificate or public key that make-keys has made.
func draft(name string) string { return path.Join(keysDir, name+".pem") }

// keptKeys returns the IDs of a pair's keys in keysDir.
func keptKeys(ctx context.Context, p engine.Probe, name string) (ids []string, err error) {
	files, err := p.ReadFiles(ctx, keptKey(name, "*"))
	for _, f := range files {
		ids = append(ids, strings.TrimSuffix(strings.TrimPrefix(path.Base(f.Path), name+"."), ".key"))
	}
	return ids, err
}

// peer returns another host of the run, or this one, for reading.
func peer(h engine.Host, name string) (engine.Probe, error) {
	peers, ok := h.(engine.Peers)
	if !ok {
		return nil, errors.New("other hosts can only be read during a run")
	}
	return peers.Peer(name)
}

// authority returns a CA of the rotation, whose key stays on its host.
func (r rotation) authority(ctx context.Context, h engine.Host, m trust.Member) (signer.CA, error) {
	from, err := peer(h, r.From)
	if err != nil {
		return signer.CA{}, err
	}
	file, err := r.keyFile(ctx, from, m)
	return signer.CA{Cert: m.Cert, Host: from, KeyFile: file}, err
}

// keyFile returns where the source has a private key.
func (r rotation) keyFile(ctx context.Context, from engine.Probe, m trust.Member) (string, error) {
	files := []string{keptKey(r.Name, m.ID), r.Key}
	keys, err := from.PublicKeys(ctx, files...)
	if err != nil {
		return "", fmt.Errorf("keys of %s: %w", r.From, err)
	}
	for _, file := range files {
		if trust.KeyID(keys[file]) == m.ID {
			return file, nil
		}
	}
	return "", display.Errorf("%s on %s is not as this run has planned; start a new one that includes that host", files[0], r.From)
}
