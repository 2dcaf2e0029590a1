package kube

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/actions/kube/kubeconfig"
	"certbook/actions/kube/kubetest"
)

// corporate writes a certificate from another CA to path, with five days left.
func (h *host) corporate(t testing.TB, path string) {
	ending := kubetest.Leaf(t, "api.example.com")
	ending.NotBefore, ending.NotAfter = kubetest.Noon.AddDate(-1, 0, 0), kubetest.Noon.AddDate(0, 0, 5)
	h.put(path, kubetest.Issue(t, kubetest.NewCA(t, "Corp CA"), ending).PEM())
}

// unmanaged returns the rows as "name used-by how", and the findings about them.
func unmanaged(h *host) (rows, findings []string) {
	for _, f := range Unmanaged(Survey(h.files)) {
		rows = append(rows, strings.TrimSpace(f.Name+" "+strings.Join(f.Consumers, ",")+" "+f.UsedAs))
		if f.State(kubetest.Noon, 30*24*time.Hour) != OK {
			what, cure := f.Unrenewed(kubetest.Noon)
			findings = append(findings, what+": "+cure)
		}
	}
	return rows, findings
}

func TestUnmanagedNone(t *testing.T) {
	rows, _ := unmanaged(newHost(t))
	require.Empty(t, rows)
}

func TestServingCertificateElsewhere(t *testing.T) {
	h := newHost(t)
	h.put(apiManifest, bytes.ReplaceAll(h.data(apiManifest), []byte("tls-cert-file=/etc/kubernetes/pki/apiserver.crt"), []byte("tls-cert-file=/etc/ssl/corp/api.crt")))
	require.Equal(t, []string{"/etc/ssl/corp/api.crt"}, Survey(h.files).MorePatterns())
	h.corporate(t, "/etc/ssl/corp/api.crt")
	rows, findings := unmanaged(h)
	require.Equal(t, []string{"/etc/ssl/corp/api.crt kube-apiserver --tls-cert-file"}, rows)
	require.Equal(t, []string{"the certificate of kube-apiserver in /etc/ssl/corp/api.crt (--tls-cert-file) expires on 2026-06-06, and kubeadm does not renew it: " +
		"get a new one from Corp CA and replace the file; 'certbook run' restarts the components that still use the old one"}, findings)
	require.Equal(t, Unused, found(t, h, "apiserver").State(kubetest.Noon.AddDate(2, 0, 0), 0), "its end does not matter")

	configuration := []byte(`{"items":[{"data":{"ClusterConfiguration":"apiServer: {certSANs: [api.example.com]}"}}]}`)
	l := Survey(h.files)
	warnings, err := NameWarnings(l, Inventory(l, nil), configuration)
	require.NoError(t, err)
	require.Empty(t, warnings, "nor do its names")

	h.flag(apiManifest, "--tls-sni-cert-key=/etc/kubernetes/pki/apiserver.crt,/etc/kubernetes/pki/apiserver.key:kubernetes")
	require.Equal(t, OK, found(t, h, "apiserver").State(kubetest.Noon, 0), "it is served under another name")
}

// TestShortLivedElsewhere has a certificate that its issuer renews every day: it is due if
// that should have happened.
func TestShortLivedElsewhere(t *testing.T) {
	for left, want := range map[time.Duration]State{12 * time.Hour: OK, 2 * time.Hour: Due, -time.Hour: Expired} {
		daily := kubetest.Leaf(t, "api.example.com")
		daily.NotAfter = kubetest.Noon.Add(left)
		daily.NotBefore = daily.NotAfter.AddDate(0, 0, -1)
		f := Found{Cert: Cert{RenewedBy: ByIssuer}, Chain: []*x509.Certificate{kubetest.Issue(t, kubetest.NewCA(t, "Corp CA"), daily).Cert}}
		require.Equal(t, want, f.State(kubetest.Noon, 30*24*time.Hour), left)
	}
}

