package certs

import (
	"testing"

	"certbook/actions/internal/model/trust"
	"certbook/engine"

	"github.com/stretchr/testify/require"
)

func TestRenewalIsAdvisedForTheKubeletsServingCertificate(t *testing.T) {
	const remove = "rm kubelet.crt kubelet.key && systemctl restart kubelet"
	expired := []engine.Finding{{What: "kubelet-server has expired", Cure: remove, Renewal: true}}
	require.Equal(t, "certbook run renew", concluded(trust.Held{}, expired)[0].Cure)

	turnedOff := &engine.StepReport{Role: engine.RoleRenewsKubelet, Status: engine.StatusSkipped}
	require.Equal(t, remove, concluded(trust.Held{}, expired, turnedOff)[0].Cure, "another renewal would skip it again")
}
