package kube

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/actions/kube/kubeconfig"
	"certbook/actions/kube/kubetest"
)

// Paths on a master that kubeadm has made.
const (
	pkiDir            = "/etc/kubernetes/pki/"
	adminConf         = "/etc/kubernetes/admin.conf"
	schedulerConf     = "/etc/kubernetes/scheduler.conf"
	kubeletConf       = "/etc/kubernetes/kubelet.conf"
	apiManifest       = "/etc/kubernetes/manifests/kube-apiserver.yaml"
	etcdManifest      = "/etc/kubernetes/manifests/etcd.yaml"
	schedulerManifest = "/etc/kubernetes/manifests/kube-scheduler.yaml"
	kubeletConfig     = "/var/lib/kubelet/config.yaml"
	kubeletClientPEM  = "/var/lib/kubelet/pki/kubelet-client-current.pem"
	kubeletServing    = "/var/lib/kubelet/pki/kubelet.crt"
)

// ownServer is the URL of the API server on that master.
const ownServer = "https://172.30.0.11:6443"

// host has the files of kubeadm 1.34 on the first of several masters.
type host struct {
	ca, etcdCA, proxyCA kubetest.Signer
	files               []File
}

func newHost(t testing.TB) *host {
	h := &host{ca: kubetest.NewCA(t, "kubernetes"), etcdCA: kubetest.NewCA(t, "etcd-ca"), proxyCA: kubetest.NewCA(t, "front-proxy-ca")}
	const pki = "/etc/kubernetes/pki/"
	for name, ca := range map[string]kubetest.Signer{"ca": h.ca, "etcd/ca": h.etcdCA, "front-proxy-ca": h.proxyCA} {
		h.pair(pki+name, ca)
	}
	h.pair(pki+"apiserver", kubetest.Issue(t, h.ca, kubetest.Leaf(t, "kube-apiserver")))
	h.pair(pki+"apiserver-kubelet-client", kubetest.Issue(t, h.ca, kubetest.Leaf(t, "kube-apiserver-kubelet-client", "kubeadm:cluster-admins")))
	h.pair(pki+"apiserver-etcd-client", kubetest.Issue(t, h.etcdCA, kubetest.Leaf(t, "kube-apiserver-etcd-client")))
	h.pair(pki+"front-proxy-client", kubetest.Issue(t, h.proxyCA, kubetest.Leaf(t, "front-proxy-client")))
	for _, n := range []string{"server", "peer"} {
		h.pair(pki+"etcd/"+n, kubetest.Issue(t, h.etcdCA, kubetest.Leaf(t, "m1")))
	}
	h.pair(pki+"etcd/healthcheck-client", kubetest.Issue(t, h.etcdCA, kubetest.Leaf(t, "kube-etcd-healthcheck-client")))
	h.put(pki+"sa.key", nil)
	h.put(pki+"sa.pub", []byte("x"))
	const lb, own = "https://172.30.0.10:6443", "https://172.30.0.11:6443"
	for name, c := range map[string]struct{ cn, org, server string }{
		"admin.conf":              {"kubernetes-admin", "kubeadm:cluster-admins", lb},
		"super-admin.conf":        {"kubernetes-super-admin", "system:masters", lb},
		"controller-manager.conf": {"system:kube-controller-manager", "", own},
		"scheduler.conf":          {"system:kube-scheduler", "", own},
	} {
		h.put("/etc/kubernetes/"+name, kubetest.Kubeconfig(c.server, h.ca, kubetest.Issue(t, h.ca, kubetest.Leaf(t, c.cn, c.org)), kubeconfig.Redacted))
	}
	kubelet := kubetest.Issue(t, h.ca, kubetest.Leaf(t, "system:node:m1", "system:nodes"))
	h.put("/var/lib/kubelet/pki/kubelet-client-current.pem", kubelet.PEM())
	h.put("/var/lib/kubelet/pki/kubelet.key", nil)
	h.put("/var/lib/kubelet/pki/kubelet.crt", kubetest.NewCA(t, "m1@1700000000").PEM())
	h.put("/etc/kubernetes/kubelet.conf", []byte(strings.NewReplacer(
		"client-certificate-data: "+kubetest.B64(kubelet.PEM()), "client-certificate: /var/lib/kubelet/pki/kubelet-client-current.pem",
		"client-key-data: "+kubeconfig.Redacted, "client-key: /var/lib/kubelet/pki/kubelet-client-current.pem",
	).Replace(string(kubetest.Kubeconfig(own, h.ca, kubelet, kubeconfig.Redacted)))))
	for _, c := range Components() {
		h.put("/etc/kubernetes/manifests/"+c+".yaml", kubetest.Testdata(t, "manifests/"+c+".yaml"))
	}
	h.put("/var/lib/kubelet/config.yaml", []byte("kind: KubeletConfiguration\nstaticPodPath: /etc/kubernetes/manifests\ncontainerRuntimeEndpoint: unix:///run/containerd/containerd.sock\n"))
	return h
}

func (h *host) pair(base string, s kubetest.Signer) {
	h.put(base+".crt", s.PEM())
	h.put(base+".key", nil)
}

// put adds or replaces a file.
func (h *host) put(path string, data []byte) {
	h.drop(path)
	h.files = append(h.files, File{Path: path, Mode: 0o600, Data: data, Size: int64(len(data)), ModTime: kubetest.Noon})
}

