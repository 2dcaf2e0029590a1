package kube

import (
	"bytes"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/actions/kube/kubeconfig"
	"certbook/actions/kube/kubetest"
)

func TestSurvey(t *testing.T) {
	l := Survey(newHost(t).files)
	require.Equal(t, "/etc/kubernetes/pki", l.CertificatesDir)
	require.Equal(t, "/etc/kubernetes/manifests", l.ManifestsDir)
	require.Equal(t, Node{Name: "m1", From: "/var/lib/kubelet/pki/kubelet-client-current.pem"}, l.Node)
	require.Empty(t, l.ExternalCAs)
	require.True(t, l.HA)
	require.True(t, l.ServiceAccountKey)
	require.False(t, l.Etcd.External)
	require.False(t, l.Kubelet.Embedded)
	require.Empty(t, l.MorePatterns())
	require.Equal(t, "https://172.30.0.10:6443", l.Servers["/etc/kubernetes/admin.conf"])
	require.Equal(t, "https://172.30.0.11:6443", l.Servers["/etc/kubernetes/kubelet.conf"])
	require.Equal(t, "172.30.0.10:6443", l.ControlPlaneEndpoint())
	v, err := l.Version()
	require.NoError(t, err)
	require.Equal(t, "v1.34.3", v.String())
	require.Len(t, l.Pods.Manifests, 4)
	require.Empty(t, l.Pods.Unreadable)
}

// TestCertificatesAreParsedOnce holds for a file and for text within a kubeconfig.
func TestCertificatesAreParsedOnce(t *testing.T) {
	l := Survey(newHost(t).files)
	first, again := Inventory(l, nil), Inventory(l, nil)
	for _, name := range []string{"apiserver", "admin.conf"} {
		require.Same(t, Find(first, name).Leaf(), Find(again, name).Leaf(), name)
	}
	chain, err := l.Chain("/etc/kubernetes/pki/apiserver.crt")
	require.NoError(t, err)
	require.Same(t, Find(first, "apiserver").Leaf(), chain[0])
}

func TestSurveyOfNothing(t *testing.T) {
	l := Survey(nil)
	require.Equal(t, DefaultCertificatesDir, l.CertificatesDir)
	require.Equal(t, DefaultManifestsDir, l.ManifestsDir)
	require.Empty(t, l.Node.Name)
	require.Empty(t, l.MorePatterns())
	require.False(t, l.HA)
	for _, f := range Inventory(l, nil) {
		require.Equal(t, Missing, f.State(kubetest.Noon, 0), f.Name)
	}
}

func TestSurveyElsewhere(t *testing.T) {
	h := newHost(t)
	for i, f := range h.files {
		if strings.Contains(f.Path, "/manifests/") {
			h.files[i].Data = bytes.ReplaceAll(f.Data, []byte("/etc/kubernetes/pki"), []byte("/srv/pki"))
			h.files[i].Path = strings.Replace(f.Path, "/etc/kubernetes/manifests", "/srv/pods", 1)
		}
	}
	h.put("/etc/default/kubelet", []byte("KUBELET_EXTRA_ARGS=\"--pod-manifest-path=/srv/pods --cert-dir=/srv/kubelet \\\n --v=2\"\n"))
	l := Survey(h.files)
	require.Equal(t, "/srv/pods", l.ManifestsDir)
	require.Equal(t, "/srv/pki", l.CertificatesDir)
	more := l.MorePatterns()
	for _, want := range []string{"/srv/pods/*", "/srv/pki/*.crt", "/srv/pki/etcd/*.key", "/srv/kubelet/*"} {
		require.Contains(t, more, want)
	}
	const named = "/srv/pki/apiserver-etcd-client.crt" // by a manifest
	require.Contains(t, more, named)
	require.NotContains(t, l.MorePatterns("/srv/pki/*.crt"), named, "a pattern has read it")
	require.Empty(t, l.MorePatterns(more...), "what was read is not asked for again")
}

