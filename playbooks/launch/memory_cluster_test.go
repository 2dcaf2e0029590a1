package launch

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"certbook/actions/kube/kubetest"
	"certbook/actions/node/nodetest"
	"certbook/engine"
	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

// This file has a cluster of three masters and a worker in memory. It knows kubeadm's files, and nothing of Certbook's
// table of them.

const (
	configDir   = "/etc/kubernetes/"
	pkiDir      = configDir + "pki/"
	kubeletDir  = "/var/lib/kubelet/pki/"
	kubeletLink = kubeletDir + "kubelet-client-current.pem"
	kubeletPEM  = kubeletDir + "kubelet-client-2026-01-01-00-00-00.pem"
	rootsConfig = "/root/.kube/config"
	day         = 24 * time.Hour
)

var hostNames = []string{"m1", "m2", "m3", "w1"}

// files has the content of each file of a host.
type files map[string][]byte

// issuer makes the files of a cluster.
type issuer struct {
	t   *testing.T
	cas map[string]kubetest.Signer // by the path without its extension
}

func newIssuer(t *testing.T) issuer {
	cas := map[string]kubetest.Signer{}
	for file, name := range map[string]string{"ca": "kubernetes", "etcd/ca": "etcd-ca", "front-proxy-ca": "front-proxy-ca", "sa": "sa", "site": "Corp"} {
		cas[file] = kubetest.Signer(nodetest.Issue(t, nil, name, time.Now().Add(-1000*day), time.Now().Add(2000*day)))
	}
	return issuer{t, cas}
}

func addressOf(host string) string { return fmt.Sprint("172.30.0.1", slices.Index(hostNames, host)+1) }

// filesOf returns the files of a host, with certificates for a year that end after some time. Calls for the same
// issuer share the CAs.
func (i issuer) filesOf(host string, left time.Duration, siteServesKubelet bool) files {
	client, server := x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth
	issue := func(ca kubetest.Signer, name string, groups []string, usages ...x509.ExtKeyUsage) kubetest.Signer {
		template := kubetest.Leaf(i.t, name, groups...)
		template.NotAfter = time.Now().Add(left)
		template.NotBefore, template.ExtKeyUsage = template.NotAfter.Add(-365*day), usages
		if slices.Contains(usages, server) {
			template.DNSNames = []string{host, "kubernetes.default.svc", "lb"}
			template.IPAddresses = []net.IP{net.ParseIP(addressOf(host)), net.IPv4(10, 96, 0, 1), net.IPv4(127, 0, 0, 1)}
		}
		return kubetest.Issue(i.t, ca, template)
	}
	all := files{}
	pair := func(base string, s kubetest.Signer) { all[base+".crt"], all[base+".key"] = s.PEM(), s.KeyPEM(i.t) }
	ca, etcd := i.cas["ca"], i.cas["etcd/ca"]

	kubelet := issue(ca, "system:node:"+host, []string{"system:nodes"}, client)
	all[pkiDir+"ca.crt"], all[kubeletPEM] = ca.PEM(), append(kubelet.PEM(), kubelet.KeyPEM(i.t)...)
	all[configDir+"kubelet.conf"] = fmt.Appendf(nil, "kind: Config\ncurrent-context: c\ncontexts:\n- {name: c, context: {cluster: k, user: u}}\n"+
		"clusters:\n- name: k\n  cluster:\n    server: https://lb:6443\n    certificate-authority-data: %s\n"+
		"users:\n- name: u\n  user:\n    client-certificate: %s\n    client-key: %[2]s\n", kubetest.B64(ca.PEM()), kubeletLink)
	if siteServesKubelet {
		pair(kubeletDir+"kubelet", issue(i.cas["site"], host, nil, server))
	} else {
		pair(kubeletDir+"kubelet", issue(kubetest.NewCA(i.t, host+"-ca@1700000000"), host+"@1700000000", nil, server))
	}
	if host == "w1" {
		return all
	}

	admins := []string{"kubeadm:cluster-admins"}
	for _, name := range []string{"ca", "etcd/ca", "front-proxy-ca"} {
		pair(pkiDir+name, i.cas[name])
	}
	all[pkiDir+"sa.key"], all[pkiDir+"sa.pub"] = i.cas["sa"].KeyPEM(i.t), pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: i.cas["sa"].SPKI()})
	pair(pkiDir+"apiserver", issue(ca, "kube-apiserver", nil, server))
	pair(pkiDir+"apiserver-kubelet-client", issue(ca, "kube-apiserver-kubelet-client", admins, client))
	pair(pkiDir+"apiserver-etcd-client", issue(etcd, "kube-apiserver-etcd-client", nil, client))
	pair(pkiDir+"front-proxy-client", issue(i.cas["front-proxy-ca"], "front-proxy-client", nil, client))
	pair(pkiDir+"etcd/server", issue(etcd, host, nil, server, client))
	pair(pkiDir+"etcd/peer", issue(etcd, host, nil, server, client))
	pair(pkiDir+"etcd/healthcheck-client", issue(etcd, "kube-etcd-healthcheck-client", nil, client))
	kubeconfig := func(name, server string, user kubetest.Signer) {
		all[configDir+name] = []byte(nodetest.Kubeconfig(i.t, nodetest.Pair(ca), nodetest.Pair(user), server, user.Cert.Subject.CommonName))
	}
	kubeconfig("admin.conf", "lb", issue(ca, "kubernetes-admin", admins, client))
	kubeconfig("super-admin.conf", "lb", issue(ca, "kubernetes-super-admin", []string{"system:masters"}, client))
	kubeconfig("controller-manager.conf", addressOf(host), issue(ca, "system:kube-controller-manager", nil, client))
	kubeconfig("scheduler.conf", addressOf(host), issue(ca, "system:kube-scheduler", nil, client))
	all[rootsConfig] = all[configDir+"admin.conf"]
	return all
}

