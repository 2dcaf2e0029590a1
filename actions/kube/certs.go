package kube

import (
	"path"
	"slices"
	"strings"

	"certbook/actions/kube/kubeconfig"
)

// Kind is the kind of file that contains a certificate.
type Kind string

// Kinds of files.
const (
	KindPKI        Kind = "pki"        // NAME.crt with NAME.key
	KindKubeconfig Kind = "kubeconfig" // base64 in a kubeconfig
	KindPEM        Kind = "pem"        // certificate and key in one file
	KindCA         Kind = "ca"         // a CA's own certificate, or the copy in a kubeconfig
	KindMemory     Kind = "memory"     // only in the memory of a process; see Memory
)

// Cert describes a certificate that kubeadm or the kubelet creates on a host.
type Cert struct {
	Name      string // kubeadm's name, or ours if it has none: kubelet-client, "admin.conf/ca", ...
	Path      string
	KeyPath   string // path of the private key; "" for a CA in a kubeconfig
	CA        string // name of the CA that signs it; "" if self-signed
	Kind      Kind
	Renewable bool     // whether kubeadm certs renew supports it
	Optional  bool     // whether a healthy host may lack it
	Vital     bool     // whether a component of the control plane, or the kubelet, needs it to work
	Harmless  bool     // whether the cluster works even after it has expired
	Consumers []string // components that use it
	RenewedBy string   // what renews it, see below; "" for a CA
	UsedAs    string   // the flag or setting that refers to it, if kubeadm does not manage it
	Unused    bool     // whether another one is used in its place; its expiry does not matter
}

// Values of RenewedBy.
const (
	ByKubeadm  = "kubeadm"
	ByKubelet  = "kubelet"
	ByCertbook = "certbook"
	ByRestart  = "a restart"
	ByIssuer   = "its issuer" // an external CA or another program
)

// authority is one of kubeadm's CAs. base is its path in the certificates directory without
// the extension.
type authority struct{ name, base string }

var authorities = [...]authority{{"ca", "ca"}, {"etcd-ca", "etcd/ca"}, {"front-proxy-ca", "front-proxy-ca"}}

// UsualKeys returns the key files of a master that kubeadm has made, each of which belongs to one
// certificate.
func UsualKeys() (list []string) {
	for _, row := range issued {
		if !row.Kubeconfig() {
			list = append(list, path.Join(DefaultCertificatesDir, row.File+".key"))
		}
	}
	for _, ca := range authorities {
		list = append(list, path.Join(DefaultCertificatesDir, ca.base+".key"))
	}
	return append(list, "/var/lib/kubelet/pki/kubelet.key")
}

// Certs returns the certificates that a host with this layout should have: those that
// kubeadm renews, the kubelet's own, the CAs, and the CA in each kubeconfig. For a host with
// only etcd, they are etcd's and the kubelet's; for a worker, the kubelet's.
func (l Layout) Certs() []Cert {
	switch {
	case l.EtcdOnly:
		return l.etcdHostCerts()
	case l.Worker:
		return slices.Concat(l.kubeletCerts(), l.caCerts())
	}
	var out []Cert
	for _, row := range issued {
		if row.Stacked && l.Etcd.External {
			continue
		}
		c := l.cert(row)
		c.Unused = row.Name == "apiserver" && l.servesAnother(c.Path)
		if row.Name == etcdClient && l.Etcd.External {
			// kubeadm does not renew the client certificate of an external etcd.
			c.Renewable, c.RenewedBy, c.Path, c.KeyPath = false, ByIssuer, l.Etcd.CertFile, l.Etcd.KeyFile
			if c.Path == "" {
				continue // plain http
			}
		}
		out = append(out, c)
	}
	return slices.Concat(out, l.kubeletCerts(), l.caCerts())
}

// etcdClient is kubeadm's name for the API server's client certificate.
const etcdClient = "apiserver-etcd-client"

// cert returns the certificate for a row of the table issued.
func (l Layout) cert(row Issued) Cert {
	c := Cert{Name: row.Name, CA: row.CA, Kind: KindPKI, Renewable: true, RenewedBy: ByKubeadm, Optional: row.Optional(), Vital: row.Vital,
		Path: l.pki(row.File + ".crt"), KeyPath: l.pki(row.File + ".key"), Consumers: consumers(row.Reader)}
	if row.Kubeconfig() {
		c.Kind, c.Path = KindKubeconfig, path.Join(ConfigDir, row.Name)
		c.KeyPath = c.Path
	}
	return c
}

// servesAnother reports whether flags of the API server set other serving certificates than
// file.
func (l Layout) servesAnother(file string) bool {
	api, _ := l.Pods.Component(APIServer)
	return api.Args.Value("tls-cert-file") != "" && !slices.ContainsFunc(api.Reads(), func(r Read) bool { return r.Path == file })
}

