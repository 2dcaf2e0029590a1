package kube

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"time"

	"certbook/actions/kube/certificate"
	"certbook/actions/kube/cri"
	"certbook/actions/kube/input"
	"certbook/actions/kube/kubeconfig"
	"certbook/schema/display"
	"certbook/schema/lazy"
)

// Cluster is [kubeconfig.Cluster].
//
// Deprecated: use that.
type Cluster = kubeconfig.Cluster

// Container is [cri.Container].
//
// Deprecated: use that.
type Container = cri.Container

// ContainerState is [cri.ContainerState].
//
// Deprecated: use that.
type ContainerState = cri.ContainerState

// Context is [kubeconfig.Context].
//
// Deprecated: use that.
type Context = kubeconfig.Context

// Created is [cri.Created].
//
// Deprecated: use that.
const Created = cri.Created

// CrictlExecArgv is [cri.CrictlExecArgv].
//
// Deprecated: use that.
func CrictlExecArgv(endpoint, id string, argv ...string) []string {
	return cri.CrictlExecArgv(endpoint, id, argv...)
}

// CrictlPSArgv is [cri.CrictlPSArgv].
//
// Deprecated: use that.
func CrictlPSArgv(endpoint string) []string { return cri.CrictlPSArgv(endpoint) }

// CrictlStopArgv is [cri.CrictlStopArgv].
//
// Deprecated: use that.
func CrictlStopArgv(endpoint, id string, grace time.Duration) []string {
	return cri.CrictlStopArgv(endpoint, id, grace)
}

// CtrExecArgv is [cri.CtrExecArgv].
//
// Deprecated: use that.
func CtrExecArgv(address, id, name string, argv ...string) []string {
	return cri.CtrExecArgv(address, id, name, argv...)
}

// CtrKillArgv is [cri.CtrKillArgv].
//
// Deprecated: use that.
func CtrKillArgv(address, id, signal string) []string { return cri.CtrKillArgv(address, id, signal) }

// CtrListArgv is [cri.CtrListArgv].
//
// Deprecated: use that.
func CtrListArgv(address string, components ...string) []string {
	return cri.CtrListArgv(address, components...)
}

// CtrRuns is [cri.CtrRuns].
//
// Deprecated: use that.
func CtrRuns(id string, tasks []byte) (bool, error) { return cri.CtrRuns(id, tasks) }

// CtrTasksArgv is [cri.CtrTasksArgv].
//
// Deprecated: use that.
func CtrTasksArgv(address string) []string { return cri.CtrTasksArgv(address) }

// DockerExecArgv is [cri.DockerExecArgv].
//
// Deprecated: use that.
func DockerExecArgv(id string, argv ...string) []string { return cri.DockerExecArgv(id, argv...) }

// DockerInspectArgv is [cri.DockerInspectArgv].
//
// Deprecated: use that.
func DockerInspectArgv(ids ...string) []string { return cri.DockerInspectArgv(ids...) }

// DockerPSArgv is [cri.DockerPSArgv].
//
// Deprecated: use that.
func DockerPSArgv() []string { return cri.DockerPSArgv() }

// DockerStopArgv is [cri.DockerStopArgv].
//
// Deprecated: use that.
func DockerStopArgv(id string, grace time.Duration) []string { return cri.DockerStopArgv(id, grace) }

// EKUs is [certificate.EKUs].
//
// Deprecated: use that.
func EKUs(c *x509.Certificate) []string { return certificate.EKUs(c) }

// ErrAmbiguousUser is [kubeconfig.ErrAmbiguousUser].
//
// Deprecated: use that.
var ErrAmbiguousUser = kubeconfig.ErrAmbiguousUser

// ErrNoUser is [kubeconfig.ErrNoUser].
//
// Deprecated: use that.
var ErrNoUser = kubeconfig.ErrNoUser

// Exited is [cri.Exited].
//
// Deprecated: use that.
const Exited = cri.Exited

// Fingerprint is [certificate.Fingerprint].
//
// Deprecated: use that.
func Fingerprint(c *x509.Certificate) string { return certificate.Fingerprint(c) }

// KeyAlgorithm is [certificate.KeyAlgorithm].
//
// Deprecated: use that.
func KeyAlgorithm(c *x509.Certificate) string { return certificate.KeyAlgorithm(c) }

// KeyUsages is [certificate.KeyUsages].
//
// Deprecated: use that.
func KeyUsages(c *x509.Certificate) []string { return certificate.KeyUsages(c) }

// Kubeconfig is [kubeconfig.Kubeconfig].
//
// Deprecated: use that.
type Kubeconfig = kubeconfig.Kubeconfig

// MaxChain is [certificate.MaxChain].
//
// Deprecated: use that.
const MaxChain = certificate.MaxChain

