package kube

import (
	"testing"

	"certbook/actions/kube/kubetest"

	"github.com/stretchr/testify/require"
)

func TestCopyOfNetworkPlugin(t *testing.T) {
	ca := kubetest.NewCA(t, "etcd-ca")
	old, renewed := kubetest.Issue(t, ca, kubetest.Leaf(t, "a")), kubetest.Issue(t, ca, kubetest.Leaf(t, "a"))
	unmanaged := Unmanaged(Survey([]File{
		{Path: "/etc/kubernetes/pki/apiserver-etcd-client.crt", Data: renewed.PEM()},
		{Path: calicoCert, Data: old.PEM()},
		{Path: ciliumCert, Data: renewed.PEM()},
	}))
	require.Len(t, unmanaged, 1, "what is the same as its original is reported with that")
	what, _ := unmanaged[0].Unrenewed(kubetest.Noon)
	require.Contains(t, what, "the certificate of calico in "+calicoCert)
}
