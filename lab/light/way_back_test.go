//go:build e2e

package light_test

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/lab/light"
)

// TestTheWayBackWaitsForPods has a paused Deployment, whose pods only the user can replace.
func TestTheWayBackWaitsForPods(t *testing.T) {
	host := light.Start(t, light.Options{})
	pods := runCalicoPods(t, host)
	const arguments = " --set 'cas=[etcd-ca]' --set 'update_copies=[kube-system/calico-etcd-secrets]'"
	exits(t, host, 3, "certbook run rotate-ca --yes"+arguments)
	host.Must(t, adminKubectl+"-n kube-system rollout pause deployment/calico")

	said := exits(t, host, 0, "certbook plan rotate-ca --set stage=back"+arguments)
	require.NotRegexp(t, "stage=(trust|sign|drop)", said)
	said = exits(t, host, 5, "certbook run rotate-ca --yes --set stage=back"+arguments)
	require.Contains(t, said, "replace them, or name them in leave_out")
	resume := regexp.MustCompile(`certbook resume \S+`).FindString(said)
	require.NotEmpty(t, resume)
	require.NotRegexp(t, "stage=(trust|sign|drop)", said)

	host.Must(t, adminKubectl+"-n kube-system delete pods -l app=calico")
	// This fails at once until the restarted controller manager has its lease, and creates the new pods.
	const awaitPods = adminKubectl + "-n kube-system wait --for=condition=Ready pods -l app=calico --timeout=2m"
	require.True(t, within(longestStart, func() bool { return host.Run(t, awaitPods).Code == 0 }), "the pods are not replaced")
	said = exits(t, host, 3, resume+" --yes") // The pods still trust the new CA as well.
	require.NotContains(t, said, "is at stage")
	pods.requireNeverRefused(8)

	requireDropEndsWithNewToken(t, host)
}

// requireDropEndsWithNewToken rotates sa.key, and reads the token of a Secret at once.
func requireDropEndsWithNewToken(t *testing.T, host *light.Host) {
	t.Helper()
	host.Must(t, adminKubectl+"create serviceaccount argocd")
	host.Must(t, adminKubectl+`create --validate=false -f - <<END
{apiVersion: v1, kind: Secret, type: kubernetes.io/service-account-token,
 metadata: {name: argocd, annotations: {kubernetes.io/service-account.name: argocd}}}
END`)
	exits(t, host, 3, "certbook run rotate-sa-key --yes")
	old := secretField(t, host, "argocd", "token")
	exits(t, host, 0, "certbook run rotate-sa-key --yes --set stage=drop")
	fresh := secretField(t, host, "argocd", "token")
	require.NotEmpty(t, fresh)
	require.NotEqual(t, old, fresh)
}
