package kubeadm

import (
	"fmt"
	"path"
	"strconv"
	"strings"
	"time"
)

// Options define the control-plane node of a tree. Only Version is required. The zero
// value of every other field is the default of kubeadm.
type Options struct {
	Version string // one of Versions
	Dir     string // root directory of the node; "" for a new temporary directory

	Node            string // node name; "" for node-a, never the name of this machine
	Address         string // advertise address; "" for 192.0.2.11, where nothing listens
	Endpoint        string // controlPlaneEndpoint host:port; "" for 127.0.0.1:1, which refuses connections immediately; "-" for none
	CertificatesDir string // "" for /etc/kubernetes/pki
	ServiceSubnet   string // "" for 10.96.0.0/12
	CRISocket       string // "" for the default of the version: dockershim before 1.24, then containerd

	ECDSA        bool // P-256 keys instead of RSA-2048
	ExternalEtcd bool // etcd runs elsewhere; its CA certificate and the client certificate are here, its CA key is not

	Validity        time.Duration // of leaf certificates, in the configuration and so also for renewed ones; 0 is a year. kubeadm before 1.31 does not support it: the leaf certificates are then re-signed once
	Remaining       time.Duration // if not 0, the remaining validity of the leaf certificates, negative if they have expired; later renewals are not affected
	KubeletEmbedded bool          // kubelet.conf contains its certificate, as before the kubelet rotated it
	NoSuperAdmin    bool          // super-admin.conf is missing, as on a node that has joined, or if somebody removed it
	Shared          *Tree         // another node of the same cluster, whose CAs and service account key are used
}

// etcdAddress is where etcd runs in a tree with ExternalEtcd.
const etcdAddress = "https://192.0.2.21:2379"

func (o Options) withDefaults() Options {
	set := func(field *string, value string) {
		if *field == "" {
			*field = value
		}
	}
	set(&o.Node, "node-a")
	set(&o.Address, "192.0.2.11")
	set(&o.Endpoint, "127.0.0.1:1")
	set(&o.CertificatesDir, "/etc/kubernetes/pki")
	if minor(o.Version) < 24 {
		set(&o.CRISocket, "/var/run/dockershim.sock")
	}
	set(&o.CRISocket, "unix:///run/containerd/containerd.sock")
	return o
}

// config returns the configuration file for kubeadm. It contains the version, so that
// kubeadm does not request it from the internet.
func (o Options) config() string {
	api := "kubeadm.k8s.io/v1beta4"
	if minor(o.Version) < 22 {
		api = "kubeadm.k8s.io/v1beta2"
	}
	var b strings.Builder
	fmt.Fprintf(&b, "apiVersion: %s\nkind: InitConfiguration\n", api)
	fmt.Fprintf(&b, "localAPIEndpoint:\n  advertiseAddress: %q\n  bindPort: 6443\n", o.Address)
	fmt.Fprintf(&b, "nodeRegistration:\n  name: %q\n  criSocket: %q\n", o.Node, o.CRISocket)
	fmt.Fprintf(&b, "---\napiVersion: %s\nkind: ClusterConfiguration\n", api)
	fmt.Fprintf(&b, "kubernetesVersion: v%s\ncertificatesDir: %q\n", o.Version, o.CertificatesDir)
	if o.Endpoint != "-" {
		fmt.Fprintf(&b, "controlPlaneEndpoint: %q\n", o.Endpoint)
	}
	if o.ServiceSubnet != "" {
		fmt.Fprintf(&b, "networking:\n  serviceSubnet: %q\n", o.ServiceSubnet)
	}
	if o.Validity > 0 && knowsValidity(o.Version) {
		fmt.Fprintf(&b, "certificateValidityPeriod: %s\n", o.Validity)
	}
	if o.ECDSA && minor(o.Version) < 31 {
		b.WriteString("featureGates:\n  PublicKeysECDSA: true\n")
	} else if o.ECDSA {
		b.WriteString("encryptionAlgorithm: ECDSA-P256\n")
	}
	if o.ExternalEtcd {
		fmt.Fprintf(&b, "etcd:\n  external:\n    endpoints: [%q]\n", etcdAddress)
		fmt.Fprintf(&b, "    caFile: %q\n", path.Join(o.CertificatesDir, "etcd/ca.crt"))
		fmt.Fprintf(&b, "    certFile: %q\n", path.Join(o.CertificatesDir, "apiserver-etcd-client.crt"))
		fmt.Fprintf(&b, "    keyFile: %q\n", path.Join(o.CertificatesDir, "apiserver-etcd-client.key"))
	}
	return b.String()
}

// knowsValidity reports whether kubeadm supports certificateValidityPeriod.
func knowsValidity(version string) bool { return minor(version) >= 31 }

// minor returns 34 for "1.34.3", 0 if version is invalid.
func minor(version string) int {
	_, text, _ := strings.Cut(majorMinor(version), ".")
	n, _ := strconv.Atoi(text) // 0 when it is no number
	return n
}
