package host

import (
	"context"
	"net"
)

// ExtraPath is for tests of this package.
const ExtraPath = extraPath

// Connect connects to an address from the host.
func (h *Host) Connect(ctx context.Context, address string) (net.Conn, error) {
	return h.transport.dial(ctx, address)
}