func TestNodeName(t *testing.T) {
	h := newHost(t)
	require.Equal(t, "m1", Survey(h.files).Node.Name)

	h.put("/etc/kubernetes/kubelet.conf", kubetest.Kubeconfig("https://x:6443", h.ca, kubetest.Issue(t, h.ca, kubetest.Leaf(t, "system:node:embedded")), kubeconfig.Redacted))
	l := Survey(h.files)
	require.Equal(t, Node{"embedded", "/etc/kubernetes/kubelet.conf"}, l.Node)
	require.True(t, l.Kubelet.Embedded)
	h.put("/etc/hostname", []byte("M1\n"))
	require.Equal(t, Node{"m1", "/var/lib/kubelet/pki/kubelet-client-current.pem"}, Survey(h.files).Node, "kubelet.conf was regenerated with a wrong name")
	h.put("/etc/hostname", []byte("embedded\n"))
	require.Equal(t, "embedded", Survey(h.files).Node.Name, "the host was renamed")

	h.drop("/etc/kubernetes/kubelet.conf", "/var/lib/kubelet/pki/kubelet-client-current.pem")
	require.Equal(t, Node{"m1", "/etc/kubernetes/pki/etcd/server.crt"}, Survey(h.files).Node)

	h.drop("/etc/kubernetes/pki/etcd/server.crt")
	h.put("/var/lib/kubelet/kubeadm-flags.env", []byte(`KUBELET_KUBEADM_ARGS="--hostname-override=Node.Example --x=y"`))
	require.Equal(t, Node{"node.example", "--hostname-override"}, Survey(h.files).Node)
}

// TestIPv6 checks the addresses of components in a cluster without IPv4.
func TestIPv6(t *testing.T) {
	h := newHost(t)
	for _, c := range Components() {
		file := "/etc/kubernetes/manifests/" + c + ".yaml"
		h.put(file, []byte(strings.NewReplacer("//172.30.0.11", "//[fd00::11]", "172.30.0.11", "fd00::11", "//127.0.0.1", "//[::1]", "127.0.0.1", "::1").Replace(string(h.data(file)))))
	}
	l := Survey(h.files)
	api, _ := l.Pods.Component(APIServer)
	require.Equal(t, []string{"https://[fd00::11]:6443/readyz", "https://[fd00::11]:6443/livez"}, api.HealthURLs())
	etcd, _ := l.Pods.Component(Etcd)
	require.Equal(t, "http://[::1]:2381/health", etcd.HealthURL())
	require.Equal(t, "https://[::1]:2379", etcd.ClientURL())
	require.Equal(t, "[::1]:2379", etcd.Serves()[0].Address)
	scheduler, _ := l.Pods.Component(Scheduler)
	require.Regexp(t, `^https://\[::1\]:10259/`, scheduler.HealthURL())
	require.False(t, l.Etcd.External)
}

func TestKubeletConfRelative(t *testing.T) {
	h := newHost(t)
	kubelet := h.data("/etc/kubernetes/kubelet.conf")
	h.put("/etc/kubernetes/kubelet.conf", bytes.ReplaceAll(kubelet, []byte("/var/lib/kubelet/pki/kubelet-client-current.pem"), []byte("keys/node.pem")))
	l := Survey(h.files)
	require.Equal(t, "/etc/kubernetes/keys/node.pem", l.Kubelet.ClientFile)
	require.Equal(t, "/var/lib/kubelet/pki/kubelet-client-current.pem", l.Kubelet.ClientPEM)
	require.True(t, l.Kubelet.Embedded, "nothing rotates it")
	require.Equal(t, []string{"/etc/kubernetes/keys/node.pem"}, l.MorePatterns())
}

