package issue

import (
	"context"

	"certbook/actions/internal/hostio/credentials"
	"certbook/actions/internal/hostio/signer"
	"certbook/actions/kube"
	"certbook/engine"
)

// SignerElsewhere returns a CA of this host for signing on another master, which has its private key. found is false
// if no master that can be reached has that key. A site may keep the key on one master only, and it stays there.
func SignerElsewhere(ctx context.Context, p engine.Probe, ca kube.Found) (_ signer.CA, found bool) {
	if ca.Leaf() == nil {
		return signer.CA{}, false
	}
	holder, keyFile := credentials.KeyHolder(ctx, p, ca)
	return signer.CA{Cert: ca.Leaf(), Host: holder, KeyFile: keyFile}, holder != nil
}
