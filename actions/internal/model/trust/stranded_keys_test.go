package trust

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/actions/internal/model/codes"
	"certbook/actions/internal/model/pki"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/actions/node/nodetest"
	"certbook/engine"
	"certbook/engine/host/hosttest"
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
		Code: codes.CADamaged,
		What: "/etc/kubernetes/pki/ca.key is missing; this host has that key only in /var/lib/certbook/rotation, from where the rotation installs it",
		Cure: "certbook run rotate-ca --set stage=drop --set 'cas=[ca]'",

		Advice: pki.RotateCommand(pki.StageDrop, pki.ClusterCA),
	}}, findings())

	h.Delete(kept)
	require.Empty(t, findings(), "the CA is an external one")
}

func TestStageOfARotation(t *testing.T) {
	at := func(name, stage string) Host {
		h := master(name, "1234")
		if stage != "" {
			h.Authorities[0].Stage, h.Authorities[0].Former = stage, "1"
		}
		if stage == pki.StageSign {
			h.Authorities[0].Key = "n"
		}
		return h
	}
	require.Regexp(t, "^a: the rotation of ca is at stage 1 .*stage=sign .*\n$", said(at("a", pki.StageSign), at("b", pki.StageTrust)))
	require.Contains(t, said(at("a", pki.StageSign), at("b", "")), "at stage 1", "the rotation has not reached b")
	require.Regexp(t, "^a: the rotation of ca is at stage 2 .*stage=drop .*\n$", said(at("a", pki.StageSign), at("b", pki.StageSign)))
}
