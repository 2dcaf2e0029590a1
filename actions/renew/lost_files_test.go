package renew

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"net"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/actions/kube"
	"certbook/actions/kube/certificate"
	"certbook/actions/kube/kubetest"
	"certbook/actions/node/nodetest"
	"certbook/engine"
)

const (
	ownAddress, otherAddress = "172.30.0.11", "172.30.0.12"
	balancer                 = "https://172.30.0.10:6443"
)

// twoMasters returns the master m1, whose API server has stopped, and the master m2 of the same cluster. Both have
// the name api.example in their certificates, and use the load balancer in admin.conf.
func twoMasters(t *testing.T) (m1, m2 *fakeMaster) {
	m1, m2 = newFakeMaster(t), newFakeMaster(t)
	m2.ca = m1.ca
	m2.putPair(pkiDir+"ca", m1.ca)
	m2.Put("/var/lib/kubelet/kubeadm-flags.env", []byte(`KUBELET_KUBEADM_ARGS="--hostname-override=m2"`))
	for _, file := range []string{"/etc/kubernetes/manifests/kube-apiserver.yaml", "/etc/kubernetes/kubelet.conf"} {
		m2.replaceIn(file, ownAddress, otherAddress)
	}
	for node, m := range map[string]*fakeMaster{"m1": m1, "m2": m2} {
		m.setServer(admin, balancer)
		names := append(m.layout().OwnNames(), node, "api.example", "172.30.0.10")
		for _, server := range m.layout().Servers {
			names = append(names, strings.Split(strings.TrimPrefix(server, "https://"), ":")[0])
		}
		m.putPair(apiserver, m.serving(names))
	}
	m1.Serve(ownAddress+":6443", func() ([][]byte, error) { return nil, engine.ErrNoConnection })
	m1.peers = map[string]engine.Probe{"m2": m2}
	return m1, m2
}

func (m *fakeMaster) replaceIn(file, old, fresh string) {
	f, _ := m.File(file)
	require.Contains(m.t, string(f.Data), old)
	m.Put(file, []byte(strings.ReplaceAll(string(f.Data), old, fresh)))
}

func (m *fakeMaster) setServer(file, server string) {
	m.replaceIn(file, m.layout().Servers[file], server)
}

func (m *fakeMaster) serving(names []string) nodetest.Pair {
	template := &x509.Certificate{
		SerialNumber: big.NewInt(5), Subject: pkix.Name{CommonName: "kube-apiserver"},
		NotBefore: m.now.AddDate(0, 0, -1), NotAfter: m.now.AddDate(1, 0, 0),
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	for _, name := range names {
		if ip := net.ParseIP(name); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, name)
		}
	}
	ca := kubetest.Signer(m.ca)
	return nodetest.Pair(kubetest.Sign(m.t, template, &ca, kubetest.NewKey(m.t)))
}

// designed returns the successor of a certificate as a renewal would design it, and its warnings.
func (m *fakeMaster) designed(name string) (target, []string) {
	found := kube.Examine(m.layout(), kube.Inventory(m.layout(), nil), nil)
	successor := (&RenewCerts{}).newTarget(kube.Find(found, name), kube.Find(found, "ca"), m.now)
	warnings := successor.design(m.t.Context(), m, m.facts(), found)
	return successor, warnings
}

func TestNamesOfALostCertificateComeFromTheOtherMasters(t *testing.T) {
	for name, damage := range map[string]func(m1, m2 *fakeMaster){
		"it is empty": func(m1, _ *fakeMaster) { m1.Put(apiserver+".crt", nil) },
		"it is that of m2": func(m1, m2 *fakeMaster) {
			f, _ := m2.File(apiserver + ".crt")
			m1.Put(apiserver+".crt", f.Data)
		},
	} {
		t.Run(name, func(t *testing.T) {
			m1, m2 := twoMasters(t)
			damage(m1, m2)
			successor, warnings := m1.designed("apiserver")
			names := certificate.SANs(successor.want)
			require.Subset(t, names, []string{"DNS:api.example", "DNS:m1", "IP:" + ownAddress})
			require.NotContains(t, names, "DNS:m2")
			require.NotContains(t, names, "IP:"+otherAddress)
			require.Empty(t, warnings)
		})
	}
}

func TestLostAdminConfGetsTheLoadBalancerOfAnotherMaster(t *testing.T) {
	m1, _ := twoMasters(t)
	m1.Put(admin, nil)
	successor, warnings := m1.designed("admin.conf")
	require.Equal(t, balancer, successor.server)
	require.Empty(t, warnings)
}

func TestLostLoadBalancerIsMentioned(t *testing.T) {
	m1, _ := twoMasters(t)
	m1.peers = nil
	for file := range m1.layout().Servers {
		m1.Put(file, nil)
	}
	successor, warnings := m1.designed("admin.conf")
	require.Equal(t, "https://"+ownAddress+":6443", successor.server)
	require.Len(t, warnings, 1)
	require.Contains(t, warnings[0], "own address, "+successor.server)
}

func TestKubeconfigOfAnotherMasterIsWrittenAnew(t *testing.T) {
	const scheduler, manager = "/etc/kubernetes/scheduler.conf", "/etc/kubernetes/controller-manager.conf"
	m1, _ := twoMasters(t)
	m1.setServer(manager, "https://"+ownAddress+":6443")
	m1.setServer(scheduler, "https://"+otherAddress+":6443")

	successor, _ := m1.designed("scheduler.conf")
	require.Equal(t, "names the API server of another master", successor.damage)
	described := successor.kubeconfig(m1.layout())
	require.Equal(t, "https://"+ownAddress+":6443", described.Server)
	require.Nil(t, described.Old.Data)

	server, _ := m1.designed("apiserver")
	require.Empty(t, server.damage, "the certificate of this master is not to blame")
}
