package kube

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"math/big"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/actions/kube/kubeconfig"
	"certbook/actions/kube/kubetest"
)

func TestClusterConfig(t *testing.T) {
	h := newHost(t)
	l := Survey(h.files)
	got, err := ClusterConfig(l, version(t, "v1.34.3"), Inventory(l, nil), 0)
	require.NoError(t, err)
	require.Equal(t, `apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint:
    advertiseAddress: 172.30.0.11
    bindPort: 6443
nodeRegistration:
    name: m1
    criSocket: unix:///run/containerd/containerd.sock
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: v1.34.3
certificatesDir: /etc/kubernetes/pki
controlPlaneEndpoint: 172.30.0.10:6443
encryptionAlgorithm: ECDSA-P256
certificateValidityPeriod: 8760h0m0s
`, string(got))
	got, err = ClusterConfig(l, version(t, "v1.34.3"), Inventory(l, nil), 366*24*time.Hour)
	require.NoError(t, err)
	require.NotContains(t, string(got), "certificateValidityPeriod", "what it makes would be due at once")
}

// surveyOfVersion surveys a master whose API server has a version.
func surveyOfVersion(t *testing.T, cluster string) (*host, Layout, []Found) {
	h := newHost(t)
	const api = "/etc/kubernetes/manifests/kube-apiserver.yaml"
	h.put(api, bytes.Replace(h.data(api), []byte(":v1.34.3"), []byte(":"+cluster), 1))
	l := Survey(h.files)
	return h, l, Inventory(l, nil)
}

func TestClusterConfigVersions(t *testing.T) {
	for v, want := range map[string]string{
		"v1.19.16": "v1beta2", "v1.21.14": "v1beta2", "v1.22.0": "v1beta3", "v1.30.9": "v1beta3", "v1.31.0": "v1beta4", "v1.37.2": "v1beta4",
	} {
		_, l, found := surveyOfVersion(t, v)
		got, err := ClusterConfig(l, version(t, v), found, 0)
		require.NoError(t, err)
		require.Equal(t, 2, strings.Count(string(got), "apiVersion: kubeadm.k8s.io/"+want+"\n"))
		old := want != "v1beta4"
		require.Equal(t, old, strings.Contains(string(got), "featureGates:\n    PublicKeysECDSA: true\n"))
		require.Equal(t, !old, strings.Contains(string(got), "encryptionAlgorithm: ECDSA-P256\n"))
		require.Equal(t, !old, strings.Contains(string(got), "certificateValidityPeriod: 8760h0m0s\n"))
	}
}

// TestClusterConfigOldKubeconfigs: kubeadm 1.19 creates kubeconfigs with RSA even with
// PublicKeysECDSA.
func TestClusterConfigOldKubeconfigs(t *testing.T) {
	h, l, _ := surveyOfVersion(t, "v1.19.16")
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	require.NoError(t, err)
	const admin = "/etc/kubernetes/admin.conf"
	h.put(admin, kubetest.Kubeconfig(l.Servers[admin], h.ca, kubetest.Sign(t, kubetest.Leaf(t, "kubernetes-admin"), &h.ca, key), kubeconfig.Redacted))
	got, err := ClusterConfig(l, version(t, "v1.19.16"), Inventory(l, h.files), 0)
	require.NoError(t, err)
	require.Contains(t, string(got), "PublicKeysECDSA: true")

	h.put("/etc/kubernetes/pki/apiserver.crt", kubetest.Sign(t, kubetest.Leaf(t, "kube-apiserver"), &h.ca, key).PEM())
	odd, err := ClusterConfig(l, version(t, "v1.19.16"), Inventory(l, h.files), 0)
	require.NoError(t, err)
	require.Equal(t, got, odd)
}

func TestClusterConfigExternalEtcd(t *testing.T) {
	h := newHost(t)
	const api = "/etc/kubernetes/manifests/kube-apiserver.yaml"
	h.put(api, bytes.ReplaceAll(h.data(api), []byte("https://127.0.0.1:2379"), []byte("https://10.0.0.1:2379,https://10.0.0.2:2379")))
	h.drop("/etc/kubernetes/manifests/etcd.yaml")
	l := Survey(h.files)
	got, err := ClusterConfig(l, version(t, "v1.34.3"), Inventory(l, nil), 0)
	require.NoError(t, err)
	require.Contains(t, string(got), `etcd:
    external:
        endpoints:
            - https://10.0.0.1:2379
            - https://10.0.0.2:2379
        caFile: /etc/kubernetes/pki/etcd/ca.crt
        certFile: /etc/kubernetes/pki/apiserver-etcd-client.crt
        keyFile: /etc/kubernetes/pki/apiserver-etcd-client.key
`)
}

