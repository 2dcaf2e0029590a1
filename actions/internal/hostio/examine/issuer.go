package examine

import (
	"context"
	"crypto/x509"
	"math"
	"slices"
	"time"

	"certbook/actions/internal/model/catalog"
	"certbook/actions/kube"
	"certbook/engine"
)

// leaveToIssuers marks the certificates that a site has replaced with those of its own CA. Its clients may trust only
// that CA, so no renewal may take its place. One that is refused already is only broken, and gets no mark.
func leaveToIssuers(ctx context.Context, p engine.Probe, layout kube.Layout, found []kube.Found) {
	for i, f := range found {
		isReplacedByRuns := f.Renewable || kube.IsKubeletClient(f.Name)
		if !isReplacedByRuns || f.External || !f.Sound() || !isOfTrustedStranger(layout, f, kube.ChainOf(found, f.CA)) {
			continue
		}
		if now, err := p.Now(ctx); err == nil && awaitsIssuer(f, now) {
			found[i].RenewedBy = kube.ByIssuer
		}
	}
}

// awaitsIssuer reports whether a certificate still works, and gets no successor unless a person asks its issuer. The
// kubelet asks for the successor of its rotated certificate by itself, and has evidently failed once that is due.
func awaitsIssuer(f kube.Found, now time.Time) bool {
	const longestThreshold = math.MaxInt64
	state := f.State(now, longestThreshold)
	return state == kube.Due || state == kube.OK && f.RenewedBy != kube.ByKubelet
}

// isOfTrustedStranger reports whether a certificate is from another CA than the one that signs on the host, and its
// verifier trusts that CA. The two CAs of a rotation have the same common name, so neither is a stranger.
func isOfTrustedStranger(layout kube.Layout, f kube.Found, ca []*x509.Certificate) bool {
	if len(ca) == 0 || f.Leaf().Issuer.CommonName == ca[0].Subject.CommonName || kube.Leads(f.Chain, ca[:1]) {
		return false
	}
	verifier := catalog.Named(f.Name).Verifier
	component, _ := layout.Pods.Component(verifier.Component)
	return slices.ContainsFunc(component.Reads(), func(read kube.Read) bool {
		trusted, _ := layout.Chain(read.Path) // A file that cannot be read has no CAs.
		return read.Flag == verifier.CAFlag && kube.Leads(f.Chain, trusted)
	})
}