// etcdHostCerts returns the certificates on a host of an external etcd. The client
// certificate of the API servers exists only on the host where it was created.
func (l Layout) etcdHostCerts() []Cert {
	if ca, ok := l.etcdDirCA(); ok { // The host has nothing of kubeadm.
		return []Cert{ca}
	}
	var out []Cert
	for _, row := range issued {
		if row.CA == "etcd-ca" {
			c := l.cert(row)
			c.Optional, c.Vital = !row.Stacked, row.Stacked && row.Vital
			out = append(out, c)
		}
	}
	for _, c := range l.kubeletCerts() {
		if !l.Exists(l.Kubelet.Kubeconfig) { // the host may not be a node of a cluster
			c.Optional, c.Vital = true, false
		}
		out = append(out, c)
	}
	return append(out, Cert{Name: "etcd-ca", Path: l.pki("etcd/ca.crt"), KeyPath: l.pki("etcd/ca.key"), Kind: KindCA})
}

func consumers(name string) []string {
	if name == "" {
		return nil
	}
	return []string{name}
}

func (l Layout) kubeletCerts() []Cert {
	k := l.Kubelet
	reads := []string{"kubelet"}
	var out []Cert
	if k.Embedded || !l.logsIn(k.Kubeconfig) {
		out = append(out, Cert{Name: "kubelet.conf", Path: k.Kubeconfig, KeyPath: k.Kubeconfig, CA: "ca", Kind: KindKubeconfig, RenewedBy: ByCertbook, Vital: true, Consumers: reads})
	}
	client := Cert{Name: "kubelet-client", Path: k.ClientPEM, KeyPath: k.ClientPEM, CA: "ca", Kind: KindPEM, RenewedBy: ByKubelet,
		Optional: k.Embedded, Vital: !k.Embedded, Consumers: reads}
	if k.RotationOff {
		client.RenewedBy = ByCertbook
	}
	out = append(out, client)

	server := Cert{Name: "kubelet-server", Kind: KindPKI, RenewedBy: ByCertbook, Optional: true, Unused: k.ServingCert != "", Consumers: reads,
		Path: path.Join(k.PKI, "kubelet.crt"), KeyPath: path.Join(k.PKI, "kubelet.key")}
	pem := path.Join(k.PKI, "kubelet-server-current.pem")
	if k.ServerTLSBootstrap || l.Exists(pem) && !l.Exists(server.Path) { // otherwise it is a leftover
		server.Path, server.KeyPath, server.CA, server.Kind, server.RenewedBy = pem, pem, "ca", KindPEM, ByKubelet
	} else if chain, err := l.Chain(server.Path); err == nil && !SelfMade(chain[0]) {
		server.RenewedBy = ByIssuer
	}
	if k.ServingCert == server.Path {
		return out // it is configured, and the kubelet generates no other
	}
	return append(out, server)
}

// logsIn reports whether a kubeconfig can be read, and has credentials or refers to them.
func (l Layout) logsIn(file string) bool {
	k, err := l.configs.Parse(l.data(file))
	if err != nil {
		return false
	}
	_, user, err := k.Current()
	return err == nil && (user.Token || user.Exec || user.HasKey || user.KeyFile != "")
}

func (l Layout) caCerts() []Cert {
	var out []Cert
	for _, a := range authorities {
		if ca, ok := l.etcdDirCA(); ok && a.name == ca.Name { // A worker may be a member of that etcd.
			out = append(out, ca)
			continue
		}
		if l.Worker && a.name != "ca" {
			continue
		}
		c := Cert{Name: a.name, Path: l.pki(a.base + ".crt"), KeyPath: l.pki(a.base + ".key"), Kind: KindCA}
		if a.name == "etcd-ca" && l.Etcd.External {
			c.Path, c.KeyPath = l.Etcd.CAFile, ""
			if c.Path == "" {
				continue
			}
		}
		out = append(out, c)
	}
	for _, file := range append(kubeconfigFiles(), l.Kubelet.Kubeconfig) {
		k, err := l.configs.Parse(l.data(file))
		if err != nil {
			continue
		}
		if cluster, _, err := k.Current(); err == nil && l.embedsCA(cluster) {
			out = append(out, Cert{Name: path.Base(file) + "/ca", Path: file, Kind: KindCA, Optional: true})
		}
	}
	return out
}

// embedsCA reports whether the entry of a kubeconfig has a CA, or needs one. Without any, clients trust
// the CAs of the system, which only helps with a certificate that is not kubeadm's.
func (l Layout) embedsCA(c kubeconfig.Cluster) bool {
	return c.HasCA || c.CAFile == "" && !c.Insecure && strings.HasPrefix(c.Server, "https:") && !l.Worker && len(l.alsoServed()) == 0
}

// kubeconfigFiles returns the paths of kubeadm's kubeconfigs.
func kubeconfigFiles() []string {
	var files []string
	for _, row := range issued {
		if row.Kubeconfig() {
			files = append(files, path.Join(ConfigDir, row.Name))
		}
	}
	return files
}
