package engine

import (
	"context"

	"certbook/schema/display"
)

// Peers is implemented by the Host that Apply gets from a Runner. With it, a file passes from one
// host to another through the controller's memory only.
type Peers interface {
	// ReadSecretOf is Host.ReadSecret on another host to which the run is connected.
	ReadSecretOf(ctx context.Context, host, path string) ([]byte, error)

	// Peer returns such a host for reading and for queries, which are logged as this step's.
	Peer(host string) (Probe, error)
}

// ReadSecretOf implements Peers. All connections are made before a step is applied.
func (r *recorder) ReadSecretOf(ctx context.Context, host, path string) ([]byte, error) {
	other, err := r.peer(host)
	if err != nil {
		return nil, err
	}
	return other.ReadSecret(ctx, path)
}

// Peer implements Peers.
func (r *recorder) Peer(host string) (Probe, error) {
	other, err := r.peer(host)
	return readOnly{&recorder{Host: other, s: r.s}}, err
}

func (r *recorder) peer(host string) (Host, error) {
	other := r.s.hosts[host]
	if other == nil || other.conn == nil || r.s.plan.isController(host) {
		return nil, display.Errorf("this run is not connected to %q; start a new one that includes this host", host)
	}
	return other.conn, nil
}