func TestClusterConfigValidity(t *testing.T) {
	const day = 24 * time.Hour
	h := newHost(t)
	start := h.ca.Cert.NotBefore
	tests := map[string]struct {
		from, to time.Time
		want     string // "" for kubeadm's default
	}{
		"90 days":                    {kubetest.Noon.Add(-backdating), kubetest.Noon.Add(90 * day), "2160h0m0s"},
		"90 days, no backdating":     {kubetest.Noon, kubetest.Noon.Add(90 * day), "2160h0m0s"},
		"90 days, as old as the CA":  {start, start.Add(90*day + backdating), "2160h0m0s"},
		"a year, as old as the CA":   {start, start.Add(365 * day), "8760h0m0s"},
		"renewed by 1.30":            {start, kubetest.Noon.Add(365 * day), ""},
		"an accident":                {kubetest.Noon.Add(-backdating), kubetest.Noon.Add(45 * time.Second), ""},
		"end before start":           {kubetest.Noon.Add(-backdating), kubetest.Noon.Add(-time.Hour), ""},
		"ten years, by another tool": {kubetest.Noon, kubetest.Noon.Add(3650 * day), "87600h0m0s"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			for _, n := range []string{"admin.conf", "super-admin.conf", "scheduler.conf", "controller-manager.conf"} {
				c := kubetest.Leaf(t, "x")
				c.NotBefore, c.NotAfter = tt.from, tt.to
				h.put("/etc/kubernetes/"+n, kubetest.Kubeconfig("https://172.30.0.11:6443", h.ca, kubetest.Issue(t, h.ca, c), kubeconfig.Redacted))
			}
			l := Survey(h.files)
			found := []Found{{Cert: Cert{Name: "not readable", Renewable: true}}}
			for _, f := range Inventory(l, nil) {
				if f.Kind == KindKubeconfig || f.Kind == KindCA {
					found = append(found, f)
				}
			}
			got, err := ClusterConfig(l, version(t, "v1.34.3"), found, 0)
			require.NoError(t, err)
			require.NotContains(t, string(got), "controlPlaneEndpoint", "admin.conf leads to this node")
			_, period, _ := strings.Cut(string(got), "certificateValidityPeriod: ")
			require.Equal(t, tt.want, strings.TrimSpace(period))
		})
	}
}

func TestClusterConfigRefuses(t *testing.T) {
	_, l, found := surveyOfVersion(t, "v1.34.3")
	_, err := ClusterConfig(l, version(t, "v1.37.2"), found, 0)
	require.ErrorContains(t, err, "does not support cluster version v1.34.3")
	_, err = ClusterConfig(l, version(t, "v1.14.1"), found, 0)
	require.ErrorContains(t, err, "does not renew kubeconfigs")
}

// TestClusterConfigOddOne lets no single certificate decide about the others.
func TestClusterConfigOddOne(t *testing.T) {
	h, l, found := surveyOfVersion(t, "v1.34.3")
	want, err := ClusterConfig(l, version(t, "v1.34.3"), found, 0)
	require.NoError(t, err)
	key, err := ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	require.NoError(t, err)
	template := kubetest.Leaf(t, "kube-apiserver")
	template.NotAfter = template.NotAfter.AddDate(9, 0, 0)
	h.put("/etc/kubernetes/pki/apiserver.crt", kubetest.Sign(t, template, &h.ca, key).PEM())
	found = Inventory(Survey(h.files), nil)
	got, err := ClusterConfig(l, version(t, "v1.34.3"), found, 0)
	require.NoError(t, err)
	require.Equal(t, string(want), string(got))

	one := []Found{Find(found, "apiserver")}
	require.Equal(t, "ECDSA-P384", UsualAlgorithm(version(t, "v1.34.3"), one))
	require.Equal(t, "RSA-2048", UsualAlgorithm(version(t, "v1.33.1"), one), "which cannot generate the other type")
}

