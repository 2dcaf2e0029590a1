package trust

import (
	"testing"
	"time"

	"certbook/actions/internal/pki"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/actions/node/nodetest"
	"certbook/engine"
	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

func TestStrandedKeys(t *testing.T) {
	h := hosttest.NewFake()
	own := nodetest.ControlPlane(t, h, time.Now())
	findings := func() []engine.Finding {
		layout, err := node.Survey(t.Context(), h)
		require.NoError(t, err)
		list, err := StrandedKeys(t.Context(), h, layout, kube.Inventory(layout, nil))
		require.NoError(t, err)
		return list
	}
	kept := pki.KeptKey(pki.ClusterCA, pki.KeyID(own.Cert.RawSubjectPublicKeyInfo))
	h.Put(kept, own.KeyPEM(t))
	require.Empty(t, findings())

	h.Delete("/etc/kubernetes/pki/ca.key")
	require.Equal(t, []engine.Finding{{
		What: "/etc/kubernetes/pki/ca.key is missing; this host has that key only in /var/lib/certbook/rotation, from where the rotation installs it",
		Cure: "certbook run rotate-ca --set stage=drop --set 'cas=[ca]'",
	}}, findings())

	h.Delete(kept)
	require.Empty(t, findings(), "the CA is an external one")
}
