package kube

import (
	"fmt"
	"slices"
)

// Fact is something that is true since a certain release of Kubernetes. No other file in
// this package may contain version numbers.
type Fact int

// Facts that this package relies on.
const (
	KubeconfigsRenewed Fact = iota
	CertsCommand
	KubeconfigCommand
	KubeconfigConfig
	KubeconfigConfigOptional
	ConfigV1beta2
	ConfigV1beta3
	ConfigV1beta4
	AlgorithmP384
	NoDockershim
	ContainerdByDefault
	SuperAdminConf
	AdminsGroup
	SigningRequestsV1
	ServingCertReread
	FrontProxyClientReread
	KubeletClientReread
	LoopbackThreeYears
	LoopbackInLivez
	GroupsKept
	KubeletClientUngrouped
	BoundTokens
	SHA1Refused
	shortRSARefused
	kubeletUsesOwnServer
	CommonNameRefused
	ControlPlaneTaint
)

// release is a release 1.minor.patch.
type release struct{ minor, patch int }

// facts has the first release for each fact, and the source. If a fix was backported, it has
// the first patch release of each minor version. docs/development/failures.md has the same table.
var facts = [...]struct {
	since  []release
	what   string
	source string
}{
	KubeconfigsRenewed: {[]release{{15, 0}}, "`kubeadm certs renew` renews the certificates in kubeconfigs",
		"kubernetes 1.15.0 `cmd/kubeadm/app/phases/certs/renewal/manager.go:109`; 1.14.10 has no such list"},
	CertsCommand: {[]release{{20, 0}}, "the command is `kubeadm certs`, previously `kubeadm alpha certs`",
		"kubernetes 1.20.0 `cmd/kubeadm/app/cmd/cmd.go:97`"},
	KubeconfigCommand: {[]release{{21, 0}}, "the command is `kubeadm kubeconfig`, previously `kubeadm alpha kubeconfig`",
		"kubernetes 1.21.0 `cmd/kubeadm/app/cmd/cmd.go:98`"},
	KubeconfigConfig: {[]release{{20, 0}}, "`kubeconfig user` reads its settings from `--config`, which is required",
		"kubernetes 1.20.0 `cmd/kubeadm/app/cmd/alpha/kubeconfig.go:100`"},
	KubeconfigConfigOptional: {[]release{{27, 0}}, "`--config` of `kubeconfig user` is optional",
		"kubernetes 1.27.0 `cmd/kubeadm/app/cmd/kubeconfig.go:116`; 1.26.0 has `MarkFlagRequired` for it on line 117"},
	ConfigV1beta2: {[]release{{15, 0}}, "kubeadm writes configurations of `kubeadm.k8s.io/v1beta2`, and reads `v1beta1`",
		"kubernetes 1.15.0 `cmd/kubeadm/app/util/config/common.go:60`; " +
			"which versions of kubeadm convert an old configuration is in 1.34.4 `cmd/kubeadm/app/util/config/common.go:68`"},
	ConfigV1beta3: {[]release{{22, 0}}, "kubeadm reads configurations of `kubeadm.k8s.io/v1beta3`",
		"kubernetes 1.22.0 `cmd/kubeadm/app/apis/kubeadm/scheme/scheme.go:46`; up to 1.36 (1.37.2 `cmd/kubeadm/app/util/config/common.go:84`)"},
	ConfigV1beta4: {[]release{{31, 0}}, "kubeadm reads `kubeadm.k8s.io/v1beta4`, which has `encryptionAlgorithm` and `certificateValidityPeriod`, " +
		"and renews certificates accordingly",
		"kubernetes 1.31.0 `cmd/kubeadm/app/phases/certs/renewal/manager.go:261`; up to 1.30.0 it is experimental (`cmd/kubeadm/app/util/config/common.go:90`)"},
	AlgorithmP384: {[]release{{34, 0}}, "`encryptionAlgorithm` may be `ECDSA-P384`",
		"kubernetes 1.34.0 `cmd/kubeadm/app/apis/kubeadm/v1beta4/types.go:565`"},
	NoDockershim: {[]release{{24, 0}}, "a kubelet without a configured container runtime does not use docker",
		"kubernetes 1.24.10 has no `pkg/kubelet/dockershim`, 1.23.0 does"},
	ContainerdByDefault: {[]release{{27, 0}}, "a kubelet without a configured container runtime uses containerd at its default socket",
		"kubernetes 1.27.0 `pkg/kubelet/apis/config/v1beta1/defaults.go:275`; 1.24.0 has no default"},
	SuperAdminConf: {[]release{{29, 0}}, "kubeadm creates and renews `super-admin.conf`",
		"kubernetes 1.29.0 `cmd/kubeadm/app/phases/certs/renewal/manager.go:154`"},
	AdminsGroup: {[]release{{29, 0}}, "new certificates no longer have the group `system:masters`: " +
		"admin.conf and apiserver-kubelet-client have `kubeadm:cluster-admins`, etcd's clients have no group",
		"kubernetes 1.29.0 `cmd/kubeadm/app/phases/kubeconfig/kubeconfig.go:447`, `cmd/kubeadm/app/phases/certs/certlist.go:294`; " +
			"a renewal changes the groups in 1.29.x only (`cmd/kubeadm/app/phases/certs/renewal/manager.go:425`)"},
	SigningRequestsV1: {[]release{{19, 0}}, "the API has `certificates.k8s.io/v1`, previously `v1beta1`",
		"kubernetes 1.19.16 has `pkg/apis/certificates/v1`, 1.18.0 does not"},
	ServingCertReread: {[]release{{17, 0}}, "kube-apiserver, kube-controller-manager and kube-scheduler reload a serving certificate and client CAs by themselves",
		"apiserver 0.17.0 `pkg/server/options/serving.go:229`, `pkg/server/options/authentication.go:149`"},
	FrontProxyClientReread: {[]release{{19, 0}}, "kube-apiserver reloads `--proxy-client-cert-file` by itself",
		"kube-aggregator 0.19.0 `pkg/apiserver/apiserver.go:216`; 0.18.0 reads it once"},
	KubeletClientReread: {[]release{{24, 11}, {25, 7}, {26, 2}}, "kube-apiserver reloads `--kubelet-client-certificate` by itself, within 5 minutes, " +
		"and closes the connections made with the old one",
		"kubernetes 1.25.7 `pkg/kubelet/client/kubelet_client.go:122`, client-go 0.24.11, 0.25.7 and 0.26.2 `transport/cache.go` (kubernetes#115315), " +
			"`transport/cert_rotation.go:38`"},
	LoopbackThreeYears: {[]release{{33, 0}}, "kube-apiserver's in-memory certificate for its own clients is valid for three years and a day, " +
		"previously for 365 days",
		"apiserver 0.33.0 `pkg/server/options/serving_with_loopback.go:57`; 0.32.0 uses client-go's year on line 54"},
	LoopbackInLivez: {[]release{{36, 0}}, "/livez and /healthz of kube-apiserver fail if that certificate has expired; /readyz does not",
		"apiserver 0.36.0 `pkg/server/options/serving_with_loopback.go:121`"},
	GroupsKept: {[]release{{30, 0}}, "a renewal keeps the groups of all certificates again",
		"kubernetes 1.34.4 `cmd/kubeadm/app/phases/certs/renewal/manager.go:436`; the changes were added for 1.29 only (kubernetes#121841)"},
	KubeletClientUngrouped: {[]release{{33, 12}, {34, 8}, {35, 5}, {36, 1}}, "a new apiserver-kubelet-client has no group; its user is bound instead",
		"kubernetes 1.37.2 `cmd/kubeadm/app/phases/certs/certlist.go:319`; kubernetes#138957, backported by #138958, #138959, #138960 and #138964"},
	BoundTokens: {[]release{{21, 0}}, "pods get tokens that the kubelet renews, previously those in their service account's Secret",
		"kubernetes 1.19.16 `pkg/features/kube_features.go:688` has BoundServiceAccountTokenVolume off; by `kube-apiserver --help`, " +
			"it is off in 1.20.3 and on in 1.21.2"},
	SHA1Refused: {[]release{{24, 0}}, "the components refuse certificates that are signed with SHA-1",
		"1.24 is the first release built with Go 1.18 (kubernetes#109024); `GODEBUG=x509sha1=1` is gone since Go 1.24 (kubernetes#125689)"},
	shortRSARefused: {[]release{{33, 0}}, "the components refuse RSA keys of less than 1024 bits",
		"Go's `doc/godebug.md` has `rsa1024min` since Go 1.24, which the `go.mod` of kubernetes 1.33.0 is the first to name"},
	kubeletUsesOwnServer: {[]release{{33, 0}}, "kubelet.conf of a master names the API server of that master, previously the cluster's endpoint",
		"kubernetes#129956 turns on the feature gate `ControlPlaneKubeletLocalMode`; kubeadm#3243 shows the result"},
	CommonNameRefused: {[]release{{19, 0}}, "kube-apiserver refuses a webhook whose certificate has a common name but no SAN",
		"1.19 is the first release built with Go 1.15 (kubernetes#93264); open-policy-agent/gatekeeper#820 shows the result"},
	ControlPlaneTaint: {[]release{{24, 0}}, "kubeadm taints a master with `node-role.kubernetes.io/control-plane`, " +
		"previously only with `node-role.kubernetes.io/master`", "kubernetes#107533"},
}

// etcdctlV3 is the first release of etcd whose etcdctl uses version 3 of the API by default
// (etcd 3.4.0 `etcdctl/main.go`).
var etcdctlV3 = Version{Major: 3, Minor: 4}

// lastEtcdWithSHA1 is the last release of etcd that accepts signatures with SHA-1. The next one is built with
// Go 1.19 (etcd `CHANGELOG/CHANGELOG-3.5.md`).
var lastEtcdWithSHA1 = Version{Major: 3, Minor: 5, Patch: 7}

// Has reports whether a fact holds for this version.
func (v Version) Has(f Fact) bool {
	if v.Major != 1 {
		return v.Major > 1
	}
	since := facts[f].since
	i := slices.IndexFunc(since, func(r release) bool { return r.minor == v.Minor })
	if i >= 0 {
		return v.Patch >= since[i].patch
	}
	return v.Minor > since[len(since)-1].minor
}

// Since returns the first minor version for which the fact holds, for example "1.29".
func (f Fact) Since() string { return fmt.Sprintf("1.%d", facts[f].since[0].minor) }
