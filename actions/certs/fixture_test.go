package certs

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"strings"
	"testing"
	"time"

	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/actions/node/nodetest"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/advice"

	"github.com/stretchr/testify/require"
)

const (
	pkiDir = "/etc/kubernetes/pki/"
	month  = schema.Duration(30 * day)
)

// noon is the present time for the certificates of endingIn.
var noon = time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC)

// These are the roles of some certificates on a master.
var (
	apiserver     = kube.Cert{Name: "apiserver", Path: pkiDir + "apiserver.crt", Kind: kube.KindPKI, CA: "ca", Renewable: true, Vital: true}
	etcdPeer      = kube.Cert{Name: "etcd-peer", Path: pkiDir + "etcd/peer.crt", Kind: kube.KindPKI, CA: "etcd-ca", Renewable: true, Vital: true, Consumers: []string{kube.Etcd}}
	etcdServer    = kube.Cert{Name: "etcd-server", Path: pkiDir + "etcd/server.crt", Kind: kube.KindPKI, CA: "etcd-ca", Renewable: true, Vital: true}
	adminConf     = kube.Cert{Name: "admin.conf", Path: "/etc/kubernetes/admin.conf", Kind: kube.KindKubeconfig, CA: "ca", Renewable: true}
	kubeletConf   = kube.Cert{Name: "kubelet.conf", Path: "/etc/kubernetes/kubelet.conf", Kind: kube.KindKubeconfig, CA: "ca", Vital: true, Consumers: []string{"kubelet"}}
	kubeletServer = kube.Cert{Name: "kubelet-server", Path: servingCrt, KeyPath: servingKey, Kind: kube.KindPKI, Optional: true}
	clusterCA     = kube.Cert{Name: "ca", Path: pkiDir + "ca.crt", KeyPath: pkiDir + "ca.key", Kind: kube.KindCA}
	etcdCA        = kube.Cert{Name: "etcd-ca", Path: pkiDir + "etcd/ca.crt", KeyPath: pkiDir + "etcd/ca.key", Kind: kube.KindCA}
	copyOfCA      = kube.Cert{Name: "admin.conf/ca", Path: "/etc/kubernetes/admin.conf", Kind: kube.KindCA, Optional: true}
)

// endingIn returns a certificate for a year that expires some days after noon. With 366 days or more, it has not begun.
func endingIn(days int, role kube.Cert) kube.Found {
	end := noon.AddDate(0, 0, days)
	name := pkix.Name{CommonName: "m1@1700000000"} // The kubelet gives such names to its own certificates.
	leaf := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: name, Issuer: name, NotBefore: end.Add(-365 * day), NotAfter: end}
	return kube.Found{Cert: role, Chain: []*x509.Certificate{leaf}}
}

func missing(role kube.Cert) kube.Found {
	return kube.Found{Cert: role, Absent: true, Reason: "no such file"}
}
func unreadable(role kube.Cert) kube.Found { return kube.Found{Cert: role, Reason: "no PEM"} }

func withFault(fault kube.Fault, f kube.Found) kube.Found {
	f.Fault, f.Reason = fault, "it is faulty"
	return f
}

func external(f kube.Found) kube.Found {
	f.External = true
	return f
}

func unused(f kube.Found) kube.Found {
	f.Unused = true
	return f
}

// pending returns a certificate that an earlier step of a plan would replace.
func pending(f kube.Found) kube.Found {
	f.Pending = true
	return f
}

// master is a master in memory, whose certificates have a year left and are in use.
type master struct {
	*nodetest.FakeNode
	t   *testing.T
	ca  nodetest.Pair
	now time.Time
}

func newMaster(t *testing.T) *master {
	t.Helper()
	n, ca := nodetest.Serving(t)
	now, err := n.Now(t.Context())
	require.NoError(t, err)
	return &master{FakeNode: n, t: t, ca: ca, now: now}
}

// issue returns a certificate of the cluster's CA that has some days left.
func (m *master) issue(commonName string, days int) nodetest.Pair {
	return nodetest.Issue(m.t, &m.ca, commonName, m.now.AddDate(0, 0, days-365), m.now.AddDate(0, 0, days))
}

func (m *master) layout() kube.Layout {
	layout, err := node.Survey(m.t.Context(), m)
	require.NoError(m.t, err)
	return layout
}

// check runs an action that must not fail.
func (m *master) check(action engine.Action) engine.Result {
	m.t.Helper()
	res, err := action.Check(m.t.Context(), m)
	require.NoError(m.t, err)
	return res
}

// commands returns the command lines that the master has run.
func (m *master) commands() (lines string) {
	for _, call := range m.Calls("Query", "Exec") {
		lines += strings.Join(call.Command.Argv, " ") + "\n"
	}
	return lines
}

// withoutAdvice returns findings without the parts of their advice, which Cure has as a text.
func withoutAdvice(findings []engine.Finding) (plain []engine.Finding) {
	for _, f := range findings {
		f.Advice = advice.Advice{}
		plain = append(plain, f)
	}
	return plain
}

func codesOf(findings []engine.Finding) (list []string) {
	for _, f := range findings {
		list = append(list, f.Code)
	}
	return list
}
