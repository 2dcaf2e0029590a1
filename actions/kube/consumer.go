package kube

import (
	"cmp"
	"net"
	"net/url"
	"path"
	"slices"
	"strings"
)

// Read is a file with certificates, keys or a kubeconfig that a process reads.
type Read struct {
	Flag string // without dashes, for example tls-cert-file
	Path string
	Live bool // whether the process reloads the file when it changes
}

// fileFlag is a flag for such a file, and since when the process reloads it.
type fileFlag struct {
	name   string
	reread Fact
}

// Values that do not depend on the version: etcd and its clients read certificate and key at
// every handshake, at least since etcd 3.3.10 (pkg/transport/listener.go:205).
const (
	never  Fact = -1
	always Fact = -2
)

// fileFlags returns the flags of a component that name certificates, keys or kubeconfigs.
func fileFlags(component string) []fileFlag {
	switch component {
	case APIServer:
		return []fileFlag{
			{"tls-cert-file", ServingCertReread}, {"tls-private-key-file", ServingCertReread}, {"tls-sni-cert-key", ServingCertReread},
			{"client-ca-file", ServingCertReread}, {"requestheader-client-ca-file", ServingCertReread},
			{"kubelet-client-certificate", KubeletClientReread}, {"kubelet-client-key", KubeletClientReread}, {"kubelet-certificate-authority", never},
			{"proxy-client-cert-file", FrontProxyClientReread}, {"proxy-client-key-file", FrontProxyClientReread},
			{"etcd-certfile", always}, {"etcd-keyfile", always}, {"etcd-cafile", never},
			{"service-account-key-file", never}, {"service-account-signing-key-file", never},
			{"authentication-token-webhook-config-file", never}, {"authorization-webhook-config-file", never}, {"audit-webhook-config-file", never},
		}
	case Etcd:
		return []fileFlag{
			{"cert-file", always}, {"key-file", always}, {"trusted-ca-file", never},
			{"peer-cert-file", always}, {"peer-key-file", always}, {"peer-trusted-ca-file", never},
			{"client-cert-file", always}, {"client-key-file", always},
			{"peer-client-cert-file", always}, {"peer-client-key-file", always},
		}
	default:
		return []fileFlag{
			{"kubeconfig", never}, {"authentication-kubeconfig", never}, {"authorization-kubeconfig", never},
			{"tls-cert-file", ServingCertReread}, {"tls-private-key-file", ServingCertReread}, {"tls-sni-cert-key", ServingCertReread},
			{"client-ca-file", ServingCertReread}, {"requestheader-client-ca-file", ServingCertReread}, {"root-ca-file", never},
			{"cluster-signing-cert-file", never}, {"cluster-signing-key-file", never},
			{"service-account-private-key-file", never},
			{"server-cert", never}, {"server-key", never}, {"cluster-cert", never}, {"cluster-key", never}, // konnectivity-server
		}
	}
}

// Reads returns the files with certificates, keys and kubeconfigs that the component reads,
// in the order of the known flags, and then kubeconfigs that it mounts without a flag, such
// as kube-vip. Live is false if the version is unknown: then the component must be restarted.
func (m Manifest) Reads() []Read {
	version, _ := m.Version() // No fact holds for an unknown version.
	var reads []Read
	for _, flag := range fileFlags(m.Component) {
		for _, file := range m.filesOfFlag(flag.name) {
			if path.IsAbs(file) {
				reads = append(reads, Read{Flag: flag.name, Path: m.onHost(file), Live: flag.isReloadedBy(version) && !m.mountsAlone(file)})
			}
		}
	}
	for _, mounted := range m.HostPaths {
		isListed := slices.ContainsFunc(reads, func(r Read) bool { return r.Path == mounted })
		if isKubeconfig(mounted) && !isListed {
			reads = append(reads, Read{Path: mounted})
		}
	}
	return reads
}

// isReloadedBy reports whether this version of a component notices that the flag's file has changed.
func (f fileFlag) isReloadedBy(version Version) bool {
	switch f.reread {
	case always:
		return true
	case never:
		return false
	}
	return version.Has(f.reread)
}

// filesOfFlag returns the paths in a flag, as the container sees them.
func (m Manifest) filesOfFlag(name string) (files []string) {
	switch name {
	case "service-account-key-file": // The API server reads the file of each repetition.
		return m.Args.All(name)
	case "tls-sni-cert-key":
		for _, pair := range m.sniPairs() {
			files = append(files, pair.cert, pair.key)
		}
		return files
	}
	return []string{m.Args.Value(name)}
}