func TestSNICertificates(t *testing.T) {
	h := newHost(t)
	h.flag(apiManifest, "--tls-sni-cert-key=/a.crt,/a.key", "--tls-sni-cert-key", "/b.crt, /b.key:*.example.com,example.com")
	m, _ := Survey(h.files).Pods.Component(APIServer)
	var paths []string
	for _, r := range m.Reads() {
		if r.Flag == "tls-sni-cert-key" {
			require.True(t, r.Live)
			paths = append(paths, r.Path)
		}
	}
	require.Equal(t, []string{"/a.crt", "/a.key", "/b.crt", "/b.key"}, paths)
	require.Equal(t, []Endpoint{{"172.30.0.11:6443", "/etc/kubernetes/pki/apiserver.crt"}}, m.Serves())
	h.corporate(t, "/a.crt")
	h.corporate(t, "/b.crt")
	rows, _ := unmanaged(h)
	require.Equal(t, []string{"/a.crt kube-apiserver --tls-sni-cert-key", "/b.crt kube-apiserver --tls-sni-cert-key"}, rows)

	h.flag(apiManifest, "--tls-sni-cert-key=/c.crt,/c.key:api.example.com,172.30.0.11")
	m, _ = Survey(h.files).Pods.Component(APIServer)
	require.Equal(t, []Endpoint{{"172.30.0.11:6443", "/c.crt"}}, m.Serves(), "it counts for an address, too")
}

func TestKubeletCustomServingCertificate(t *testing.T) {
	h := newHost(t)
	h.put("/var/lib/kubelet/config.yaml", []byte("kind: KubeletConfiguration\nserverTLSBootstrap: true\ntlsCertFile: /etc/ssl/kubelet.crt\n"))
	require.Equal(t, []string{"/etc/ssl/kubelet.crt"}, Survey(h.files).MorePatterns())
	h.corporate(t, "/etc/ssl/kubelet.crt")
	rows, findings := unmanaged(h)
	require.Equal(t, []string{"/etc/ssl/kubelet.crt kubelet tlsCertFile"}, rows)
	require.Contains(t, findings[0], "then 'systemctl restart kubelet'")
	require.Equal(t, Unused, found(t, h, "kubelet-server").State(kubetest.Noon, 0))
	l := Survey(h.files)
	require.Empty(t, ServingRequest(l, Inventory(l, nil), kubetest.Noon), "an unused certificate needs no approval")

	h.put("/etc/default/kubelet", []byte("KUBELET_EXTRA_ARGS=--tls-cert-file=/var/lib/kubelet/pki/kubelet.crt\n"))
	h.corporate(t, "/var/lib/kubelet/pki/kubelet.crt")
	rows, _ = unmanaged(h)
	require.Equal(t, []string{"/var/lib/kubelet/pki/kubelet.crt kubelet tlsCertFile"}, rows, "the flag counts before the configuration")
}

func TestControllerServingCertificates(t *testing.T) {
	h := newHost(t)
	h.flag("/etc/kubernetes/manifests/kube-controller-manager.yaml", "--tls-cert-file=/etc/ssl/metrics.crt")
	h.flag(schedulerManifest, "--tls-cert-file=/etc/ssl/metrics.crt", "--tls-private-key-file=/etc/ssl/metrics.key")
	h.corporate(t, "/etc/ssl/metrics.crt")
	rows, findings := unmanaged(h)
	require.Equal(t, []string{"/etc/ssl/metrics.crt kube-controller-manager,kube-scheduler --tls-cert-file"}, rows)
	require.Len(t, findings, 1)
	require.Contains(t, findings[0], "the certificate of kube-controller-manager and kube-scheduler in /etc/ssl/metrics.crt")
}