func TestExternalEtcd(t *testing.T) {
	tests := map[string]struct {
		servers  string
		pod      bool
		external bool
	}{
		"stacked":             {"https://127.0.0.1:2379", true, false},
		"own address":         {"https://172.30.0.11:2379", true, false},
		"all members":         {"https://10.0.0.9:2379,https://172.30.0.11:2379", true, false},
		"elsewhere":           {"https://10.0.0.9:2379,https://10.0.0.10:2379", false, true},
		"elsewhere, pod left": {"https://10.0.0.9:2379", true, true},
		"IPv6":                {"https://[::1]:2379", true, false},
		"manifest moved away": {"https://127.0.0.1:2379", false, false},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			const api = "/etc/kubernetes/manifests/kube-apiserver.yaml"
			h.put(api, bytes.ReplaceAll(h.data(api), []byte("https://127.0.0.1:2379"), []byte(tt.servers)))
			if !tt.pod {
				h.drop("/etc/kubernetes/manifests/etcd.yaml")
			}
			l := Survey(h.files)
			require.Equal(t, tt.external, l.Etcd.External)
			require.Equal(t, "/etc/kubernetes/pki/apiserver-etcd-client.crt", l.Etcd.CertFile)
			for _, c := range l.Certs() {
				require.False(t, tt.external && c.Name == "etcd-server")
				if c.Name == "ca" {
					require.Equal(t, "/etc/kubernetes/pki/ca.key", c.KeyPath)
				}
				if c.Name == "etcd-ca" {
					require.Equal(t, tt.external, c.KeyPath == "", "this host does not sign for an external etcd")
				}
				if c.Name == "apiserver-etcd-client" {
					require.Equal(t, !tt.external, c.Renewable)
				}
			}
		})
	}
}

// TestEtcdOnly recognizes a host of an external etcd, but not a master with missing files.
func TestEtcdOnly(t *testing.T) {
	h := newHost(t)
	h.drop("/etc/kubernetes/manifests/kube-apiserver.yaml")
	require.False(t, Survey(h.files).EtcdOnly, "its API server is being restarted")
	h.drop("/etc/kubernetes/admin.conf")
	require.False(t, Survey(h.files).EtcdOnly)
	h.drop("/etc/kubernetes/pki/apiserver.crt", "/etc/kubernetes/kubelet.conf", "/var/lib/kubelet/pki/kubelet-client-current.pem")
	l := Survey(h.files)
	require.True(t, l.EtcdOnly)
	for _, f := range Inventory(l, nil) {
		require.Contains(t, []string{"apiserver-etcd-client", "etcd-server", "etcd-peer", "etcd-healthcheck-client", "etcd-ca", "kubelet.conf", "kubelet-client", "kubelet-server"}, f.Name)
		require.True(t, f.Optional || !f.Absent, f.Name)
	}
	got, err := ClusterConfig(l, version(t, "v1.34.3"), Inventory(l, nil), 0)
	require.NoError(t, err)
	require.Contains(t, string(got), "advertiseAddress: 172.30.0.11\n")
	require.Contains(t, string(got), "kubernetesVersion: v1.34.3\n")
	h.drop("/etc/kubernetes/manifests/etcd.yaml")

	h.drop("/etc/kubernetes/pki/etcd/server.crt")
	require.False(t, Survey(h.files).EtcdOnly, "nothing is here")
}