// servingPair is a parsed value of --tls-sni-cert-key: cert,key[:names].
type servingPair struct {
	cert, key string
	names     []string
}

// sniPairs returns the certificates that the component serves for certain names.
func (m Manifest) sniPairs() []servingPair {
	var out []servingPair
	for _, v := range m.Args.All("tls-sni-cert-key") {
		files, names, _ := strings.Cut(v, ":")
		cert, key, _ := strings.Cut(files, ",")
		out = append(out, servingPair{strings.TrimSpace(cert), strings.TrimSpace(key), strings.Split(names, ",")})
	}
	return out
}

// Endpoint is an address on which a process serves a certificate from a file.
type Endpoint struct {
	Address string // host:port, reachable from the host itself
	Path    string // path of the certificate
}

// Serves returns the addresses where the component serves a certificate from a file, so that
// a handshake can show whether it is the one on disk. The controller manager and the
// scheduler generate theirs in memory unless a flag sets one.
func (m Manifest) Serves() []Endpoint {
	if m.Component == Etcd {
		return append(m.etcdEndpoints("listen-client-urls", "cert-file"), m.etcdEndpoints("listen-peer-urls", "peer-cert-file")...)
	}
	cert := m.Args.Value("tls-cert-file")
	pairs := m.sniPairs()
	if i := slices.IndexFunc(pairs, func(p servingPair) bool { return slices.Contains(p.names, m.host()) }); i >= 0 {
		cert = pairs[i].cert
	}
	if cert == "" || !m.servesHTTPS() {
		return nil
	}
	return []Endpoint{{Address: m.secureAddress(), Path: m.onHost(cert)}}
}

// ProvenByHandshake reports whether a handshake with the process proves that it uses the current version
// of a file: a served certificate, or its key.
func (m Manifest) ProvenByHandshake(r Read) bool {
	file := r.Path
	certFlagOfKey := map[string]string{"tls-private-key-file": "tls-cert-file", "key-file": "cert-file", "peer-key-file": "peer-cert-file"}
	if certFlag, isKey := certFlagOfKey[r.Flag]; isKey {
		file = m.onHost(m.Args.Value(certFlag))
	}
	return slices.ContainsFunc(m.Serves(), func(e Endpoint) bool { return e.Path == file })
}

// SecurePort returns the port for HTTPS.
func (m Manifest) SecurePort() string {
	if port, ok := m.Args.Get("secure-port"); ok {
		return port
	}
	return map[string]string{APIServer: "6443", ControllerManager: "10257", Scheduler: "10259"}[m.Component]
}

// servesHTTPS reports whether the component has a known port for HTTPS, and has not turned it off.
func (m Manifest) servesHTTPS() bool { return m.SecurePort() != "" && m.SecurePort() != "0" }

// secureAddress returns host:port for HTTPS from the same host.
func (m Manifest) secureAddress() string { return net.JoinHostPort(m.host(), m.SecurePort()) }

// host returns the address for connections from the same host: the bind address, or else the
// advertise address, or else loopback.
func (m Manifest) host() string {
	for _, h := range []string{m.Args.Value("bind-address"), m.Args.Value("advertise-address")} {
		if ip := net.ParseIP(h); ip != nil && !ip.IsUnspecified() {
			return h
		}
	}
	return "127.0.0.1"
}

// etcdEndpoints returns the addresses in one flag of etcd at which it serves the certificate in another flag.
func (m Manifest) etcdEndpoints(urlsFlag, certFlag string) []Endpoint {
	cert := m.Args.Value(certFlag)
	if cert == "" {
		return nil
	}
	var endpoints []Endpoint
	for _, raw := range m.Args.List(urlsFlag) {
		if u := parseListenURL(raw); u != nil && u.Scheme == "https" {
			endpoints = append(endpoints, Endpoint{Address: reachableAddress(u), Path: m.onHost(cert)})
		}
	}
	return endpoints
}

// parseListenURL parses a URL at which etcd listens. The result is nil unless the URL is for HTTP or HTTPS, and has a port.
func parseListenURL(raw string) *url.URL {
	u, err := url.Parse(raw)
	if err != nil {
		return nil
	}
	if isHTTP := u.Scheme == "http" || u.Scheme == "https"; !isHTTP || u.Port() == "" {
		return nil
	}
	return u
}

