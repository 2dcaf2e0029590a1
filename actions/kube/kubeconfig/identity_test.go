package kubeconfig_test

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"strings"
	"testing"

	"certbook/actions/kube/kubeconfig"
	"certbook/actions/kube/kubetest"

	"github.com/stretchr/testify/require"
)

func TestSameIdentity(t *testing.T) {
	client := func(text string) *x509.Certificate {
		words := strings.Fields(text)
		return &x509.Certificate{Subject: pkix.Name{CommonName: words[0], Organization: words[1:]}}
	}
	for _, c := range []struct {
		old, fresh string
		same       bool
	}{
		{"jane dev ops", "jane ops dev", true},
		{"jane dev", "joe dev", false},
		{"admin viewers", "admin kubeadm:cluster-admins", false},
		{"admin", "admin system:masters", false},
		{"admin system:masters", "admin kubeadm:cluster-admins", true},
		{"admin kubeadm:cluster-admins", "admin system:masters", false},
	} {
		require.Equal(t, c.same, kubeconfig.SameIdentity(client(c.old), client(c.fresh)), "%s, %s", c.old, c.fresh)
	}
	require.False(t, kubeconfig.SameIdentity(nil, client("jane")))
}

// TestMergeUserPromotesNobody covers the kubeconfigs of users on the masters, which a renewal updates.
func TestMergeUserPromotesNobody(t *testing.T) {
	ca := kubetest.NewCA(t, "kubernetes")
	configOf := func(group string) []byte {
		client := kubetest.Issue(t, ca, kubetest.Leaf(t, "kubernetes-admin", group))
		return kubetest.Kubeconfig("https://api.example", ca, client, kubetest.B64(client.KeyPEM(t)))
	}
	_, err := kubeconfig.MergeUser(configOf("viewers"), configOf("kubeadm:cluster-admins"), kubeconfig.MergeOptions{})
	require.ErrorIs(t, err, kubeconfig.ErrNoUser)
}