// kubesprayEnv is kubespray's environment file for etcd's unit.
const kubesprayEnv = `ETCD_DATA_DIR=/var/lib/etcd
ETCD_ADVERTISE_CLIENT_URLS=https://172.30.0.11:2379
ETCD_LISTEN_CLIENT_URLS=https://172.30.0.11:2379,https://127.0.0.1:2379
# TLS settings
ETCD_TRUSTED_CA_FILE=/etc/ssl/etcd/ssl/ca.pem
ETCD_CERT_FILE=/etc/ssl/etcd/ssl/member-m1.pem
ETCD_KEY_FILE=/etc/ssl/etcd/ssl/member-m1-key.pem
ETCD_PEER_CERT_FILE=/etc/ssl/etcd/ssl/member-m1.pem
#ETCD_CERT_FILE=/old.pem
`

func TestEtcdUnit(t *testing.T) {
	const member = "/etc/ssl/etcd/ssl/member-m1.pem"
	const unit = "/etc/systemd/system/etcd.service"
	tests := map[string]map[string]string{
		"kubespray":     {unit: "[Service]\nEnvironmentFile=-/etc/etcd.env\nExecStart=/usr/local/bin/etcd\n", "/etc/etcd.env": kubesprayEnv},
		"flags":         {unit: "[Service]\nExecStart=/usr/local/bin/etcd --name m1 \\\n  --cert-file=" + member + " --peer-cert-file " + member + " \\\n  --advertise-client-urls=https://172.30.0.11:2379\n"},
		"environment":   {unit: "[Service]\nExecStart=/usr/bin/etcd\n", unit + ".d/tls.conf": "[Service]\nEnvironment=\"ETCD_CERT_FILE=" + member + "\" 'ETCD_PEER_CERT_FILE=" + member + "'\nEnvironment=ETCD_LISTEN_CLIENT_URLS=https://172.30.0.11:2379\n"},
		"configuration": {unit: "[Service]\nExecStart=/usr/bin/etcd --config-file /etc/etcd/etcd.conf.yml\n", "/etc/etcd/etcd.conf.yml": "name: m1\nadvertise-client-urls: https://172.30.0.11:2379\nclient-transport-security: {cert-file: " + member + "}\npeer-transport-security:\n  cert-file: " + member + "\n"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			for _, f := range []string{"server.crt", "server.key", "peer.crt", "peer.key", "healthcheck-client.crt", "ca.crt", "ca.key"} {
				h.drop("/etc/kubernetes/pki/etcd/" + f)
			}
			h.drop("/etc/kubernetes/manifests/etcd.yaml")
			h.put(apiManifest, bytes.ReplaceAll(h.data(apiManifest), []byte("https://127.0.0.1:2379"), []byte("https://10.0.0.9:2379,https://172.30.0.11:2379")))
			for file, text := range tt {
				h.put(file, []byte(text))
			}
			require.Contains(t, Survey(h.files).MorePatterns(), member)
			h.corporate(t, member)
			l := Survey(h.files)
			require.True(t, l.Etcd.External, "as kubeadm sees it")
			rows, findings := unmanaged(h)
			require.Equal(t, []string{"etcd-server etcd --cert-file", "etcd-peer etcd --peer-cert-file"}, rows)
			require.Contains(t, findings[0], "the certificate of etcd in "+member)

			h.put(apiManifest, bytes.ReplaceAll(h.data(apiManifest), []byte("https://172.30.0.11:2379"), []byte("https://10.0.0.10:2379")))
			rows, _ = unmanaged(h)
			require.Empty(t, rows, "the cluster uses another etcd")
		})
	}
	h := newHost(t)
	h.put(unit, []byte(tests["flags"][unit]))
	h.corporate(t, member)
	rows, _ := unmanaged(h)
	require.Empty(t, rows, "etcd is a static pod, and the unit left over")
}