// MaxFile is [input.MaxFile].
//
// Deprecated: use that.
const MaxFile = input.MaxFile

// Others is [QuorumOf].
//
// Deprecated: use that.
func Others(members []EtcdMember, name string) Quorum { return QuorumOf(members, name) }

// ParseChain is [certificate.ParseChain].
//
// Deprecated: use that.
func ParseChain(data []byte) ([]*x509.Certificate, error) { return certificate.ParseChain(data) }

// ParseCrictlPS is [cri.ParseCrictlPS].
//
// Deprecated: use that.
func ParseCrictlPS(data []byte) ([]Container, error) { return cri.ParseCrictlPS(data) }

// ParseCtrList is [cri.ParseCtrList].
//
// Deprecated: use that.
func ParseCtrList(data []byte) ([]Container, error) { return cri.ParseCtrList(data) }

// ParseDockerInspect is [cri.ParseDockerInspect].
//
// Deprecated: use that.
func ParseDockerInspect(data []byte) ([]Container, error) { return cri.ParseDockerInspect(data) }

// ParseIDs is [cri.ParseIDs].
//
// Deprecated: use that.
func ParseIDs(data []byte) ([]string, error) { return cri.ParseIDs(data) }

// ParseKubeconfig is [kubeconfig.ParseKubeconfig].
//
// Deprecated: use that.
func ParseKubeconfig(data []byte) (Kubeconfig, error) { return kubeconfig.ParseKubeconfig(data) }

// PointToPEM is [kubeconfig.PointToPEM].
//
// Deprecated: use that.
func PointToPEM(kubeletConf []byte, pem string) ([]byte, error) {
	return kubeconfig.PointToPEM(kubeletConf, pem)
}

// Redacted is [kubeconfig.Redacted].
//
// Deprecated: use that.
const Redacted = kubeconfig.Redacted

// Running is [cri.Running].
//
// Deprecated: use that.
const Running = cri.Running

// SANs is [certificate.SANs].
//
// Deprecated: use that.
func SANs(c *x509.Certificate) []string { return certificate.SANs(c) }

// SPKIHash is [certificate.SPKIHash].
//
// Deprecated: use that.
func SPKIHash(c *x509.Certificate) string { return certificate.SPKIHash(c) }

// Select is [cri.Select].
//
// Deprecated: use that.
func Select(containers []Container, component string) []Container {
	return cri.Select(containers, component)
}

// Serial is [certificate.Serial].
//
// Deprecated: use that.
func Serial(c *x509.Certificate) string { return certificate.Serial(c) }

// SetCA is [kubeconfig.SetCA].
//
// Deprecated: use that.
func SetCA(data []byte, cluster string, ca []byte) ([]byte, error) {
	return kubeconfig.SetCA(data, cluster, ca)
}

// SetServer is [kubeconfig.SetServer].
//
// Deprecated: use that.
func SetServer(data []byte, cluster, server string) ([]byte, error) {
	return kubeconfig.SetServer(data, cluster, server)
}

// SignedBy is [certificate.SignedBy].
//
// Deprecated: use that.
func SignedBy(c *x509.Certificate, ca []*x509.Certificate) *x509.Certificate {
	return certificate.SignedBy(c, ca)
}

// Subject is [certificate.Subject].
//
// Deprecated: use that.
func Subject(c *x509.Certificate) string { return certificate.Subject(c) }

// Turned is [Rejected].
//
// Deprecated: use that.
func Turned(log []byte, since time.Time) bool { return Rejected(log, since) }

// Unknown is [cri.Unknown].
//
// Deprecated: use that.
const Unknown = cri.Unknown

// User is [kubeconfig.User].
//
// Deprecated: use that.
type User = kubeconfig.User

// MergeOptions are the options of [MergeUser].
//
// Deprecated: use [kubeconfig.MergeOptions].
type MergeOptions struct {
	User  string
	CA    []*x509.Certificate
	SetCA bool // also replace the CA of the clusters that the user's contexts name
}

// MergeUser copies the client certificate and key of the current user of src to dst.
//
// Deprecated: use [kubeconfig.MergeUser].
func MergeUser(dst, src []byte, opt MergeOptions) ([]byte, error) {
	out, err := kubeconfig.MergeUser(dst, src, kubeconfig.MergeOptions{User: opt.User, CA: opt.CA})
	if err != nil || !opt.SetCA {
		return out, err
	}
	from, _ := ParseKubeconfig(src) // all this has just succeeded
	cluster, user, _ := from.Current()
	to, _ := ParseKubeconfig(out)
	for _, c := range to.Contexts {
		if slices.ContainsFunc(to.Users, func(u User) bool { return u.Name == c.User && slices.Equal(u.CertData, user.CertData) }) {
			if out, err = SetCA(out, c.Cluster, cluster.CAData); err != nil {
				return nil, err
			}
		}
	}
	return out, nil
}

