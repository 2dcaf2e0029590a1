package quorum

import (
	"crypto/x509"
	"testing"

	"certbook/actions/internal/hostio/credentials/clustertest"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// These are lines of a container's mountinfo.
const (
	intactMount  = "912 903 254:0 /etc/kubernetes/pki/etcd /etc/kubernetes/pki/etcd rw,relatime - ext4 /dev/vda rw\n"
	removedMount = "912 903 254:0 /etc/kubernetes/pki/etcd//deleted /etc/kubernetes/pki/etcd rw,relatime - ext4 /dev/vda rw\n"
	removedHosts = "911 903 254:0 /var/lib/kubelet/pods/1/etc-hosts//deleted /etc/hosts rw,relatime - ext4 /dev/vda rw\n"
)

// masterWithProcess returns a master with a manifest of etcd and one process.
func masterWithProcess(t *testing.T, c *clustertest.Cluster, program, mountinfo string) (*clustertest.Host, kube.Layout) {
	t.Helper()
	h := c.Master("m1")
	h.Put("/etc/kubernetes/manifests/etcd.yaml", clustertest.Manifest(kube.Etcd, "--listen-peer-urls=https://127.0.0.1:1",
		"--peer-cert-file="+clustertest.PKI+"etcd/peer.crt", "--peer-trusted-ca-file="+clustertest.PKI+"etcd/ca.crt"))
	h.Put("/proc/815/comm", []byte(program+"\n"))
	h.Put("/proc/815/mountinfo", []byte(mountinfo))
	layout, err := node.Survey(t.Context(), h)
	require.NoError(t, err)
	return h, layout
}

func TestMountIsRemoved(t *testing.T) {
	t.Parallel()
	c := clustertest.New(t)
	for name, want := range map[string]struct {
		program, mountinfo string
		shows              *x509.Certificate
		isRemoved          bool
	}{
		"the directory was removed":      {"etcd", removedHosts + removedMount, nil, true},
		"only its files were removed":    {"etcd", intactMount, nil, false},
		"another mount was removed":      {"etcd", removedHosts + intactMount, nil, false},
		"another program has that mount": {"etcd-backup", removedMount, nil, false},
		"another etcd has that mount":    {"etcd", removedMount, c.Etcd.Cert, false},
	} {
		h, layout := masterWithProcess(t, c, want.program, want.mountinfo)
		require.Equal(t, want.isRemoved, MountIsRemoved(t.Context(), runningMember{Host: h, shows: want.shows}, layout), name)
	}
}

// The etcd of m1 is connected to m3 only, because m2 has restarted, and no handshake with m1 succeeds.
func TestRestartAdmitsEnoughWithRemovedMount(t *testing.T) {
	t.Parallel()
	c := clustertest.New(t)
	valid := c.Leaf(c.Etcd, "peer").Cert
	for name, want := range map[string]struct {
		mountinfo string
		m2        *x509.Certificate
		admits    bool
	}{
		"m2 runs again":                 {removedMount, valid, true},
		"m2 does not run yet":           {removedMount, nil, false},
		"m1 fails for an unknown cause": {intactMount, valid, false},
	} {
		h, layout := masterWithProcess(t, c, "etcd", want.mountinfo)
		others := map[string]engine.Probe{"m2": runningMember{Host: h, shows: want.m2}, "m3": runningMember{Host: h, shows: valid}}
		got := RestartAdmitsEnough(t.Context(), runningMember{Host: h, others: others}, layout, kube.Quorum{Members: 3, Connected: 1, HasLeader: true})
		require.Equal(t, want.admits, got, name)
	}
}
