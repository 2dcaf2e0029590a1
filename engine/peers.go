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
}

// ReadSecretOf implements Peers. All connections are made before a step is applied.
func (r *recorder) ReadSecretOf(ctx context.Context, host, path string) ([]byte, error) {
	other := r.s.hosts[host]
	if other == nil || other.conn == nil || r.s.plan.isController(host) {
		return nil, display.Errorf("this run is not connected to %q; start a new one that includes this host", host)
	}
	return other.conn.ReadSecret(ctx, path)
}