func TestOtherKubeconfigs(t *testing.T) {
	h := newHost(t)
	h.put("/etc/kubernetes/konnectivity-server.conf", kubetest.Kubeconfig("https://x:6443", h.ca, kubetest.Issue(t, h.ca, kubetest.Leaf(t, "system:konnectivity-server")), kubeconfig.Redacted))
	h.put("/etc/kubernetes/bootstrap-kubelet.conf", []byte("kind: Config\ncurrent-context: x\ncontexts: [{name: x, context: {cluster: c, user: u}}]\nclusters: [{name: c, cluster: {server: 'https://x'}}]\nusers: [{name: u, user: {token: REDACTED}}]\n"))
	rows, _ := unmanaged(h)
	require.Equal(t, []string{"/etc/kubernetes/konnectivity-server.conf"}, rows, "a token is no certificate")
	require.Equal(t, "ca", Unmanaged(Survey(h.files))[0].CA)

	h.put("/etc/kubernetes/manifests/konnectivity-server.yaml", []byte("apiVersion: v1\nkind: Pod\nmetadata: {name: konnectivity-server, namespace: kube-system}\nspec:\n  containers: [{name: konnectivity-server-container, image: 'x:v1', command: [/proxy-server], args: [--kubeconfig=/etc/kubernetes/konnectivity-server.conf, --cluster-cert=/etc/kubernetes/pki/apiserver.crt]}]\n"))
	rows, _ = unmanaged(h)
	require.Equal(t, []string{"/etc/kubernetes/konnectivity-server.conf konnectivity-server-container --kubeconfig"}, rows)
}

// TestClientCertificateInAFile has a kubeconfig that names a file. The file does not matter
// if the certificate is embedded, too.
func TestClientCertificateInAFile(t *testing.T) {
	const config, file = "/etc/kubernetes/konnectivity-server.conf", "/etc/kubernetes/konnectivity/client.crt"
	h := newHost(t)
	client := kubetest.Issue(t, h.ca, kubetest.Leaf(t, "system:konnectivity-server"))
	embedded := kubetest.Kubeconfig("https://x:6443", h.ca, client, kubeconfig.Redacted)
	data := []byte("    client-certificate-data: " + kubetest.B64(client.PEM()) + "\n")
	named := []byte("    client-certificate: konnectivity/client.crt\n")
	h.put(file, client.PEM())
	for want, user := range map[string][]byte{config: slices.Concat(named, data), file: named} {
		h.put(config, bytes.Replace(embedded, data, user, 1))
		rows, _ := unmanaged(h)
		require.Equal(t, []string{want}, rows)
	}
}

// TestConfigurations has kubeconfigs and certificates that only configuration files refer
// to, some with a path relative to the configuration file.
func TestConfigurations(t *testing.T) {
	h := newHost(t)
	client := func() []byte {
		return kubetest.Kubeconfig("https://hook", h.ca, kubetest.Issue(t, h.ca, kubetest.Leaf(t, "kube-apiserver-webhook")), kubeconfig.Redacted)
	}
	h.flag(apiManifest, "--audit-webhook-config-file=/etc/hooks/audit.yaml", "--authorization-config=/etc/hooks/authz.yaml",
		"--admission-control-config-file=/etc/hooks/admission.yaml", "--egress-selector-config-file=/etc/hooks/egress.yaml")
	surveyed := []string{}
	for _, step := range []map[string][]byte{
		{
			"/etc/hooks/audit.yaml":     client(),
			"/etc/hooks/authz.yaml":     []byte("kind: AuthorizationConfiguration\nauthorizers: [{type: Webhook, webhook: {connectionInfo: {type: KubeConfigFile, kubeConfigFile: /etc/hooks/authz.conf}}}]\n"),
			"/etc/hooks/admission.yaml": []byte("kind: AdmissionConfiguration\nplugins: [{name: ImagePolicyWebhook, path: images.yaml}]\n"),
			"/etc/hooks/egress.yaml":    []byte("kind: EgressSelectorConfiguration\negressSelections: [{name: cluster, connection: {transport: {tcp: {tlsConfig: {clientCert: /etc/hooks/egress.crt, clientKey: /etc/hooks/egress.key}}}}}]\n"),
		},
		{
			"/etc/hooks/authz.conf":  client(),
			"/etc/hooks/images.yaml": []byte("imagePolicy: {kubeConfigFile: images.conf}\n"),
			"/etc/hooks/egress.crt":  kubetest.Issue(t, kubetest.NewCA(t, "Corp CA"), kubetest.Leaf(t, "egress")).PEM(),
			"/etc/hooks/egress.key":  nil,
		},
		{"/etc/hooks/images.conf": client()},
	} {
		more := Survey(h.files).MorePatterns(surveyed...)
		surveyed = append(surveyed, more...)
		require.Len(t, more, len(step))
		for file, data := range step {
			require.Contains(t, more, file)
			h.put(file, data)
		}
	}
	require.Empty(t, Survey(h.files).MorePatterns(surveyed...))
	rows, _ := unmanaged(h)
	require.ElementsMatch(t, []string{
		"/etc/hooks/audit.yaml kube-apiserver --audit-webhook-config-file", "/etc/hooks/authz.conf kube-apiserver --authorization-config",
		"/etc/hooks/images.conf kube-apiserver --admission-control-config-file", "/etc/hooks/egress.crt kube-apiserver --egress-selector-config-file",
	}, rows)
}

