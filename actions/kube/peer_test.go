package kube

import (
	"bytes"
	"crypto/rsa"
	"crypto/x509"
	"math/big"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/actions/internal/model/handshake"
	"certbook/actions/kube/kubeconfig"
	"certbook/actions/kube/kubetest"
)

// Real servers judge most of these faults in lab/light. These cases depend on versions and flags that it does not have.

func (h *host) edit(t *testing.T, file, old, replacement string) {
	t.Helper()
	require.Contains(t, string(h.data(file)), old)
	h.put(file, bytes.ReplaceAll(h.data(file), []byte(old), []byte(replacement)))
}

func (h *host) setVersion(t *testing.T, component, version string) {
	t.Helper()
	m, _ := Survey(h.files).Pods.Component(component)
	h.edit(t, m.Path, m.Image, "registry.k8s.io/"+component+":"+version)
}

func (h *host) examined() (Layout, []Found) {
	l := Survey(h.files)
	return l, Examine(l, Inventory(l, nil), nil)
}

func TestSHA1DependsOnTheVersionOfThePeer(t *testing.T) {
	for _, c := range []struct {
		certificate, peer, version string
		want                       Fault
	}{
		{"apiserver-kubelet-client", APIServer, "v1.23.17", ""},
		{"apiserver-kubelet-client", APIServer, "v1.24.0", NotAccepted},
		{"apiserver-etcd-client", Etcd, "3.5.7-0", ""},
		{"apiserver-etcd-client", Etcd, "3.5.8-0", NotAccepted},
		{"apiserver-etcd-client", Etcd, "latest", NotAccepted},
	} {
		h := naming(t)
		h.setVersion(t, c.peer, c.version)
		template := kubetest.Leaf(t, "client", mastersGroup)
		template.SignatureAlgorithm = x509.ECDSAWithSHA1
		ca := map[string]kubetest.Signer{APIServer: h.ca, Etcd: h.etcdCA}[c.peer]
		h.pair("/etc/kubernetes/pki/"+c.certificate, kubetest.Issue(t, ca, template))
		_, found := h.examined()
		require.Equal(t, c.want, Find(found, c.certificate).Fault, "%v", c)
	}
}

func TestSizesOfRSAKeys(t *testing.T) {
	for bits, want := range map[uint][2]bool{512: {false, false}, 768: {true, false}, 1024: {true, true}, 8192: {true, true}, 8200: {false, false}} {
		leaf := &x509.Certificate{PublicKey: &rsa.PublicKey{N: new(big.Int).Lsh(big.NewInt(1), bits-1)}}
		for i, version := range []string{"v1.32.0", "v1.33.0"} {
			h := newHost(t)
			h.setVersion(t, APIServer, version)
			require.Equal(t, want[i], Survey(h.files).peerOf(Cert{Name: "admin.conf"}).AcceptsKey(leaf), "%d bits with %s", bits, version)
		}
	}
	require.False(t, handshake.Server().AcceptsKey(&x509.Certificate{}), "a key of unknown type")
}

func TestTheGroupOfAdministratorsIsBoundSince129(t *testing.T) {
	for version, want := range map[string]Fault{"v1.28.9": OtherSubject, "v1.29.0": ""} {
		h := naming(t)
		h.setVersion(t, APIServer, version)
		admin := kubetest.Issue(t, h.ca, kubetest.Leaf(t, "kubernetes-admin", adminsGroup))
		h.put("/etc/kubernetes/admin.conf", kubetest.Kubeconfig("https://172.30.0.11:6443", h.ca, admin, kubeconfig.Redacted))
		_, found := h.examined()
		require.Equal(t, want, Find(found, "admin.conf").Fault, version)
	}
}

func TestANewFrontProxyClientGetsAnAllowedName(t *testing.T) {
	h := naming(t)
	h.edit(t, apiManifest, "--requestheader-allowed-names=front-proxy-client", "--requestheader-allowed-names=aggregator,other")
	l, found := h.examined()
	old := Find(found, "front-proxy-client")
	require.Equal(t, OtherSubject, old.Fault)
	template := *old.Leaf()
	l.Correct(old, &template, Version{})
	require.Equal(t, "aggregator", template.Subject.CommonName)
}

func TestAFlagThatTrustsAnotherCA(t *testing.T) {
	h := naming(t)
	require.Empty(t, WrongSettings(h.examined()))
	h.edit(t, apiManifest, "--etcd-cafile=/etc/kubernetes/pki/etcd/ca.crt", "--etcd-cafile=/etc/kubernetes/pki/ca.crt")
	wrong := WrongSettings(h.examined())
	require.Len(t, wrong, 1)
	require.Contains(t, wrong[0].Fix.String(), "set --etcd-cafile=/etc/kubernetes/pki/etcd/ca.crt in "+apiManifest)
}
