package gate

import (
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/actions/kube"
)

func TestOnlyCopiesOfManifestsAreMoved(t *testing.T) {
	pods := kube.Pods{Manifests: []kube.Manifest{
		{Path: "/m/a copy.yaml", Component: kube.Etcd},
		{Path: "/m/etcd.yaml", Component: kube.Etcd},
		{Path: "/m/kube-apiserver.yaml", Component: kube.APIServer},
		{Path: "/m/one.yaml", Component: kube.Scheduler},
		{Path: "/m/two.yaml", Component: kube.Scheduler},
	}}
	require.Equal(t, "mv -i '/m/a copy.yaml' /root/", removeCopies(pods))

	pods.Manifests = pods.Manifests[1:]
	require.NotContains(t, removeCopies(pods), "mv", "nothing tells which of the scheduler's files is the original")
}
