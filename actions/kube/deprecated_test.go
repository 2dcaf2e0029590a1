package kube

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/actions/kube/kubeconfig"
	"certbook/actions/kube/kubetest"
)

func TestGenerateCSRArgvDependsOnTheVersion(t *testing.T) {
	for v, want := range map[string]string{"v1.19.0": "kubeadm alpha certs", "v1.20.0": "kubeadm certs"} {
		argv, err := GenerateCSRArgv(version(t, v), "/a", "/b", "")
		require.NoError(t, err)
		require.Equal(t, want+" generate-csr --cert-dir=/a --kubeconfig-dir=/b", strings.Join(argv, " "))
	}
	for _, v := range []string{"v1.18.9", "v2.0.0"} {
		_, err := GenerateCSRArgv(version(t, v), "/a", "/b", "")
		require.Error(t, err, v)
	}
}

func TestAtLeastComparesMinorVersions(t *testing.T) {
	for v, want := range map[string]bool{"v0.30.0": false, "v1.19.9": false, "v1.20.0": true, "v2.0.0": true} {
		require.Equal(t, want, version(t, v).AtLeast(20), v)
	}
}

func TestSpanUsesDaysFromTwoDaysOn(t *testing.T) {
	for span, want := range map[time.Duration]string{time.Second: "0m", 90 * time.Minute: "1h30m", 47 * time.Hour: "47h", 48 * time.Hour: "2d"} {
		require.Equal(t, want, Span(span))
	}
}

func TestMergeUserOnlyReplacesAForeignCAIfAsked(t *testing.T) {
	ca, proxy := kubetest.NewCA(t, "kubernetes"), kubetest.NewCA(t, "proxy")
	admin := func() kubetest.Signer { return kubetest.Issue(t, ca, kubetest.Leaf(t, "kubernetes-admin")) }
	copied := kubetest.Kubeconfig("https://proxy", proxy, admin(), kubeconfig.Redacted)
	renewed := kubetest.Kubeconfig(ownServer, ca, admin(), kubeconfig.Redacted)
	for setCA, want := range map[bool]kubetest.Signer{false: proxy, true: ca} {
		merged, err := MergeUser(copied, renewed, MergeOptions{SetCA: setCA})
		require.NoError(t, err)
		require.Contains(t, string(merged), embedding(want))
	}
	_, err := MergeUser(nil, renewed, MergeOptions{SetCA: true})
	require.Error(t, err)
}
