package kube

import (
	"cmp"
	"crypto/x509"
	"net"
	"net/netip"
	"net/url"
	"path"
	"slices"
	"strings"
)

// reached is a name or address that clients use to connect to the server with a certificate.
type reached struct{ name, host string }

// reached returns the names and addresses that clients use for the API server and the etcd
// member, according to the host's files. A certificate that was copied from another master
// lacks them.
func (l Layout) reached() (list []reached) {
	add := func(name string, hosts ...string) {
		for _, host := range hosts {
			if host != "" {
				list = append(list, reached{name, strings.ToLower(host)})
			}
		}
	}
	api, _ := l.Pods.Component(APIServer)
	if path.Clean(api.Args.Value("tls-cert-file")) == l.pki("apiserver.crt") {
		add("apiserver", api.Args.Value("advertise-address"))
		for _, file := range append(kubeconfigFiles(), l.Kubelet.Kubeconfig) {
			add("apiserver", l.verifiedName(file))
		}
		if address := l.serviceAddress(); address != "" {
			add("apiserver", address, "kubernetes.default.svc")
		}
	}
	etcd, _ := l.Pods.Component(Etcd)
	add("etcd-server", httpsHosts(etcd.Args.List("advertise-client-urls"))...)
	add("etcd-peer", httpsHosts(etcd.Args.List("initial-advertise-peer-urls"))...)
	listens := httpsHosts(etcd.Args.List("listen-client-urls"))
	for _, host := range httpsHosts(l.Etcd.Endpoints) {
		if len(listens) > 0 && (loopback(host) || slices.Contains(listens, host)) { // The others are other members.
			add("etcd-server", host)
		}
	}
	return list
}

func httpsHosts(urls []string) (hosts []string) {
	for _, raw := range urls {
		if u, err := url.Parse(raw); err == nil && u.Scheme == "https" {
			hosts = append(hosts, u.Hostname())
		}
	}
	return hosts
}

// verifiedName returns the name that the client with a kubeconfig requires in the API server's certificate, or "".
func (l Layout) verifiedName(file string) string {
	config, _ := l.configs.Parse(l.data(file)) // A damaged one has no current context.
	cluster, _, err := config.Current()
	if err != nil || cluster.Insecure {
		return ""
	}
	return cmp.Or(cluster.ServerName, cmp.Or(httpsHosts([]string{cluster.Server})...))
}

// serviceAddress returns the address of the Service kubernetes, at which pods reach the API server, or "". It is the
// first address of the first service network.
func (l Layout) serviceAddress() string {
	api, _ := l.Pods.Component(APIServer)
	network, err := netip.ParsePrefix(cmp.Or(api.Args.List("service-cluster-ip-range")...))
	if err != nil {
		return ""
	}
	return network.Masked().Addr().Next().String()
}

// Lacks returns the names and addresses by which clients connect to the server with a certificate,
// and for which it is not valid.
func (l Layout) Lacks(f Found) (names []string) {
	if f.Leaf() == nil || !slices.Contains([]string{"apiserver", "etcd-server", "etcd-peer"}, f.Name) {
		return nil
	}
	for _, s := range l.reached() {
		valid := func(chain []*x509.Certificate) bool { return chain[0].VerifyHostname(s.host) == nil }
		isUnspecified := net.ParseIP(s.host).IsUnspecified()
		if s.name != f.Name || isUnspecified || valid(f.Chain) {
			continue
		}
		hasOtherCertificate := f.Name == "apiserver" && slices.ContainsFunc(l.alsoServed(), valid)
		if !hasOtherCertificate && !slices.Contains(names, s.host) {
			names = append(names, s.host)
		}
	}
	return names
}

// alsoServed returns the chains that the API server serves beside kubeadm's, or in its place.
func (l Layout) alsoServed() (chains [][]*x509.Certificate) {
	api, _ := l.Pods.Component(APIServer)
	for _, p := range append(api.pairs(), servingPair{cert: api.Args.Value("tls-cert-file")}) {
		if chain, err := l.Chain(api.onHost(p.cert)); err == nil && api.onHost(p.cert) != l.pki("apiserver.crt") {
			chains = append(chains, chain)
		}
	}
	return chains
}