// drop removes files.
func (h *host) drop(paths ...string) {
	for _, p := range paths {
		for i := range h.files {
			if h.files[i].Path == p {
				h.files = append(h.files[:i:i], h.files[i+1:]...)
				break
			}
		}
	}
}

func (h *host) data(path string) []byte {
	for _, f := range h.files {
		if f.Path == path {
			return f.Data
		}
	}
	return nil
}

// newSoundHost is newHost with certificates that are valid for the addresses of their servers, so that Examine finds no fault.
func newSoundHost(t *testing.T) *host {
	h := newHost(t)
	server := func(ca kubetest.Signer, cn string, names []string, addresses ...string) kubetest.Signer {
		c := kubetest.Leaf(t, cn)
		c.DNSNames = append(names, "kubernetes.default.svc")
		c.ExtKeyUsage = append(c.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
		for _, a := range addresses {
			c.IPAddresses = append(c.IPAddresses, net.ParseIP(a))
		}
		return kubetest.Issue(t, ca, c)
	}
	h.pair("/etc/kubernetes/pki/apiserver", server(h.ca, "kube-apiserver", []string{"m1", "*.wild.example.org"}, "172.30.0.11", "172.30.0.10", "10.96.0.1"))
	h.pair("/etc/kubernetes/pki/etcd/server", server(h.etcdCA, "m1", []string{"m1"}, "172.30.0.11", "127.0.0.1"))
	h.pair("/etc/kubernetes/pki/etcd/peer", server(h.etcdCA, "m1", []string{"m1"}, "172.30.0.11"))
	return h
}

// edit replaces a text that a file must contain.
func (h *host) edit(t *testing.T, file, old, replacement string) {
	t.Helper()
	require.Contains(t, string(h.data(file)), old)
	h.put(file, bytes.ReplaceAll(h.data(file), []byte(old), []byte(replacement)))
}

// setVersion changes the tag of a component's image.
func (h *host) setVersion(t *testing.T, component, version string) {
	t.Helper()
	m, _ := Survey(h.files).Pods.Component(component)
	h.edit(t, m.Path, m.Image, "registry.k8s.io/"+component+":"+version)
}

// examined surveys the host, and examines its certificates without their keys.
func (h *host) examined() (Layout, []Found) {
	l := Survey(h.files)
	return l, Examine(l, Inventory(l, nil), nil)
}

// flag adds flags to the container of a manifest.
func (h *host) flag(file string, flags ...string) {
	component := strings.TrimSuffix(file[strings.LastIndexByte(file, '/')+1:], ".yaml")
	program := "    - " + component + "\n"
	more := program
	for _, f := range flags {
		more += fmt.Sprintf("    - %q\n", f)
	}
	h.put(file, bytes.Replace(h.data(file), []byte(program), []byte(more), 1))
}

// newWorker returns a host with only the kubelet's files and the certificate of the CA.
func newWorker(t *testing.T) *host {
	h := newHost(t)
	h.files = slices.DeleteFunc(h.files, func(f File) bool {
		return strings.HasPrefix(f.Path, ConfigDir) && f.Path != pkiDir+"ca.crt" && f.Path != kubeletConf
	})
	return h
}

// write adds or replaces a file with a text.
func (h *host) write(path, text string) { h.put(path, []byte(text)) }

// link makes an existing file a symbolic link to target.
func (h *host) link(path, target string) {
	h.files[slices.IndexFunc(h.files, func(f File) bool { return f.Path == path })].Target = target
}

// login writes a kubeconfig for the host's own API server, with a certificate of the cluster's CA.
func (h *host) login(t *testing.T, file, user string, groups ...string) {
	client := kubetest.Issue(t, h.ca, kubetest.Leaf(t, user, groups...))
	h.put(file, kubetest.Kubeconfig(ownServer, h.ca, client, kubeconfig.Redacted))
}

// setCopyOfCA replaces the line of a kubeconfig that embeds the cluster's CA.
func (h *host) setCopyOfCA(t *testing.T, file, line string) {
	t.Helper()
	h.edit(t, file, embedding(h.ca), line)
}

// embedding returns the line of a kubeconfig that embeds these CAs.
func embedding(cas ...kubetest.Signer) string {
	var bundle []byte
	for _, ca := range cas {
		bundle = append(bundle, ca.PEM()...)
	}
	return "certificate-authority-data: " + kubetest.B64(bundle)
}

// signedAgain returns another self-signed certificate for the key of a CA.
func signedAgain(t *testing.T, ca kubetest.Signer, change func(*x509.Certificate)) kubetest.Signer {
	template := *ca.Cert
	change(&template)
	return kubetest.Sign(t, &template, nil, ca.Key)
}

// chainOf returns the certificates without their keys.
func chainOf(signers ...kubetest.Signer) (chain []*x509.Certificate) {
	for _, s := range signers {
		chain = append(chain, s.Cert)
	}
	return chain
}

// namesOf returns the names of certificates.
func namesOf(certs []Cert) (names []string) {
	for _, c := range certs {
		names = append(names, c.Name)
	}
	return names
}

// filesOf returns files with these contents, by path.
func filesOf(texts map[string]string) []File {
	var h host
	for path, text := range texts {
		h.write(path, text)
	}
	return h.files
}
