package ca

import (
	"context"
	"time"

	"certbook/actions/internal/hostio/signer"
	"certbook/actions/internal/model/pki"
	"certbook/actions/kube"
)

// Successor returns the certificate that extend-ca would give a CA: the same, with another end. It
// verifies the leaves of the old one.
func Successor(ctx context.Context, old signer.CA, leaves []kube.Found, end time.Time) ([]byte, error) {
	own := Pair{KeyFile: old.KeyFile, Key: old.Cert.RawSubjectPublicKeyInfo, leaves: leaves}
	return sign(ctx, old.Host, own, pki.ChosenCA{Public: pki.EncodeCert(old.Cert), Until: end.UTC().Format(time.RFC3339)})
}