// reachableAddress returns host:port for connecting to a server on the same host that listens at a URL.
func reachableAddress(u *url.URL) string { return net.JoinHostPort(reachable(u.Hostname()), u.Port()) }

// reachable replaces an unspecified address with loopback.
func reachable(host string) string {
	ip := net.ParseIP(host)
	switch {
	case host == "", ip.Equal(net.IPv4zero):
		return "127.0.0.1"
	case ip.Equal(net.IPv6unspecified):
		return "::1"
	}
	return host
}

// HealthURL returns the URL to check whether the component is ready, or "" if that is unknown. The API server has
// /readyz, and etcd has /health on its metrics address, which needs a quorum. Other components have the URL of a probe,
// or /healthz if they are systemd units, which have no probes.
func (m Manifest) HealthURL() string {
	secureURL := func(urlPath string) string {
		return (&url.URL{Scheme: "https", Host: m.secureAddress(), Path: urlPath}).String()
	}
	switch m.Component {
	case APIServer:
		return secureURL("/readyz")
	case Etcd:
		if u := m.urlOnMetricsPort("/health"); u != "" {
			return u
		}
	}
	if u := m.probeURL(); u != "" {
		return u
	}
	if m.Unit != "" && m.SecurePort() != "" {
		return secureURL("/healthz")
	}
	return ""
}

// probeURL returns the URL of the pod's most telling HTTP probe, or "".
func (m Manifest) probeURL() string {
	for _, kind := range []string{"readinessProbe", "livenessProbe", "startupProbe"} {
		probe := m.probes[kind]
		if probe.port == "" {
			continue
		}
		address := net.JoinHostPort(reachable(cmp.Or(probe.host, m.host())), probe.port)
		urlPath, query, _ := strings.Cut(probe.path, "?")
		u := url.URL{Scheme: probe.scheme, Host: address, Path: "/" + strings.TrimLeft(urlPath, "/"), RawQuery: query}
		return u.String()
	}
	return ""
}

// Server returns the URL of the API server, or "".
func (m Manifest) Server() string { return strings.TrimSuffix(m.HealthURL(), "/readyz") }

// HealthURLs returns all URLs that a healthy component must answer: HealthURL and, for the
// API server, /livez. Since 1.36, only /livez fails if its in-memory certificate has expired.
func (m Manifest) HealthURLs() []string {
	url := m.HealthURL()
	switch {
	case url == "":
		return nil
	case m.Component == APIServer:
		return []string{url, m.Server() + "/livez"}
	}
	return []string{url}
}

// urlOnMetricsPort returns the URL of a path at an address at which etcd serves metrics, or "". It prefers http,
// because https needs a client certificate.
func (m Manifest) urlOnMetricsPort(urlPath string) string {
	for _, scheme := range []string{"http", "https"} {
		if server := m.listenURL("listen-metrics-urls", scheme); server != "" {
			return server + urlPath
		}
	}
	return ""
}

// HTTPURL returns the URL at which a member of etcd answers HTTP requests from the same host, or "". That is its client
// URL, unless --listen-client-http-urls leaves only gRPC there.
func (m Manifest) HTTPURL() string {
	const flag = "listen-client-http-urls"
	return cmp.Or(m.listenURL(flag, "https"), m.listenURL(flag, "http"), m.ClientURL())
}

// listenURL returns the first URL in a flag that has this scheme, for connections from the same host, or "".
func (m Manifest) listenURL(flag, scheme string) string {
	for _, raw := range m.Args.List(flag) {
		if u := parseListenURL(raw); u != nil && u.Scheme == scheme {
			return (&url.URL{Scheme: scheme, Host: reachableAddress(u)}).String()
		}
	}
	return ""
}

// Member is an etcd member in --initial-cluster. That flag has the members at the time when
// this one joined; for the first member, only itself.
type Member struct {
	Name    string
	PeerURL string
}

// EtcdMembers returns the members in --initial-cluster, in its order.
func (m Manifest) EtcdMembers() []Member {
	var out []Member
	for _, pair := range m.Args.List("initial-cluster") {
		if name, peer, ok := strings.Cut(pair, "="); ok {
			out = append(out, Member{Name: name, PeerURL: peer})
		}
	}
	return out
}
