package kube

import (
	"crypto/x509"
	"errors"
	"io/fs"
	"net"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"certbook/actions/kube/certificate"
	"certbook/actions/kube/kubeconfig"
)

// Default paths of kubeadm and the kubelet.
const (
	ConfigDir              = "/etc/kubernetes"
	DefaultCertificatesDir = "/etc/kubernetes/pki"
	DefaultManifestsDir    = "/etc/kubernetes/manifests"
	DefaultKubeletPKI      = "/var/lib/kubelet/pki"
)

// File is a file on a host without its secrets. It has the same fields as the engine's File,
// so that can be converted: kube.File(f).
type File struct {
	Path    string      // as found
	Target  string      // the real path if there are symbolic links, or ""
	Mode    fs.FileMode // permission bits
	UID     int
	GID     int
	Size    int64 // bytes on disk
	ModTime time.Time
	Data    []byte // content without private keys; a key file is empty
	Err     string // why the content could not be read, or ""
	Pending bool

	ChangeTime time.Time // of the last status change (ctime); zero if it is not known
}

// Patterns returns the glob patterns of files that Survey needs.
func Patterns() []string {
	return append(append(unitPatterns("kube-*"), unitPatterns("etcd*")...),
		"/etc/kubernetes/*.conf",
		"/etc/kubernetes/kubelet.env", "/etc/kubernetes/kubelet-config.yaml", // kubespray
		"/etc/kubernetes/manifests/*",
		"/etc/kubernetes/pki/*.crt", "/etc/kubernetes/pki/*.key", "/etc/kubernetes/pki/*.pub", "/etc/kubernetes/pki/*.pem",
		"/etc/kubernetes/pki/etcd/*.crt", "/etc/kubernetes/pki/etcd/*.key",
		"/etc/kubernetes/ssl/*.crt", "/etc/kubernetes/ssl/*.key", "/etc/kubernetes/ssl/*.pub", "/etc/kubernetes/ssl/*.pem",
		"/etc/kubernetes/ssl/etcd/*.crt", "/etc/kubernetes/ssl/etcd/*.key",
		"/lib/systemd/system/kubelet.service", "/lib/systemd/system/kubelet.service.d/*.conf",
		"/usr/lib/systemd/system/kubelet.service", "/usr/lib/systemd/system/kubelet.service.d/*.conf",
		"/etc/systemd/system/kubelet.service", "/etc/systemd/system/kubelet.service.d/*.conf",
		"/var/lib/kubelet/config.yaml", "/var/lib/kubelet/instance-config.yaml",
		"/var/lib/kubelet/kubeadm-flags.env", "/etc/default/kubelet", "/etc/sysconfig/kubelet",
		"/var/lib/kubelet/pki/*",
		"/etc/etcd.env", "/etc/etcd/etcd.*", // etcd as a unit
		storedHostname, kernelHostname,
		calicoCert, ciliumCert, unlinkedList,
		"/var/lib/certbook/key-order/*", // which keys rotations have chosen
	)
}

// Layout describes the files and components of Kubernetes on one host.
type Layout struct {
	CertificatesDir   string
	ManifestsDir      string
	Pods              Pods
	Node              Node
	Kubelet           Kubelet
	Etcd              EtcdTopology
	Servers           map[string]string // server URL of the current context, by the kubeconfig's path
	ExternalCAs       []string          // CAs whose certificate is on the host, but not the key, by name
	HA                bool              // whether admin.conf uses another address than this node's, or etcd has several members
	ServiceAccountKey bool              // whether sa.key exists
	EtcdOnly          bool              // whether the host is a member of an external etcd and not a master
	Worker            bool              // whether the host is a node without control plane and etcd

	files   []File
	index   map[string]int // index into files, by path
	configs *kubeconfig.Cache
	chains  *certificate.Cache

	switched    []string // kubeconfigs whose current context is not the administrator's; see focus
	contextless []string // those of them whose current context does not exist
}

// Node is the node's name in Kubernetes, which may differ from the hostname.
type Node struct {
	Name string // "" if unknown
	From string // the file or flag that it was read from
}

// EtcdTopology describes the etcd that the API server uses.
type EtcdTopology struct {
	External  bool     // whether it does not run as a static pod on this host
	Endpoints []string // URLs of --etcd-servers
	CAFile    string
	CertFile  string
	KeyFile   string
	Unit      Manifest // the etcd that runs as a systemd unit on this host; its Component is "" if there is none
}

