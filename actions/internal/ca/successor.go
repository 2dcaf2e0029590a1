package ca

import (
	"context"
	"crypto/x509"
	"time"

	"certbook/actions/internal/signer"
	"certbook/actions/kube"
)

// CanExtend says why a CA can have no Successor, or returns nil.
func CanExtend(c *x509.Certificate) error { return canSignAgain(c) }

// Successor returns the certificate that extend-ca would give a CA: the same, with another end. It
// verifies the leaves of the old one.
func Successor(ctx context.Context, old signer.CA, leaves []kube.Found, end time.Time) ([]byte, error) {
	own := pair{keyFile: old.KeyFile, key: old.Cert.RawSubjectPublicKeyInfo, leaves: leaves}
	return sign(ctx, old.Host, own, wanted{Public: encode(old.Cert), Until: end.UTC().Format(time.RFC3339)})
}
