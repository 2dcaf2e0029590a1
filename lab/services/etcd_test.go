//go:build full

package services

import (
	"fmt"
	"os"
	"slices"
	"testing"

	"certbook/lab/binaries"

	"github.com/stretchr/testify/require"
)

// TestEtcd renews the server, peer and client certificates of an etcd that was set up by hand, with the file
// names of cfssl. etcd reads them at each handshake, so nothing is reloaded.
func TestEtcd(t *testing.T) {
	t.Parallel()
	sources, err := binaries.Nodes(binaries.UsualKubernetes, binaries.UsualEtcd)
	require.NoError(t, err)
	isEtcd := func(source binaries.Source) bool { return source.Name == "etcd" }
	bin, err := binaries.Build(t.Context(), sources[slices.IndexFunc(sources, isEtcd)], os.Stderr)
	require.NoError(t, err)

	s := newSite(t).withMasters()
	s.newCA("made/ca")
	const dir = "e1/etc/etcd/"
	for _, name := range []string{"server", "peer", "client"} {
		s.issue(dir+name, "made/ca", "/CN="+name, "IP:127.0.0.1")
	}
	s.sh("mkdir m3/etc/etcd; cp made/ca.crt m3/etc/etcd/ca.pem; cp made/ca.key m3/etc/etcd/ca-key.pem")
	client, peer := freePort(t), freePort(t)
	clientURL, peerURL := fmt.Sprintf("https://127.0.0.1:%d", client), fmt.Sprintf("https://127.0.0.1:%d", peer)
	s.start(client, bin+"/etcd", "--name=e1", "--data-dir=data", "--initial-cluster=e1="+peerURL,
		"--listen-client-urls="+clientURL, "--advertise-client-urls="+clientURL,
		"--listen-peer-urls="+peerURL, "--initial-advertise-peer-urls="+peerURL,
		"--client-cert-auth", "--trusted-ca-file=made/ca.crt", "--cert-file="+dir+"server.crt", "--key-file="+dir+"server.key",
		"--peer-client-cert-auth", "--peer-trusted-ca-file=made/ca.crt", "--peer-cert-file="+dir+"peer.crt", "--peer-key-file="+dir+"peer.key")
	etcdctl := fmt.Sprintf("%s/etcdctl --endpoints %s --command-timeout 1m --cacert made/ca.crt --cert %sclient.crt --key %[3]sclient.key", bin, clientURL, dir)
	s.sh("%s put greeting hello", etcdctl)

	// The list comes from an overlay that the inventory names.
	s.inventory([]string{"m1", "m2", "m3", "e1"}, "overlays: [etcd.yaml]\n")
	s.put("etcd.yaml", fmt.Sprintf(`version: 1
vars:
  other_certificates:
    - {hosts: e1, file: /etc/etcd/server.crt, key: /etc/etcd/server.key, ca: /etc/etcd/ca.pem, ca_host: m3, port: %d}
    - {hosts: e1, file: /etc/etcd/peer.crt, key: /etc/etcd/peer.key, ca: /etc/etcd/ca.pem, ca_host: m3, port: %d}
    - {hosts: e1, file: /etc/etcd/client.crt, key: /etc/etcd/client.key, ca: /etc/etcd/ca.pem, ca_host: m3}
`, client, peer))
	require.Contains(t, s.certbook(3, "check"), "on e1: /etc/etcd/server.crt, /etc/etcd/peer.crt, /etc/etcd/client.crt")

	s.certbook(0, "run --yes --limit m1,e1")
	for name, port := range map[string]int{"server": client, "peer": peer} {
		require.Equal(t, s.serial(dir+name+".crt"), s.served(port, "made/ca.crt", "-cert "+dir+"client.crt -key "+dir+"client.key"))
		s.sh("openssl x509 -checkend 30000000 -in %s%s.crt", dir, name)
	}
	s.sh("openssl x509 -checkend 30000000 -in %sclient.crt", dir)
	require.Equal(t, "hello\n", s.sh("%s get --print-value-only greeting", etcdctl))
}