// Survey derives a host's layout from its files. Missing and damaged files are no error:
// kubeadm's defaults are used instead.
func Survey(files []File) Layout {
	l := Layout{files: files, index: map[string]int{}, Servers: map[string]string{}, configs: &kubeconfig.Cache{}, chains: &certificate.Cache{}}
	for i, f := range files {
		if _, seen := l.index[f.Path]; !seen {
			l.index[f.Path] = i
		}
	}
	l.Kubelet = l.kubelet()
	l.ManifestsDir = l.manifestsDir()
	l.Pods = ParsePods(l.ManifestsDir, files)
	l.addUnits()
	l.CertificatesDir = l.certificatesDir()
	l.Etcd = l.etcd()
	l.focus()
	l.kubeconfigs()
	l.Node = l.node()
	for _, ca := range authorities {
		crt, key := l.pki(ca.base+".crt"), l.pki(ca.base+".key")
		if l.Exists(crt) && !l.Exists(key) {
			l.ExternalCAs = append(l.ExternalCAs, ca.name)
		}
	}
	l.ServiceAccountKey = l.Exists(l.pki("sa.key"))
	l.HA = l.ha()
	l.EtcdOnly = l.etcdOnly()
	l.Worker = l.worker()
	return l
}

// addUnits adds the components that run as systemd units instead of static pods.
func (l *Layout) addUnits() {
	for _, name := range []string{APIServer, ControllerManager, Scheduler} {
		if _, pod := l.Pods.Component(name); !pod {
			if m, ok := l.unit(name); ok {
				l.Pods.Manifests = append(l.Pods.Manifests, m)
			}
		}
	}
}

// Unused reports whether the host has certificates of a control plane, but none of its
// components.
func (l Layout) Unused() bool {
	return l.Exists(l.pki("apiserver.crt")) && !slices.ContainsFunc(Components(), func(name string) bool {
		_, ok := l.Pods.Component(name)
		return ok
	})
}

// File returns a file of the survey.
func (l Layout) File(path string) (File, bool) {
	i, ok := l.index[path]
	if !ok {
		return File{}, false
	}
	return l.files[i], true
}

// Newest returns the most recently modified file.
func (l Layout) Newest() File {
	var newest File
	for _, f := range l.files {
		if f.ModTime.After(newest.ModTime) && f.Path != kernelHostname { // That one has the time at which it is read.
			newest = f
		}
	}
	return newest
}

// Exists reports whether the survey found a file at path, readable or not.
func (l Layout) Exists(path string) bool {
	_, ok := l.index[path]
	return ok
}

// data returns the content of a file, or nil if there is none.
func (l Layout) data(path string) []byte {
	f, _ := l.File(path)
	return f.Data
}

// Chain returns the certificates of a file of the survey, the leaf first. They are shared and
// must not be changed.
func (l Layout) Chain(path string) ([]*x509.Certificate, error) {
	switch f, exists := l.File(path); {
	case !exists:
		return nil, errors.New(noSuchFile)
	case f.Err != "":
		return nil, errors.New(f.Err)
	}
	return l.chains.ParseChain(l.data(path))
}

// pki returns the path of a file in the certificates directory.
func (l Layout) pki(name string) string { return path.Join(l.CertificatesDir, name) }

// Version returns the cluster's version, from the tag of the API server's image.
func (l Layout) Version() (Version, error) {
	m, _ := l.Pods.Component(APIServer)
	return m.Version()
}