// TestSchedulerConfiguration has a kubeconfig that only the configuration file refers to, in
// a directory that is mounted at another path.
func TestSchedulerConfiguration(t *testing.T) {
	h := newHost(t)
	manifest := bytes.ReplaceAll(h.data(schedulerManifest), []byte("--kubeconfig=/etc/kubernetes/scheduler.conf"), []byte("--config=/config/scheduler.yaml"))
	manifest = bytes.ReplaceAll(manifest, []byte("mountPath: /etc/kubernetes/scheduler.conf"), []byte("mountPath: /config"))
	manifest = bytes.ReplaceAll(manifest, []byte("path: /etc/kubernetes/scheduler.conf"), []byte("path: /etc/kubernetes"))
	h.put(schedulerManifest, bytes.ReplaceAll(manifest, []byte("kubeconfig=/etc/kubernetes/scheduler.conf"), []byte("x=y")))
	require.Equal(t, []string{"/etc/kubernetes/scheduler.yaml"}, Survey(h.files).MorePatterns())
	h.put("/etc/kubernetes/scheduler.yaml", []byte("kind: KubeSchedulerConfiguration\nclientConnection:\n  kubeconfig: /config/scheduler.conf\n"))
	l := Survey(h.files)
	m, _ := l.Pods.Component(Scheduler)
	require.Equal(t, []Read{{Flag: "config", Path: "/etc/kubernetes/scheduler.conf"}}, l.Reads(m))
	rows, _ := unmanaged(h)
	require.Empty(t, rows, "kubeadm renews it")
}

func TestLeftOverCertificates(t *testing.T) {
	h := newHost(t)
	old := kubetest.Leaf(t, "sni")
	old.NotBefore, old.NotAfter = kubetest.Noon.AddDate(-1, 0, 0), kubetest.Noon.AddDate(0, 0, -3)
	h.put("/etc/kubernetes/pki/sni.crt", kubetest.Issue(t, h.ca, old).PEM())
	h.put("/etc/kubernetes/pki/corp-root-ca.crt", kubetest.NewCAUntil(t, "Corp", kubetest.Noon.Add(-time.Hour)).PEM())
	rows, findings := unmanaged(h)
	require.Equal(t, []string{"/etc/kubernetes/pki/sni.crt"}, rows, "a CA is no leaf")
	require.Equal(t, []string{"/etc/kubernetes/pki/sni.crt expired on 2026-05-29, and kubeadm does not renew it: remove it if nothing uses it; otherwise get a new one from kubernetes"}, findings)
}

func TestWhichFilesAreForeign(t *testing.T) {
	h := newHost(t)
	h.corporate(t, pkiDir+"sni.crt")
	h.drop(schedulerConf)
	l := Survey(h.files)
	for file, want := range map[string]bool{
		pkiDir + "sni.crt":       true,
		"/only/in/the/container": true,
		pkiDir + "apiserver.crt": false,
		schedulerConf:            false, // The file is lost, but kubeadm makes it.
		kubeletConfig:            false,
	} {
		require.Equal(t, want, l.Foreign(file), file)
	}
}