// TestWorkerLayout recognizes a worker, but not a master with missing files.
func TestWorkerLayout(t *testing.T) {
	h := newHost(t)
	for _, c := range Components() {
		h.drop("/etc/kubernetes/manifests/" + c + ".yaml")
	}
	require.False(t, Survey(h.files).Worker, "its manifests are moved out")
	for _, f := range slices.Clone(h.files) {
		if strings.HasPrefix(f.Path, "/etc/kubernetes/") && f.Path != "/etc/kubernetes/pki/ca.crt" && f.Path != "/etc/kubernetes/kubelet.conf" {
			h.drop(f.Path)
		}
	}
	l := Survey(h.files)
	require.True(t, l.Worker)
	require.Equal(t, "m1", l.Node.Name)
	var names []string
	for _, f := range Inventory(l, nil) {
		names = append(names, f.Name)
		require.Equal(t, OK, f.State(kubetest.Noon, 0), f.Name)
		require.Equal(t, f.Name == "kubelet-client", f.External, "what a master signs")
	}
	require.Equal(t, []string{"kubelet-client", "kubelet-server", "ca", "kubelet.conf/ca"}, names)
	copied := kubetest.Leaf(t, "kube-apiserver-etcd-client")
	copied.NotBefore, copied.NotAfter = kubetest.Noon.AddDate(-1, 0, -1), kubetest.Noon.AddDate(0, 0, -1)
	h.pair("/etc/kubernetes/pki/apiserver-etcd-client", kubetest.Issue(t, h.etcdCA, copied))
	l = Survey(h.files)
	require.True(t, l.Worker, "kubespray gives workers a copy of etcd's client pair, for Cilium")
	others := Unmanaged(l)
	require.Len(t, others, 1)
	require.Equal(t, Expired, others[0].State(kubetest.Noon, 0))
	h.drop("/etc/kubernetes/kubelet.conf")
	require.False(t, Survey(h.files).Worker, "nothing is here")
}

// TestKubeletDropIns: the last configuration file of the kubelet with a setting wins.
func TestKubeletDropIns(t *testing.T) {
	h := newHost(t)
	h.put("/etc/default/kubelet", []byte("KUBELET_EXTRA_ARGS=--config-dir=/etc/kubernetes/kubelet.conf.d\n"))
	require.Contains(t, Survey(h.files).MorePatterns(), "/etc/kubernetes/kubelet.conf.d/*.conf")
	h.put("/etc/kubernetes/kubelet.conf.d/20-site.conf", []byte("kind: KubeletConfiguration\nserverTLSBootstrap: false\nstaticPodPath: /srv/manifests\n"))
	h.put("/etc/kubernetes/kubelet.conf.d/10-site.conf", []byte("kind: KubeletConfiguration\nserverTLSBootstrap: true\nfailSwapOn: false\ncontainerRuntimeEndpoint: unix:///run/crio/crio.sock\n"))
	h.put("/etc/kubernetes/kubelet.conf.d/30-other.yaml", []byte("kind: KubeletConfiguration\nserverTLSBootstrap: true\n"))
	l := Survey(h.files)
	require.Equal(t, "/srv/manifests", l.ManifestsDir)
	require.Equal(t, "unix:///run/crio/crio.sock", l.Kubelet.Endpoint)
	require.False(t, l.Kubelet.ServerTLSBootstrap)
	require.True(t, l.Kubelet.SwapAllowed)
}

func TestExternalCA(t *testing.T) {
	h := newHost(t)
	h.drop("/etc/kubernetes/pki/front-proxy-ca.key")
	l := Survey(h.files)
	require.Equal(t, []string{"front-proxy-ca"}, l.ExternalCAs)
	for _, f := range Inventory(l, nil) {
		require.Equal(t, f.Name == "front-proxy-client", f.External, f.Name)
	}
}

// TestRelativeCertificates: the flags of kube-apiserver lead to the directory only with absolute paths.
func TestRelativeCertificates(t *testing.T) {
	h := newHost(t)
	const api = "/etc/kubernetes/manifests/kube-apiserver.yaml"
	h.put(api, bytes.ReplaceAll(h.data(api), []byte("=/etc/kubernetes/pki/"), []byte("=pki/")))
	require.Equal(t, DefaultCertificatesDir, Survey(h.files).CertificatesDir)
}

