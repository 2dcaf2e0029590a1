package kube

import (
	"crypto/x509"
	"testing"
	"time"

	"certbook/actions/kube/kubetest"

	"github.com/stretchr/testify/require"
)

func TestInMemoryCertificates(t *testing.T) {
	args := func(component string, args ...string) Manifest { return Manifest{Component: component, Args: args} }
	for _, c := range []struct {
		m    Manifest
		want Memory
		ok   bool
	}{
		{args(APIServer, "--advertise-address=10.0.0.1", "--tls-cert-file=/x"), Memory{APIServer, "10.0.0.1:6443", "apiserver-loopback-client"}, true},
		{args(ControllerManager, "--bind-address=127.0.0.1"), Memory{ControllerManager, "127.0.0.1:10257", ""}, true},
		{args(Scheduler, "--secure-port=1"), Memory{Scheduler, "127.0.0.1:1", ""}, true},
		{args(Scheduler, "--tls-cert-file=/x"), Memory{Scheduler, "127.0.0.1:10259", ""}, false},
		{args(Scheduler, "--cert-dir=/x"), Memory{Scheduler, "127.0.0.1:10259", ""}, false},
		{args(Scheduler, "--secure-port=0"), Memory{}, false},
		{args(Etcd), Memory{}, false},
		{Manifest{}, Memory{}, false},
	} {
		got, ok := c.m.Memory()
		require.Equal(t, c.ok, ok, c.m)
		require.Equal(t, c.want, got)
	}
}

// TestInMemoryCertificateAmongServed distinguishes the in-memory certificate from the regular one, which a
// server uses for unknown names.
func TestInMemoryCertificateAmongServed(t *testing.T) {
	api := Memory{Component: APIServer, ServerName: loopbackName}
	own, ordinary := kubetest.NewCA(t, "apiserver-loopback-client@1767323045").Cert.Raw, kubetest.NewCA(t, "kube-apiserver").Cert.Raw
	f, ok := api.Found([][]byte{own, ordinary})
	require.True(t, ok)
	require.Equal(t, "kube-apiserver (in memory)", f.Name)
	require.Len(t, f.Chain, 2)
	for _, served := range [][][]byte{nil, {ordinary}, {[]byte("x")}, {own, nil}, {kubetest.NewCA(t, loopbackName).Cert.Raw}} {
		_, ok = api.Found(served)
		require.False(t, ok)
	}
	f, ok = Memory{Component: Scheduler}.Found([][]byte{ordinary})
	require.True(t, ok)
	require.Equal(t, OK, f.State(kubetest.Noon.AddDate(99, 0, 0), 0), "nothing depends on it")
}

// TestInMemoryCertificateRenewal simulates the lifetime of API servers. Days are relative to the run.
func TestInMemoryCertificateRenewal(t *testing.T) {
	const day, three = 24 * time.Hour, 3*365 + 1
	found := func(life, end int) Found {
		at := kubetest.Noon.Add(time.Duration(end) * day)
		return Found{Cert: Cert{Renewable: true}, Chain: []*x509.Certificate{{NotBefore: at.Add(-time.Duration(life) * day), NotAfter: at}}}
	}
	for name, c := range map[string]struct {
		life, end int // of the in-memory certificate
		disk      []int
		pending   bool
		want      bool
	}{
		"a new cluster":                           {365, 365, []int{365}, false, false},
		"as old as the certificates before":       {365, 29, []int{365}, false, true},
		"the same, in a plan":                     {365, 31, []int{29}, true, true},
		"ends before the next renewal":            {365, 200, []int{365}, false, true},
		"ends when the next renewal comes":        {365, 335, []int{365}, false, false},
		"is younger than the certificates":        {365, 300, []int{100}, false, false},
		"the first certificate counts":            {365, 100, []int{365, 90}, false, false},
		"three years, after the first renewal":    {three, 760, []int{365}, false, false},
		"three years, after the third renewal":    {three, 88, []int{365}, false, true},
		"certificates of ten years, a new server": {365, 364, []int{3650}, false, false},
		"certificates of ten years, the last day": {365, 30, []int{3650}, false, true},
		"has ended":                {365, -1, []int{365}, false, true},
		"nothing on disk to renew": {365, 31, nil, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			var disk []Found
			for _, end := range c.disk {
				f := found(365, end)
				f.Pending = c.pending
				disk = append(disk, f, Found{Cert: Cert{Renewable: true}}, Found{Cert: Cert{}, Chain: found(365, 1).Chain})
			}
			memory := found(c.life, c.end)
			require.Equal(t, c.want, memory.NeedsRestart(disk, kubetest.Noon, 30*day))
			if c.want { // but not again: its new one became valid an hour before
				at := kubetest.Noon.Add(time.Minute)
				fresh := Found{Chain: []*x509.Certificate{{NotBefore: at.Add(-backdated), NotAfter: at.Add(time.Duration(c.life)*day - backdated)}}}
				require.False(t, fresh.NeedsRestart(disk, at.Add(time.Minute), 30*day))
			}
		})
	}
}

func TestUsualServersNeedAnAddressForTheAPIServer(t *testing.T) {
	require.Len(t, UsualServers(""), 3)
	require.Contains(t, UsualServers("fd00::1"), Memory{Address: "[fd00::1]:6443", ServerName: loopbackName})
}

func TestNewCertificatesLastAtLeastAYear(t *testing.T) {
	for onDisk, want := range map[time.Duration]time.Duration{90 * day: 365 * day, 730 * day: 730 * day} {
		require.Equal(t, want, RenewedFor([]Found{{Cert: Cert{Renewable: true}, Chain: []*x509.Certificate{validFor(onDisk, day)}}}))
	}
}

func TestARestartIsOnlyNeededIfItBridgesTheTimeToTheNextRenewal(t *testing.T) {
	const threshold, lifetime = 30 * day, 365 * day
	inMemory := Found{Chain: []*x509.Certificate{validFor(lifetime, 100*day)}}
	nextRenewalIn := func(d time.Duration) []Found {
		return []Found{
			{Cert: Cert{Renewable: true, Unused: true}, Chain: []*x509.Certificate{validFor(lifetime, day)}},
			{Cert: Cert{Renewable: true}, Chain: []*x509.Certificate{validFor(2*lifetime, d+threshold)}},
		}
	}
	require.True(t, inMemory.NeedsRestart(nextRenewalIn(lifetime-backdated), kubetest.Noon, threshold))
	require.False(t, inMemory.NeedsRestart(nextRenewalIn(lifetime-backdated+time.Second), kubetest.Noon, threshold))
}