func TestLinksToManagedCertificatesAreNotListedAgain(t *testing.T) {
	h := newHost(t)
	h.link(pkiDir+"apiserver.crt", pkiDir+"real.crt")
	h.put(pkiDir+"real.crt", h.data(pkiDir+"apiserver.crt"))
	h.put(pkiDir+"alias.crt", h.data(pkiDir+"front-proxy-client.crt"))
	h.link(pkiDir+"alias.crt", pkiDir+"front-proxy-client.crt")
	require.Empty(t, Unmanaged(Survey(h.files)))
}

func TestLeftoversOfAStackedEtcdAreNotListed(t *testing.T) {
	h := newHost(t)
	h.edit(t, apiManifest, "https://127.0.0.1:2379", "https://10.0.0.9:2379")
	h.drop(etcdManifest)
	require.Empty(t, Unmanaged(Survey(h.files)))
}

func TestACAIsOnlyListedIfAProcessPresentsIt(t *testing.T) {
	h := newHost(t)
	h.put(pkiDir+"bundle.crt", kubetest.NewCA(t, "Corp CA").PEM())
	h.put("/srv/self-signed.crt", kubetest.NewCA(t, "scheduler").PEM())
	h.flag(schedulerManifest, "--tls-cert-file=/srv/self-signed.crt", "--client-ca-file="+pkiDir+"bundle.crt")
	h.corporate(t, pkiDir+"last.crt")
	rows, _ := unmanaged(h)
	require.Equal(t, []string{"/srv/self-signed.crt kube-scheduler --tls-cert-file", pkiDir + "last.crt"}, rows)
}

func TestAHardLinkWithAnOldCertificateIsListed(t *testing.T) {
	h := newHost(t)
	h.write(unlinkedList, "/srv/link.crt\n")
	h.corporate(t, "/srv/link.crt")
	rows, _ := unmanaged(h)
	require.Equal(t, []string{"/srv/link.crt  a hard link"}, rows)
}

func TestWhatToDoAfterReplacingAnUnmanagedCertificate(t *testing.T) {
	chain := []*x509.Certificate{validFor(365*day, day)}
	for _, c := range []struct{ name, consumer, want string }{
		{"etcd-server", Etcd, "etcd reloads it by itself"},
		{"etcd-peer", Etcd, "etcd reloads it by itself"},
		{"/a.crt", Etcd, "'certbook run' restarts the components"},
		{"/a.crt", "calico", "then restart calico"},
	} {
		_, cure := Found{Cert: Cert{Name: c.name, Consumers: []string{c.consumer}}, Chain: chain}.Unrenewed(kubetest.Noon)
		require.Contains(t, cure, c.want)
	}
}

func TestADamagedConfigurationDoesNotHideTheNextOne(t *testing.T) {
	l := Survey(filesOf(map[string]string{
		"/a.yaml":       "plugins: [{path: damaged.yaml}, {path: a.yaml}, {path: b.yaml}]",
		"/damaged.yaml": "[",
		"/b.yaml":       "kubeconfig: b.conf\nclientKey: ''\nlist: [clientCert, not-a-value]\nother: text",
	}))
	require.Equal(t, []Read{{Flag: "config", Path: "/b.conf"}}, l.Reads(Manifest{Args: Args{"--config=/a.yaml"}}))
}

func TestTheNumberOfConfigurationsIsLimited(t *testing.T) {
	files := map[string]string{}
	for i := range 2 * maxConfigurations {
		files[fmt.Sprintf("/%d.yaml", i)] = fmt.Sprintf("{path: %d.yaml, kubeconfig: %d.conf}", i+1, i)
	}
	require.Len(t, Survey(filesOf(files)).Reads(Manifest{Args: Args{"--config=/0.yaml"}}), maxConfigurations)
}