func TestKubespray(t *testing.T) {
	h := newHost(t)
	for i, f := range h.files {
		h.files[i].Path = strings.Replace(f.Path, "/etc/kubernetes/pki", "/etc/kubernetes/ssl", 1)
		h.files[i].Data = bytes.ReplaceAll(f.Data, []byte("/etc/kubernetes/pki"), []byte("/etc/kubernetes/ssl"))
	}
	h.drop("/var/lib/kubelet/config.yaml")
	h.put("/etc/kubernetes/kubelet-config.yaml", []byte("staticPodPath: /etc/kubernetes/manifests\n"))
	h.put("/etc/kubernetes/kubelet.env", []byte("KUBELET_HOSTNAME=\"--hostname-override=m1\"\nKUBELET_ARGS=\"--config=/etc/kubernetes/kubelet-config.yaml --container-runtime-endpoint=unix:///var/run/crio/crio.sock\"\n"))
	l := Survey(h.files)
	require.Equal(t, "/etc/kubernetes/ssl", l.CertificatesDir)
	require.Equal(t, "/etc/kubernetes/kubelet-config.yaml", l.Kubelet.Config)
	r, err := DetectRuntime(l)
	require.NoError(t, err)
	require.Equal(t, CRIO, r.Kind)
	require.Empty(t, l.MorePatterns())
	for _, f := range Inventory(l, nil) {
		require.Equal(t, OK, f.State(kubetest.Noon, 0), f.Name)
	}
}

func TestEnvironmentArgs(t *testing.T) {
	unit := `[Service]
# Environment="X=--not-this=1"
Environment="KUBELET_KUBECONFIG_ARGS=--bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf --kubeconfig=/etc/kubernetes/kubelet.conf"
Environment="KUBELET_CONFIG_ARGS=--config=/var/lib/kubelet/config.yaml"
ExecStart=
ExecStart=/usr/bin/kubelet $KUBELET_KUBECONFIG_ARGS --fail-swap-on $KUBELET_EXTRA_ARGS
ExecStop=/bin/true --node-ip 10.0.0.1
`
	args := flagsOfUnit(unit)
	require.Equal(t, "/etc/kubernetes/kubelet.conf", args.Value("kubeconfig"))
	require.Equal(t, "/var/lib/kubelet/config.yaml", args.Value("config"))
	require.Equal(t, "10.0.0.1", args.Value("node-ip"))
	v, ok := args.Get("fail-swap-on")
	require.True(t, ok)
	require.Empty(t, v)
	_, ok = args.Get("not-this")
	require.False(t, ok)

	const want = "unix:///var/run/crio/crio.sock"
	for _, line := range []string{
		`KUBELET_EXTRA_ARGS=--v=2 --container-runtime-endpoint='` + want + `'`,
		`KUBELET_EXTRA_ARGS=--container-runtime-endpoint="` + want + `" --v=2`,
		`KUBELET_EXTRA_ARGS="--container-runtime-endpoint='` + want + `' --v=2"`,
		`KUBELET_EXTRA_ARGS='--v=2 "--container-runtime-endpoint=` + want + `"'`,
		`KUBELET_EXTRA_ARGS="--container-runtime-endpoint ` + want + ` --v=2"`,
		`Environment='KUBELET_EXTRA_ARGS=--v=2 --container-runtime-endpoint="` + want + `"'`,
		`ExecStart=/usr/bin/kubelet "--container-runtime-endpoint" '` + want + `' --v=2`,
	} {
		args := flagsOfUnit(line)
		require.Equal(t, want, args.Value("container-runtime-endpoint"), line)
		require.Equal(t, "2", args.Value("v"), line)
	}
}

// TestOtherServers finds the other masters in the files of this one.
func TestOtherServers(t *testing.T) {
	h := newHost(t)
	const etcd = "/etc/kubernetes/manifests/etcd.yaml"
	require.Equal(t, []string{"172.30.0.10:6443"}, Survey(h.files).OtherServers())
	h.put(etcd, regexp.MustCompile(`--initial-cluster=\S+`).ReplaceAll(h.data(etcd), []byte("--initial-cluster=m1=https://172.30.0.11:2380,m2=https://172.30.0.12:2380")))
	require.Equal(t, []string{"172.30.0.10:6443", "172.30.0.12:6443"}, Survey(h.files).OtherServers())
}