// GenerateCSRArgv returns the command that writes new keys and requests into two empty directories.
//
// Deprecated: the action request-certs works with every version.
func GenerateCSRArgv(v Version, certDir, kubeconfigDir, config string) ([]string, error) {
	const first = 19
	if err := v.Supported(); err != nil {
		return nil, err
	}
	if !v.AtLeast(first) {
		return nil, fmt.Errorf("kubeadm %s has no generate-csr: use a kubeadm of 1.%d or later", v, first)
	}
	argv := []string{"kubeadm", "alpha", "certs", "generate-csr"}
	if v.Has(CertsCommand) {
		argv = slices.Delete(argv, 1, 2)
	}
	return appendFlags(argv, "cert-dir", certDir, "kubeconfig-dir", kubeconfigDir, "config", config), nil
}

// Span returns a length of time in days, or if it is less than two, in hours and minutes.
//
// Deprecated: use [certbook/schema/display.Duration].
func Span(d time.Duration) string {
	if d.Abs() >= 48*time.Hour {
		return fmt.Sprintf("%dd", int(d/(24*time.Hour)))
	}
	text := strings.TrimSuffix(d.Truncate(time.Minute).String(), "0s")
	if text == "" {
		return "0m"
	}
	return strings.Replace(text, "h0m", "h", 1)
}

// Spare is [Quorum.MayStop].
//
// Deprecated: use that.
func (q Quorum) Spare() bool { return q.MayStop() }

// AtLeast reports whether v is 1.minor or newer.
//
// Deprecated: use [Version.Has] or [Version.Compare].
func (v Version) AtLeast(minor int) bool {
	return v.Major > 1 || v.Major == 1 && v.Minor >= minor
}

// secretPart matches a name in the filtered output: a fragment of JSON.
var secretPart = lazy.Regexp(`^"(?:metadata":\{"name|namespace)":"([-.a-z0-9]{1,253})"$`)

// ParseSecretCopies parses the responses for SecretsPath after the host has removed
// everything but the names of Secrets, one per line, and certificates in PEM. cas are the
// certificates of etcd's CA.
//
// Deprecated: hosts no longer answer in this form.
func ParseSecretCopies(data []byte, cas []*x509.Certificate) []SecretCopy {
	var list []SecretCopy
	at := SecretCopy{}
	var block []byte
	for line := range bytes.Lines(data) {
		if part := secretPart().FindSubmatch(bytes.TrimSpace(line)); part != nil {
			if bytes.HasPrefix(line, []byte(`"metadata"`)) {
				at = SecretCopy{Secret: string(part[1])}
			} else {
				at.Namespace = string(part[1])
			}
			continue
		}
		if block = append(block, line...); !bytes.HasPrefix(line, []byte("-----END ")) {
			continue
		}
		chain, err := certificate.ParseChain(block)
		block = nil
		isClientOfEtcd := err == nil && !chain[0].IsCA && certificate.SignedBy(chain[0], cas) != nil
		if isClientOfEtcd && at.Namespace != "" && len(list) < certificate.MaxChain {
			list = append(list, SecretCopy{at.Namespace, at.Secret, chain[0]})
		}
	}
	return list
}

// SignConfig returns openssl's configuration of the extensions for signing a request.
//
// Deprecated: use RequestedClient.
func SignConfig(name string, req *x509.CertificateRequest) ([]byte, error) {
	c, err := RequestedClient(name, req)
	if err != nil {
		return nil, err
	}
	lines, err := extensionLines(c)
	return []byte(lines + "authorityKeyIdentifier = keyid\n"), err
}

// ApprovalCure returns [Layout.ApprovalAdvice] as a text.
//
// Deprecated: use that.
func (l Layout) ApprovalCure() string { return l.ApprovalAdvice().String() }

// Obstacle says why kubeadm cannot renew a readable certificate, and how to fix that, or "".
//
// Deprecated: renew-certs renews such certificates.
func (f Found) Obstacle() string {
	leaf := f.Leaf()
	var missing string
	switch {
	case leaf == nil:
		return ""
	case len(leaf.ExtKeyUsage) == 0:
		missing = "extended key usage"
	case leaf.Subject.CommonName == "":
		missing = "common name"
	default:
		return ""
	}
	phase, files := "certs "+f.Name, f.Path+" and "+f.KeyPath
	if f.Kind == KindKubeconfig {
		phase, files = "kubeconfig "+strings.TrimSuffix(f.Name, ".conf"), f.Path
	}
	return display.Message("%s was not created by kubeadm: it has no %s, which kubeadm needs to renew it; "+
		"move %s away and generate a new one with 'kubeadm init phase %s --config FILE', where FILE is the cluster's configuration",
		f.Path, missing, files, phase)
}