// memoryHost is a host whose processes go on with the files that they have loaded.
type memoryHost struct {
	*nodetest.FakeNode
	name           string
	healthy        files // what a run installs
	kubeletStarted time.Time
}

// Path makes the host one without an API, like a master of the sandbox.
func (h *memoryHost) Path(file string) string {
	if file == "/" {
		return "/."
	}
	return file
}

// Close leaves the host open for the next run.
func (h *memoryHost) Close() error { return nil }

func newMemoryHost(t *testing.T, name string, healthy files) *memoryHost {
	h := &memoryHost{FakeNode: nodetest.NewNode(t, "crictl"), name: name, healthy: healthy}
	h.Kubeadm, h.Facts = "v1.34.3", "uid 0\n"
	template := h.Files()
	h.SetNow(time.Now().Add(-time.Hour))
	for file, old := range template {
		h.Delete(file)
		if strings.HasSuffix(file, ".yaml") && (name != "w1" || !strings.Contains(file, "manifests")) {
			h.Put(file, []byte(strings.NewReplacer("172.30.0.11", addressOf(name), "=m1", "="+name).Replace(string(old.Data))))
		}
	}
	h.Put("/var/lib/kubelet/kubeadm-flags.env", []byte(`KUBELET_KUBEADM_ARGS="--hostname-override=`+name+`"`+"\n"))
	for file, data := range healthy {
		h.Put(file, data)
	}
	h.PutFile(kubeletLink, hosttest.FakeFile{Link: kubeletPEM})
	h.Containers = nil
	h.Advance(time.Minute)
	h.start("kubelet")
	h.serve(t, "127.0.0.1:10250", kubeletDir+"kubelet.crt", false)
	h.Answer("http://127.0.0.1:10248/healthz", nodetest.Healthy)
	if name != "w1" {
		for component := range nodetest.HealthURLs {
			h.start(component)
		}
		h.serve(t, addressOf(name)+":6443", pkiDir+"apiserver.crt", true)
		h.serve(t, "lb:6443", pkiDir+"apiserver.crt", true)
		h.serve(t, addressOf(name)+":2379", pkiDir+"etcd/server.crt", true)
		h.serve(t, "127.0.0.1:2379", pkiDir+"etcd/server.crt", true)
		h.serve(t, addressOf(name)+":2380", pkiDir+"etcd/peer.crt", true)
		for _, server := range []string{addressOf("m1"), addressOf("m2"), addressOf("m3"), "lb"} {
			h.Answer("https://"+server+":6443/readyz", nodetest.Healthy)
			h.Answer("https://"+server+":6443/livez", nodetest.Healthy)
		}
	}
	h.Handle("openssl", func(context.Context, engine.Command) (engine.Output, error) { return engine.Output{}, nil })
	h.Handle("sh", h.shell)
	h.SetNow(time.Now().Add(-10 * time.Second))
	return h
}

