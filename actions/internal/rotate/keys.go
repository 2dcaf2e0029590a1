package rotate

import (
	"context"
	"errors"
	"fmt"
	"path"

	"certbook/actions/internal/pki"
	"certbook/actions/internal/signer"
	"certbook/engine"
	"certbook/schema/display"
)

// draft returns the path of the certificate or public key that make-keys has made.
func draft(name string) string { return path.Join(pki.KeysDir, name+".pem") }

// peer returns another host of the run, or this one, for reading.
func peer(h engine.Host, name string) (engine.Probe, error) {
	peers, ok := h.(engine.Peers)
	if !ok {
		return nil, errors.New("other hosts can only be read during a run")
	}
	return peers.Peer(name)
}

// signingCA returns a CA of the rotation, whose key stays on its host.
func signingCA(ctx context.Context, h engine.Host, r pki.Rotation, m pki.Member) (signer.CA, error) {
	from, err := peer(h, r.From)
	if err != nil {
		return signer.CA{}, err
	}
	file, err := sourceKeyFile(ctx, from, r, m)
	return signer.CA{Cert: m.Cert, Host: from, KeyFile: file}, err
}

// sourceKeyFile returns where the source has a private key.
func sourceKeyFile(ctx context.Context, from engine.Probe, r pki.Rotation, m pki.Member) (string, error) {
	files := []string{pki.KeptKey(r.Name, m.ID), r.Key}
	keys, err := from.PublicKeys(ctx, files...)
	if err != nil {
		return "", fmt.Errorf("keys of %s: %w", r.From, err)
	}
	for _, file := range files {
		if pki.KeyID(keys[file]) == m.ID {
			return file, nil
		}
	}
	return "", display.Errorf("%s on %s is not as this run has planned; start a new one that includes that host", files[0], r.From)
}