// MorePatterns returns patterns that a complete survey needs in addition to Patterns and
// read, the patterns read since: for a certificates directory, static pods, kubeconfigs or
// certificates in other places. It is empty if everything was read.
func (l Layout) MorePatterns(read ...string) []string {
	want := []string{l.Kubelet.Config, l.Kubelet.DropInPattern(), l.Kubelet.Kubeconfig, l.Kubelet.ClientPEM, path.Join(l.Kubelet.PKI, "*")}
	if l.ManifestsDir != "" {
		want = append(want, path.Join(l.ManifestsDir, "*"))
	}
	for _, file := range append(kubeconfigFiles(), l.Kubelet.Kubeconfig) {
		if k, err := l.configs.Parse(l.data(file)); err == nil {
			for _, n := range k.FileRefs(file) {
				want = append(want, n.Path)
			}
		}
	}
	for _, p := range []string{"*.crt", "*.key", "*.pub", "*.pem", "etcd/*.crt", "etcd/*.key"} {
		want = append(want, path.Join(l.CertificatesDir, p))
	}
	want = append(want, l.unlinked()...)
	want = append(want, l.Kubelet.ServingCert, l.Etcd.Unit.variables[etcdctlCert])
	if dir := l.EtcdDir(); dir != "" {
		want = append(want, dir.KeyOf(dir.CA()))
		for _, m := range l.unitsNamedLikeEtcd() {
			want = append(want, m.environment...)
		}
	}
	for _, m := range append(slices.Clip(l.Pods.Manifests), l.Etcd.Unit) {
		want = append(want, m.environment...)
		files, _ := l.configurations(m)
		want = append(want, files...)
		for _, r := range l.Reads(m) {
			want = append(want, r.Path, l.clientFile(r.Path))
		}
	}
	for _, f := range l.files {
		if isKubeconfig(f.Path) {
			want = append(want, l.clientFile(f.Path))
		}
	}
	have := slices.Concat(Patterns(), read)
	var more []string
	for _, w := range want {
		if path.IsAbs(w) && !strings.ContainsAny(w, "\n\x00") && !covered(w, have) && !slices.Contains(more, w) {
			more = append(more, w)
		}
	}
	return more
}

// covered reports whether one of the patterns equals or matches w.
func covered(w string, patterns []string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool {
		if p == w {
			return true
		}
		start, _, isPattern := strings.Cut(p, "*")
		if !isPattern || !strings.HasPrefix(w, start) { // most of them; Match is slower
			return false
		}
		ok, err := path.Match(p, w)
		return err == nil && ok
	})
}

func (l Layout) manifestsDir() string {
	if dir := l.Kubelet.Args.Value("pod-manifest-path"); path.IsAbs(dir) {
		return path.Clean(dir)
	}
	if dir := l.Kubelet.ManifestsDir; path.IsAbs(dir) {
		return path.Clean(dir)
	}
	return DefaultManifestsDir
}

// certificatesDir returns the directory in the flags that kubeadm writes.
func (l Layout) certificatesDir() string {
	flags := []struct{ component, flag, base string }{
		{APIServer, "client-ca-file", "ca.crt"},
		{APIServer, "kubelet-client-certificate", "apiserver-kubelet-client.crt"},
		{APIServer, "tls-cert-file", "apiserver.crt"},
		{ControllerManager, "root-ca-file", "ca.crt"},
		{ControllerManager, "client-ca-file", "ca.crt"},
	}
	for _, f := range flags {
		m, _ := l.Pods.Component(f.component)
		if file := m.Args.Value(f.flag); path.IsAbs(file) && path.Base(file) == f.base {
			return path.Dir(path.Clean(file))
		}
	}
	if spray := "/etc/kubernetes/ssl"; !l.Exists(DefaultCertificatesDir+"/ca.crt") && l.Exists(spray+"/ca.crt") {
		return spray
	}
	return DefaultCertificatesDir
}

// RealCertificatesDir returns the certificates directory with symbolic links resolved.
func (l Layout) RealCertificatesDir() string {
	dir := l.CertificatesDir
	for _, f := range l.files {
		if path.Dir(f.Path) != l.CertificatesDir {
			continue
		}
		if f.Target == "" || path.Base(f.Target) != path.Base(f.Path) {
			return l.CertificatesDir // only some of its files are links
		}
		dir = path.Dir(f.Target)
	}
	return dir
}