// serve lets a port show the certificate that it has last been able to load.
func (h *memoryHost) serve(t *testing.T, address, file string, reloads bool) {
	first := nodetest.DER(t, h.healthy[file])
	h.Serve(address, func() ([][]byte, error) {
		onDisk, _ := h.File(file)
		hasLoaded := reloads || onDisk.ModTime.Before(h.kubeletStarted)
		if block, _ := pem.Decode(onDisk.Data); block != nil && hasLoaded {
			return [][]byte{block.Bytes}, nil
		}
		return [][]byte{first}, nil
	})
}

// shell answers the scripts that plans run.
func (h *memoryHost) shell(ctx context.Context, c engine.Command) (engine.Output, error) {
	switch c.Purpose {
	case "systemctl show kubelet":
		return h.showKubelet(ctx)
	case "look up the home directory of root":
		return engine.Output{Stdout: []byte("0:/root\n")}, nil
	case "check which directories exist": // The source of a backup does, and the backup does not.
		return engine.Output{Stdout: []byte("yes\n" + strings.Repeat("no\n", len(c.Argv)-5))}, nil
	}
	return h.Shell(ctx, c)
}

// publicKeys remembers the public keys of a file's content, since deriving them would take a tenth of the time.
var publicKeys sync.Map

func (h *memoryHost) PublicKeys(ctx context.Context, paths ...string) (map[string][]byte, error) {
	found := map[string][]byte{}
	for _, file := range paths {
		content, _ := h.File(strings.Replace(file, kubeletLink, kubeletPEM, 1))
		key, isKnown := publicKeys.Load(string(content.Data))
		if !isKnown {
			derived, err := h.FakeNode.PublicKeys(ctx, file)
			if err != nil {
				return nil, err
			}
			key, _ = publicKeys.LoadOrStore(string(content.Data), derived[file])
		}
		if key.([]byte) != nil {
			found[file] = key.([]byte)
		}
	}
	return found, nil
}

func (h *memoryHost) showKubelet(ctx context.Context) (engine.Output, error) {
	const uptime = 1000 * time.Hour
	now, err := h.Now(ctx)
	return engine.Output{Stdout: fmt.Appendf(nil, "LoadState=loaded\nActiveState=active\nSubState=running\nExecMainStartTimestampMonotonic=%d\nUptime=%f\nNow=%f\n",
		(uptime - now.Sub(h.kubeletStarted)).Microseconds(), uptime.Seconds(), float64(now.UnixMicro())/1e6)}, err
}

// start starts a process, or starts it again.
func (h *memoryHost) start(process string) {
	h.Advance(2 * time.Second)
	if process == "kubelet" {
		h.kubeletStarted, _ = h.Now(context.Background())
		return
	}
	pod := process + "-" + h.name
	h.Containers = slices.DeleteFunc(h.Containers, func(c nodetest.Container) bool { return c.Pod == pod })
	h.Start(process, pod, "kube-system", "0123456789abcdef0123456789abcdef")
}

// install replaces a file, and the other half of its pair, by the healthy one.
func (h *memoryHost) install(file string) {
	base := strings.TrimSuffix(strings.TrimSuffix(strings.TrimSuffix(file, ".crt"), ".key"), ".pub")
	together := []string{file, base + ".crt", base + ".key", base + ".pub"}
	if file == configDir+"kubelet.conf" || file == kubeletLink {
		together = []string{configDir + "kubelet.conf", kubeletPEM}
	}
	for _, name := range together {
		if slices.Contains(h.unlikeHealthy(), name) {
			h.Put(name, h.healthy[name])
		}
	}
}

// unlikeHealthy returns the files that a host has lost, or that have another content than the healthy ones.
func (h *memoryHost) unlikeHealthy() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(h.healthy)), func(file string) bool {
		onDisk, _ := h.File(file)
		return bytes.Equal(onDisk.Data, h.healthy[file])
	})
}

// reads reports whether a process loads a file at its start.
func (h *memoryHost) reads(t *testing.T, process, file string) bool {
	if process == "kubelet" {
		return strings.HasPrefix(file, kubeletDir) || file == configDir+"kubelet.conf" || file == pkiDir+"ca.crt"
	}
	manifest, exists := h.File(configDir + "manifests/" + process + ".yaml")
	require.True(t, exists, "%s has no %s to restart", h.name, process)
	return bytes.Contains(manifest.Data, []byte("="+file+"\n"))
}