// TestClusterConfigUnknown needs neither the version nor the address of the API server.
func TestClusterConfigUnknown(t *testing.T) {
	_, latest, _ := surveyOfVersion(t, "latest")
	for address, l := range map[string]Layout{"172.30.0.11": latest, anyAddress: Survey(nil)} {
		got, err := ClusterConfig(l, version(t, "v1.34.2"), nil, 0)
		require.NoError(t, err)
		require.Contains(t, string(got), "kubernetesVersion: v1.34.2\n")
		require.Contains(t, string(got), "advertiseAddress: "+address+"\n    bindPort: 6443\n")
	}
}

func TestConfiguredValidityIsThatOfAnyDocument(t *testing.T) {
	for config, want := range map[string]time.Duration{"": 0, "kind: a\n---\ncertificateValidityPeriod: 48h": 48 * time.Hour} {
		got, err := ConfiguredValidity([]byte(config))
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
	for _, config := range []string{"certificateValidityPeriod: 0s", "certificateValidityPeriod: 90d", "["} {
		_, err := ConfiguredValidity([]byte(config))
		require.Error(t, err, config)
	}
}

func TestStoredClusterConfigIsNilWithoutOne(t *testing.T) {
	require.Equal(t, "kind: x", string(StoredClusterConfig(storedConfiguration("kind: x"))))
	require.Nil(t, StoredClusterConfig(items()))
}

func TestIssuedForAllowsBackdatingAndOnePercent(t *testing.T) {
	const validity, tolerance = 100 * day, day + 10*time.Minute
	require.True(t, IssuedFor(validFor(validity-tolerance, day), nil, validity))
	require.False(t, IssuedFor(validFor(validity-tolerance-time.Second, day), nil, validity))
}

func TestALongValidityIsUnknownIfItBeginsWithTheCAs(t *testing.T) {
	for validity, known := range map[time.Duration]bool{366 * day: true, 366*day + time.Second: false} {
		c := validFor(validity, day)
		require.Equal(t, known, IssuedFor(c, []*x509.Certificate{{NotBefore: c.NotBefore}}, validity), validity)
	}
}

func TestAValidityOfADayOrOfTheThresholdIsNotConfigured(t *testing.T) {
	for _, c := range []struct {
		validity, least time.Duration
		want            bool
	}{{day, 0, false}, {day + time.Hour, 0, true}, {30 * day, 30 * day, false}} {
		found := []Found{{Cert: Cert{Renewable: true}, Chain: []*x509.Certificate{validFor(c.validity, time.Hour)}}}
		config, err := ClusterConfig(Survey(nil), version(t, "v1.34.3"), found, c.least)
		require.NoError(t, err)
		require.Equal(t, c.want, strings.Contains(string(config), "certificateValidityPeriod"), c.validity)
	}
}

func TestWhichCertificatesDecideTheUsualAlgorithm(t *testing.T) {
	withRSA := func(bits uint, c Cert) Found {
		return Found{Cert: c, Chain: []*x509.Certificate{{PublicKey: &rsa.PublicKey{N: new(big.Int).Lsh(big.NewInt(1), bits-1)}}}}
	}
	file, conf := Cert{Renewable: true, Kind: KindPKI}, Cert{Renewable: true, Kind: KindKubeconfig}
	external := withRSA(4096, file)
	external.External = true
	for name, c := range map[string]struct {
		found []Found
		want  string
	}{
		"the majority":                   {[]Found{withRSA(4096, file), withRSA(2048, file), withRSA(2048, file)}, "RSA-2048"},
		"a kubeconfig with another key":  {[]Found{withRSA(4096, conf)}, "RSA-4096"},
		"no kubeconfig with the default": {[]Found{withRSA(2048, conf), withRSA(2048, conf), withRSA(3072, file)}, "RSA-3072"},
		"none that kubeadm cannot renew": {[]Found{{Cert: file}, external, withRSA(4096, Cert{}), withRSA(4096, Cert{}), withRSA(3072, file)}, "RSA-3072"},
		"none of an external CA":         {[]Found{external}, "RSA-2048"},
	} {
		require.Equal(t, c.want, CommonAlgorithm(c.found), name)
	}
}

func TestClusterConfigHasThePortOfTheAPIServer(t *testing.T) {
	for port, want := range map[string]string{"8443": "8443", "0": "6443", "70000": "6443"} {
		h := newHost(t)
		h.edit(t, apiManifest, "--secure-port=6443", "--secure-port="+port)
		config, err := ClusterConfig(Survey(h.files), version(t, "v1.34.3"), nil, 0)
		require.NoError(t, err)
		require.Contains(t, string(config), "bindPort: "+want+"\n")
	}
}
