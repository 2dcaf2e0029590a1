// Package examine finds the faults of a host's certificates. Checks and runs both take them from here, so that they
// judge each file by the same evidence.
package examine

import (
	"bytes"
	"context"
	"slices"
	"time"

	"certbook/actions/internal/hostio/kubeapi"
	"certbook/actions/internal/model/catalog"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
)

// Host returns the certificates of a host with their faults, and the public key of each private key by its path.
// If the keys cannot be read, it returns that error together with the faults that show without them.
func Host(ctx context.Context, p engine.Probe, layout kube.Layout) (found []kube.Found, public map[string][]byte, err error) {
	found = kube.Inventory(layout, nil)
	public, err = node.PublicKeysOf(ctx, p, layout, found)
	return WithKeys(ctx, p, layout, found, public), public, err
}

// WithKeys is [Host] for a caller that has read the certificates and the keys. If public is nil, keys are not compared.
func WithKeys(ctx context.Context, p engine.Probe, layout kube.Layout, found []kube.Found, public map[string][]byte) []kube.Found {
	found = kubeapi.ConfirmRights(ctx, p, layout, kube.Examine(layout, found, public))
	if own, seemsOwn := kube.OwnPair(found); seemsOwn && own.Leaf() == nil && servesCertificateOfSite(ctx, p, layout) {
		lost := &found[slices.IndexFunc(found, func(f kube.Found) bool { return f.Name == catalog.KubeletServer })]
		lost.RenewedBy, lost.Optional = kube.ByIssuer, false
	}
	leaveToIssuers(ctx, p, layout, found)
	return found
}

// handshakeTimeout is how long a kubelet may take to show its certificate.
const handshakeTimeout = 5 * time.Second

// servesCertificateOfSite reports whether the kubelet runs with a serving certificate that it has not made itself.
// Once kubelet.crt is lost, nothing else shows that the site had replaced it.
func servesCertificateOfSite(ctx context.Context, p engine.Probe, layout kube.Layout) bool {
	if !layout.Exists(layout.Kubelet.Kubeconfig) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	served, err := node.ServedLeaf(ctx, p, layout.Kubelet.Address)
	return err == nil && !kube.SelfMade(served)
}

// IsBlank reports whether a file has nothing but white space, or the zeros that a crash can leave.
func IsBlank(f engine.File) bool {
	isWhole := f.Err == "" && int64(len(f.Data)) == f.Size
	return isWhole && len(bytes.Trim(f.Data, "\x00 \t\r\n")) == 0
}
