package kube

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheRoleOfAHostFollowsFromItsFiles(t *testing.T) {
	const etcdServer = pkiDir + "etcd/server.crt"
	for name, c := range map[string]struct {
		files            []string
		worker, etcdOnly bool
	}{
		"a kubelet":                         {files: []string{kubeletConf, pkiDir + "ca.crt", "/var/lib/kubelet/pki/kubelet.key"}, worker: true},
		"a kubelet and a key of a master":   {files: []string{kubeletConf, pkiDir + "sa.key"}},
		"a kubelet and a master's login":    {files: []string{kubeletConf, ConfigDir + "/controller-manager.conf"}},
		"a kubelet and a component's unit":  {files: []string{kubeletConf, "/etc/systemd/system/kube-scheduler.service"}},
		"etcd":                              {files: []string{etcdServer}, etcdOnly: true},
		"etcd and admin.conf":               {files: []string{etcdServer, adminConf}},
		"etcd and the API server's":         {files: []string{etcdServer, pkiDir + "apiserver.crt"}},
		"etcd and a unit of the API server": {files: []string{etcdServer, "/etc/systemd/system/kube-apiserver.service"}},
	} {
		var h host
		for _, file := range c.files {
			h.put(file, nil)
		}
		l := Survey(h.files)
		require.Equal(t, c.worker, l.Worker, name)
		require.Equal(t, c.etcdOnly, l.EtcdOnly, name)
	}
}

func TestASingleMasterIsNotHighlyAvailable(t *testing.T) {
	for _, server := range []string{ownServer, "https://localhost:6443", "https://127.0.0.1:6443", "'%'", "''"} {
		h := newHost(t)
		h.edit(t, adminConf, "https://172.30.0.10:6443", server)
		l := Survey(h.files)
		require.Empty(t, l.ControlPlaneEndpoint(), server)
		require.False(t, l.HA, server)

		h.edit(t, etcdManifest, "--initial-cluster=", "--initial-cluster=m2=https://172.30.0.12:2380,")
		require.True(t, Survey(h.files).HA, "etcd has a second member")
	}
}

func TestOtherServersNeedAHostAndAPort(t *testing.T) {
	h := newHost(t)
	h.drop(adminConf)
	h.edit(t, etcdManifest, "--initial-cluster=", "--initial-cluster=bad=%,m2=https://172.30.0.12:2380,")
	require.Equal(t, []string{"172.30.0.12:6443"}, Survey(h.files).OtherServers())
	h.drop(apiManifest)
	require.Empty(t, Survey(h.files).OtherServers())
}
