package kube

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/actions/kube/kubetest"
)

func TestTheUsualSubjectDependsOnTheClustersVersion(t *testing.T) {
	for _, c := range []struct{ certificate, version, want string }{
		{"apiserver", "v1.34.3", "CN=kube-apiserver"},
		{"etcd-peer", "v1.34.3", "CN=m1"},
		{"front-proxy-client", "v1.34.3", "CN=front-proxy-client"},
		{"scheduler.conf", "v1.28.0", "CN=system:kube-scheduler"},
		{"admin.conf", "v1.28.0", "CN=kubernetes-admin,O=system:masters"},
		{"admin.conf", "v1.29.0", "CN=kubernetes-admin,O=kubeadm:cluster-admins"},
		{"apiserver-etcd-client", "v1.28.0", "CN=kube-apiserver-etcd-client,O=system:masters"},
		{"etcd-healthcheck-client", "v1.29.0", "CN=kube-etcd-healthcheck-client"},
		{"apiserver-kubelet-client", "v1.28.0", "CN=kube-apiserver-kubelet-client,O=system:masters"},
		{"apiserver-kubelet-client", "v1.36.0", "CN=kube-apiserver-kubelet-client,O=kubeadm:cluster-admins"},
		{"apiserver-kubelet-client", "v1.36.1", "CN=kube-apiserver-kubelet-client"},
		{"apiserver-kubelet-client", "v1.34.8", "CN=kube-apiserver-kubelet-client"},
		{"apiserver-kubelet-client", "latest", "CN=kube-apiserver-kubelet-client"}, // Then the version of kubeadm counts.
	} {
		h := newHost(t)
		h.setVersion(t, APIServer, c.version)
		usual, _ := Survey(h.files).Usual(c.certificate, version(t, "v1.37.0"), nil)
		require.Equal(t, c.want, usual.Subject.String(), "%s of %s", c.certificate, c.version)
	}
}

// storedConfiguration returns the response for ConfigurationPath with a ClusterConfiguration.
func storedConfiguration(text string) []byte {
	return items(fmt.Sprintf(`{"data":{"ClusterConfiguration":%q}}`, text))
}

func TestTheUsualNamesOfServers(t *testing.T) {
	h := newHost(t)
	h.write(kubeletConfig, "clusterDomain: corp.local\n")
	l := Survey(h.files)

	api, complete := l.Usual("apiserver", Version{}, storedConfiguration("apiServer: {certSANs: [api.example.org, m1, Not_A_Name, 0.0.0.0]}"))
	require.True(t, complete)
	require.Equal(t, []string{
		"m1", "kubernetes", "kubernetes.default", "kubernetes.default.svc", "kubernetes.default.svc.corp.local", "api.example.org",
	}, api.DNSNames)
	require.Equal(t, "[10.96.0.1 172.30.0.10 172.30.0.11]", fmt.Sprint(api.IPAddresses))

	etcd, complete := l.Usual("etcd-server", Version{}, nil)
	require.False(t, complete, "the cluster's configuration may have more names")
	require.Equal(t, []string{"m1", "localhost"}, etcd.DNSNames)
	require.Equal(t, "[127.0.0.1 ::1 172.30.0.11]", fmt.Sprint(etcd.IPAddresses))

	_, complete = l.Usual("admin.conf", Version{}, nil)
	require.True(t, complete, "a client has no names")
	require.Subset(t, l.OwnNames(), []string{"m1", "172.30.0.11", "10.96.0.1", "kubernetes.default.svc.corp.local"})
	require.NotContains(t, l.OwnNames(), "172.30.0.10", "the load balancer is not the master's own")
}

func TestALostKubeconfigGetsTheServerOfASimilarOne(t *testing.T) {
	const loadBalancer = "https://172.30.0.10:6443"
	h := newHost(t)
	h.drop(adminConf, schedulerConf)
	l := Survey(h.files)
	require.Equal(t, loadBalancer, l.ServerFor(adminConf))
	require.Equal(t, ownServer, l.ServerFor(schedulerConf))
}

func TestALostKubeletConfGetsTheServerThatKubeadmWouldGiveIt(t *testing.T) {
	for version, want := range map[string]string{"v1.32.9": "https://172.30.0.10:6443", "v1.33.0": ownServer} {
		h := newHost(t)
		h.setVersion(t, APIServer, version)
		h.drop(ConfigDir + "/kubelet.conf")
		require.Equal(t, want, Survey(h.files).ServerFor(ConfigDir+"/kubelet.conf"), version)
	}
}

func TestWhenARenewalWouldTakeTheRightsOfTheKubeletsClient(t *testing.T) {
	for name, c := range map[string]struct {
		kubeadm, cluster, group string
		want                    bool
	}{
		"the cluster lacks the binding":    {"v1.29.0", "v1.28.0", mastersGroup, true},
		"the cluster has the binding":      {"v1.29.0", "v1.29.0", mastersGroup, false},
		"a group of the site":              {"v1.29.0", "v1.29.0", "site", true},
		"the new group already":            {"v1.29.0", "v1.28.0", adminsGroup, false},
		"an older kubeadm keeps the group": {"v1.28.0", "v1.28.0", "site", false},
		"a newer kubeadm keeps the group":  {"v1.30.0", "v1.29.0", "site", false},
	} {
		h := newHost(t)
		h.setVersion(t, APIServer, c.cluster)
		l, leaf := Survey(h.files), kubetest.Leaf(t, kubeletClient, c.group)
		require.Equal(t, c.want, l.Regroups(version(t, c.kubeadm), "apiserver-kubelet-client", leaf), name)
		require.False(t, l.Regroups(version(t, c.kubeadm), "admin.conf", leaf), name)
	}
}

func TestAmongSelectsByName(t *testing.T) {
	for _, names := range [][]string{nil, {"all"}, {"admin.conf", "apiserver"}} {
		require.True(t, Among(names, "apiserver"), names)
	}
	for _, names := range [][]string{{}, {"admin.conf"}} {
		require.False(t, Among(names, "apiserver"), names)
	}
}
