package kube

import (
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
	v, _ := m.Version() // no fact holds for an unknown version
	var out []Read
	for _, f := range fileFlags(m.Component) {
		live := f.reread == always || f.reread != never && v.Has(f.reread)
		values := []string{m.Args.Value(f.name)}
		if f.name == "service-account-key-file" { // The API server reads the file of each repetition.
			values = m.Args.All(f.name)
		}
		if f.name == "tls-sni-cert-key" {
			values = nil
			for _, p := range m.pairs() {
				values = append(values, p.cert, p.key)
			}
		}
		for _, v := range values {
			if strings.HasPrefix(v, "/") {
				out = append(out, Read{Flag: f.name, Path: m.onHost(v), Live: live && !m.pinned(v)})
			}
		}
	}
	for _, p := range m.HostPaths {
		known := slices.ContainsFunc(out, func(r Read) bool { return r.Path == p })
		if strings.HasSuffix(p, ".conf") && path.Dir(p) == ConfigDir && !known {
			out = append(out, Read{Path: p})
		}
	}
	return out
}

// servingPair is a parsed value of --tls-sni-cert-key: cert,key[:names].
type servingPair struct {
	cert, key string
	names     []string
}

func (m Manifest) pairs() []servingPair {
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
		return append(m.urls("listen-client-urls", "cert-file"), m.urls("listen-peer-urls", "peer-cert-file")...)
	}
	cert := m.Args.Value("tls-cert-file")
	pairs := m.pairs()
	if i := slices.IndexFunc(pairs, func(p servingPair) bool { return slices.Contains(p.names, m.host()) }); i >= 0 {
		cert = pairs[i].cert
	}
	if port := m.securePort(); cert != "" && port != "" && port != "0" {
		return []Endpoint{{Address: net.JoinHostPort(m.host(), port), Path: m.onHost(cert)}}
	}
	return nil
}

// ProvenByHandshake reports whether a handshake with the process proves that it uses the current version
// of a file: a served certificate, or its key.
func (m Manifest) ProvenByHandshake(r Read) bool {
	file := r.Path
	if cert, ok := map[string]string{"tls-private-key-file": "tls-cert-file", "key-file": "cert-file", "peer-key-file": "peer-cert-file"}[r.Flag]; ok {
		file = m.onHost(m.Args.Value(cert))
	}
	return slices.ContainsFunc(m.Serves(), func(e Endpoint) bool { return e.Path == file })
}

func (m Manifest) securePort() string {
	if port, ok := m.Args.Get("secure-port"); ok {
		return port
	}
	return map[string]string{APIServer: "6443", ControllerManager: "10257", Scheduler: "10259"}[m.Component]
}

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

func (m Manifest) urls(flag, cert string) []Endpoint {
	var out []Endpoint
	for _, raw := range m.Args.List(flag) {
		u, err := url.Parse(raw)
		if err != nil || u.Scheme != "https" || u.Port() == "" || m.Args.Value(cert) == "" {
			continue
		}
		out = append(out, Endpoint{Address: net.JoinHostPort(reachable(u.Hostname()), u.Port()), Path: m.onHost(m.Args.Value(cert))})
	}
	return out
}

// reachable replaces an unspecified address with loopback.
func reachable(host string) string {
	ip := net.ParseIP(host)
	switch {
	case host == "" || ip != nil && ip.IsUnspecified() && ip.To4() != nil:
		return "127.0.0.1"
	case ip != nil && ip.IsUnspecified():
		return "::1"
	}
	return host
}

// HealthURL returns the URL to check whether the component is ready, or "" if unknown. It is
// /readyz for the API server, /health on etcd's metrics address (which needs a quorum), and
// the URL of the probes for others. Systemd units have no probes; for them it is /healthz.
func (m Manifest) HealthURL() string {
	switch m.Component {
	case APIServer:
		return (&url.URL{Scheme: "https", Host: net.JoinHostPort(m.host(), m.securePort()), Path: "/readyz"}).String()
	case Etcd:
		if u := m.metricsURL(); u != "" {
			return u
		}
	}
	for _, kind := range []string{"readinessProbe", "livenessProbe", "startupProbe"} {
		p, ok := m.probes[kind]
		if !ok || p.port == "" {
			continue
		}
		host := p.host
		if host == "" {
			host = m.host()
		}
		where, query, _ := strings.Cut(p.path, "?")
		u := url.URL{Scheme: p.scheme, Host: net.JoinHostPort(reachable(host), p.port), Path: "/" + strings.TrimLeft(where, "/"), RawQuery: query}
		return u.String()
	}
	if m.Unit != "" && m.securePort() != "" {
		return (&url.URL{Scheme: "https", Host: net.JoinHostPort(m.host(), m.securePort()), Path: "/healthz"}).String()
	}
	return ""
}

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

func (m Manifest) metricsURL() string {
	for _, raw := range m.Args.List("listen-metrics-urls") {
		if u, err := url.Parse(raw); err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Port() != "" {
			return (&url.URL{Scheme: u.Scheme, Host: net.JoinHostPort(reachable(u.Hostname()), u.Port()), Path: "/health"}).String()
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