func (l Layout) etcd() EtcdTopology {
	own, pod := l.Pods.Component(Etcd)
	unit := Manifest{}
	if !pod && !l.Exists(l.pki("etcd/server.crt")) {
		if m, ok := l.etcdUnit(Etcd); ok {
			own, unit = m, m
		}
	}
	api, ok := l.Pods.Component(APIServer)
	if !ok {
		return EtcdTopology{Unit: unit}
	}
	t := EtcdTopology{
		Endpoints: api.Args.List("etcd-servers"),
		CAFile:    api.Args.Value("etcd-cafile"),
		CertFile:  api.Args.Value("etcd-certfile"),
		KeyFile:   api.Args.Value("etcd-keyfile"),
	}
	local := []string{api.Args.Value("advertise-address")}
	for _, flag := range []string{"listen-client-urls", "advertise-client-urls"} {
		for _, u := range own.Args.List(flag) {
			local = append(local, hostname(u))
		}
	}
	here := slices.ContainsFunc(t.Endpoints, func(u string) bool {
		h := hostname(u)
		return h != "" && (loopback(h) || slices.Contains(local, h))
	})
	t.External = len(t.Endpoints) > 0 && (!here || !pod && !l.Exists(l.pki("etcd/server.crt")))
	if here {
		t.Unit = unit
	}
	return t
}

func hostname(raw string) string {
	u, err := url.Parse(raw)
	if err != nil {
		return ""
	}
	return u.Hostname()
}

func loopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// etcdOnly reports whether the host has only etcd. A control plane with a missing file does
// not count as one.
func (l Layout) etcdOnly() bool {
	_, api := l.Pods.Component(APIServer)
	if api || l.Exists(l.pki("apiserver.crt")) || l.Exists(ConfigDir+"/admin.conf") {
		return false
	}
	hasOnlyUnit := l.EtcdDir() != "" && !l.Exists(l.Kubelet.Kubeconfig) // With a kubelet, it counts as a worker.
	return hasOnlyUnit || l.Exists(l.pki("etcd/server.crt"))
}

// worker reports whether the host is a worker. A control plane with missing files does not
// count as one. A worker may have a copy of etcd's client certificate and key, as set up by
// kubespray for Cilium.
func (l Layout) worker() bool {
	parts := slices.ContainsFunc(l.files, func(f File) bool {
		return strings.HasPrefix(f.Path, l.CertificatesDir+"/") && strings.HasSuffix(f.Path, ".key") && path.Base(f.Path) != "apiserver-etcd-client.key"
	})
	for _, c := range Components() {
		_, runs := l.Pods.Component(c)
		parts = parts || runs
	}
	return l.Exists(l.Kubelet.Kubeconfig) && !parts && !l.Exists(ConfigDir+"/controller-manager.conf")
}

// isKubeconfig reports whether file is a path for kubeadm's kubeconfigs.
func isKubeconfig(file string) bool {
	return path.Dir(file) == ConfigDir && strings.HasSuffix(file, ".conf")
}

// kubeconfigs sets Servers.
func (l Layout) kubeconfigs() {
	for _, f := range l.files {
		if f.Path != l.Kubelet.Kubeconfig && !isKubeconfig(f.Path) {
			continue
		}
		if k, err := l.configs.Parse(f.Data); err == nil {
			if cluster, _, err := k.Current(); err == nil {
				l.Servers[f.Path] = cluster.Server
			}
		}
	}
}

// ha reports whether etcd has several members, or admin.conf refers to another server.
func (l Layout) ha() bool {
	etcd, _ := l.Pods.Component(Etcd)
	return len(etcd.EtcdMembers()) > 1 || l.ControlPlaneEndpoint() != ""
}

// OtherServers returns the addresses of other API servers, according to the host's files:
// the server in admin.conf, and the hosts of etcd's other members.
func (l Layout) OtherServers() []string {
	var list []string
	if e := l.ControlPlaneEndpoint(); e != "" {
		list = append(list, e)
	}
	api, _ := l.Pods.Component(APIServer)
	etcd, _ := l.Pods.Component(Etcd)
	for _, m := range etcd.EtcdMembers() {
		if host := hostname(m.PeerURL); host != "" && host != api.Args.Value("advertise-address") && api.SecurePort() != "" {
			list = append(list, net.JoinHostPort(host, api.SecurePort()))
		}
	}
	return list
}

// ControlPlaneEndpoint returns host:port of the server in admin.conf, or "" if that is this
// node's own API server.
func (l Layout) ControlPlaneEndpoint() string {
	u, err := url.Parse(l.Servers[ConfigDir+"/admin.conf"])
	if err != nil || u.Host == "" || loopback(u.Hostname()) {
		return ""
	}
	api, _ := l.Pods.Component(APIServer)
	if u.Hostname() == api.Args.Value("advertise-address") {
		return ""
	}
	return u.Host
}
