package kube

import (
	"crypto/x509"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/actions/kube/kubetest"
)

func TestWhichNamesAServerNeeds(t *testing.T) {
	ofAPIServer := []string{"172.30.0.11", "172.30.0.10", "10.96.0.1", "kubernetes.default.svc"}
	onlyLoadBalancer := func(h *host, line string) {
		h.edit(t, adminConf, "server: https://172.30.0.10:6443", "server: https://lb:6443\n    "+line)
	}
	for name, c := range map[string]struct {
		certificate string
		change      func(h *host)
		want        []string
	}{
		"the API server": {"apiserver", func(*host) {}, ofAPIServer},
		"etcd":           {"etcd-server", func(*host) {}, []string{"172.30.0.11", "127.0.0.1"}},
		"etcd's peers":   {"etcd-peer", func(*host) {}, []string{"172.30.0.11"}},
		"a client":       {"admin.conf", func(*host) {}, nil},
		"tls-server-name counts instead of the URL": {"apiserver", func(h *host) { onlyLoadBalancer(h, "tls-server-name: API") },
			append([]string{"api"}, ofAPIServer...)},
		"a client that does not verify": {"apiserver", func(h *host) { onlyLoadBalancer(h, "insecure-skip-tls-verify: true") }, ofAPIServer},
		"another certificate has the name": {"apiserver", func(h *host) {
			onlyLoadBalancer(h, "")
			leaf := kubetest.Leaf(t, "lb")
			leaf.DNSNames = []string{"lb"}
			h.flag(apiManifest, "--tls-sni-cert-key=/srv/lb.crt,/srv/lb.key")
			h.put("/srv/lb.crt", kubetest.Issue(t, h.ca, leaf).PEM())
		}, ofAPIServer},
		"no service network": {"apiserver", func(h *host) { h.edit(t, apiManifest, "10.96.0.0/12", "") }, ofAPIServer[:2]},
		"the endpoints of other members": {"etcd-server", func(h *host) {
			h.edit(t, apiManifest, "https://127.0.0.1:2379", "https://172.30.0.12:2379,https://localhost:2379")
		}, []string{"172.30.0.11", "localhost"}},
		"a member without a manifest": {"etcd-server", func(h *host) { h.drop(etcdManifest) }, nil},
		"URLs without TLS or an address": {"etcd-peer", func(h *host) {
			h.edit(t, etcdManifest, "--initial-advertise-peer-urls=", "--initial-advertise-peer-urls=http://a:1,https://0.0.0.0:1,%,")
		}, []string{"172.30.0.11"}},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			c.change(h)
			withoutNames := Found{Cert: Cert{Name: c.certificate}, Chain: []*x509.Certificate{{}}}
			require.ElementsMatch(t, c.want, Survey(h.files).Lacks(withoutNames))
		})
	}
}