// TestRealCertificatesDir resolves a directory that is a link, but not single files.
func TestRealCertificatesDir(t *testing.T) {
	h := newHost(t)
	l := Survey(h.files)
	require.Equal(t, "/etc/kubernetes/pki", l.RealCertificatesDir())
	for i, f := range l.files {
		if path.Dir(f.Path) == l.CertificatesDir {
			l.files[i].Target = "/srv/pki/" + path.Base(f.Path)
		}
	}
	require.Equal(t, "/srv/pki", l.RealCertificatesDir())
	for i, f := range l.files {
		if f.Path == l.CertificatesDir+"/ca.crt" {
			l.files[i].Target = ""
		}
	}
	require.Equal(t, "/etc/kubernetes/pki", l.RealCertificatesDir())
}

func TestNewestIgnoresTheKernelsFile(t *testing.T) {
	l := Survey([]File{
		{Path: "/old", ModTime: kubetest.Noon},
		{Path: "/new", ModTime: kubetest.Noon.Add(time.Hour)},
		{Path: "/older", ModTime: kubetest.Noon.Add(-time.Hour)},
		{Path: kernelHostname, ModTime: kubetest.Noon.Add(2 * time.Hour)},
	})
	require.Equal(t, "/new", l.Newest().Path)
}

func TestChainSaysWhyAFileHasNone(t *testing.T) {
	l := Survey([]File{{Path: "/locked.crt", Err: "permission denied"}})
	_, err := l.Chain("/locked.crt")
	require.EqualError(t, err, "permission denied")
	_, err = l.Chain("/none.crt")
	require.EqualError(t, err, "no such file")
}

func TestWithoutManifestsThePlaceOfTheCADecides(t *testing.T) {
	const ofKubespray = "/etc/kubernetes/ssl/ca.crt"
	require.Equal(t, "/etc/kubernetes/ssl", Survey([]File{{Path: ofKubespray}}).CertificatesDir)
	require.Equal(t, DefaultCertificatesDir, Survey([]File{{Path: ofKubespray}, {Path: pkiDir + "ca.crt"}}).CertificatesDir)
}

func TestServersComeFromTheKubeconfigsOfKubeadmAndTheKubelet(t *testing.T) {
	const config = "clusters: [{name: c, cluster: {server: 'https://x'}}]\nusers: [{name: u}]"
	l := Survey([]File{
		{Path: schedulerConf, Data: []byte("damaged")},
		{Path: "/srv/other.conf", Data: []byte(config)},
		{Path: ConfigDir + "/admin.conf.bak", Data: []byte(config)},
		{Path: adminConf, Data: []byte(config)},
		{Path: "/srv/kubelet", Data: []byte(config)},
		{Path: kubeadmFlags, Data: []byte("ARGS=--kubeconfig=/srv/kubelet")},
	})
	require.Equal(t, map[string]string{adminConf: "https://x", "/srv/kubelet": "https://x"}, l.Servers)
}

func TestMorePatternsFollowKubeconfigsAndHardLinks(t *testing.T) {
	l := Survey(filesOf(map[string]string{
		schedulerConf: "clusters: [{name: c, cluster: {certificate-authority: /srv/ca.crt}}]\nusers: [{name: u}]",
		unlinkedList:  "/srv/a.crt\n/srv/b.crt\n",
	}))
	require.Equal(t, []string{"/srv/ca.crt", "/srv/a.crt", "/srv/b.crt"}, l.MorePatterns())
}

func TestWhereAMovedFileIsLookedFor(t *testing.T) {
	l := Survey(nil)
	require.Equal(t, []string{pkiDir + "*/ca.crt", "/etc/kubernetes/*/ca.crt", "/etc/kubernetes/*/pki/ca.crt"}, l.MovedCopies(pkiDir+"ca.crt"))
	require.Contains(t, l.MovedCopies(pkiDir+"etcd/ca.crt"), pkiDir+"etcd/*/ca.crt")
	require.Empty(t, l.MovedCopies(adminConf))
}
