package renew

import (
	"testing"

	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/actions/node/nodetest"

	"github.com/stretchr/testify/require"
)

// TestUnreadableConfiguration says why kubeadm could not read the cluster's configuration, which
// kubeadm itself does not report.
func TestUnreadableConfiguration(t *testing.T) {
	const stored = `{"items":[{"metadata":{"name":"kubeadm-config"},"data":{"ClusterConfiguration":"apiVersion: kubeadm.k8s.io/v1beta1\nkind: ClusterConfiguration\n"}}]}`
	for name, c := range map[string]struct{ answer, refused, want string }{
		"an older version": {stored, "", " (its version is kubeadm.k8s.io/v1beta1; convert it with 'kubeadm config migrate' of kubeadm v1.15, then v1.22, then v1.31); "},
		"absent":           {"", "", " (it does not exist; create it with 'kubeadm init phase upload-config kubeadm --config FILE'); "},
		"forbidden":        {"", "Error from server (Forbidden): configmaps is forbidden", " (kubectl get --raw: exit status 1: Error from server (Forbidden): configmaps is forbidden); "},
	} {
		t.Run(name, func(t *testing.T) {
			n, _ := nodetest.Serving(t)
			n.API, n.NoAPI = map[string]string{kube.ConfigurationPath: c.answer}, c.refused
			layout, err := node.Survey(t.Context(), n)
			require.NoError(t, err)
			version, err := kube.ParseVersion("v1.34.3")
			require.NoError(t, err)
			said := configurationWarning(t.Context(), n, hostFacts{layout: layout, version: version}, kube.RenewOutput{Fallback: true})
			require.Equal(t, "kubeadm v1.34.3 could not read the cluster's configuration, ConfigMap kube-system/kubeadm-config"+c.want+fromDisk, said)
		})
	}
}
