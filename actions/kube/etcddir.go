package kube

import (
	"cmp"
	"path"
	"strings"

	"certbook/schema/lazy"
)

// EtcdDir is the directory in which Kubespray, and KubeKey up to 3, keep etcd's certificates: ca.pem,
// member-HOST.pem, admin-HOST.pem and node-HOST.pem, each with its key in NAME-key.pem. A host without such
// a directory has "".
type EtcdDir string

// EtcdDir returns that directory, according to the flags of etcd's unit or of the API server.
func (l Layout) EtcdDir() EtcdDir {
	ca := cmp.Or(l.Etcd.Unit.Args.Value("trusted-ca-file"), l.Etcd.CAFile)
	isPlainPath := path.IsAbs(ca) && !strings.ContainsAny(ca, "*?[\\\n") // The directory becomes part of patterns.
	if !isPlainPath {
		return ""
	}
	dir, pairs := EtcdDir(path.Dir(ca)), l.EtcdPairs()
	if len(pairs) == 0 || path.Clean(ca) != dir.CA() {
		return ""
	}
	for _, pair := range pairs {
		if !dir.Has(pair.Cert) || pair.Key != dir.KeyOf(pair.Cert) {
			return ""
		}
	}
	return dir
}

// etcdDirCA returns the CA of the host's EtcdDir, if it has that directory. The key lies beside the certificate
// on the members of etcd. Kubespray does not give it to other masters, so they get no path for it.
func (l Layout) etcdDirCA() (ca Cert, ok bool) {
	dir := l.EtcdDir()
	if dir == "" {
		return Cert{}, false
	}
	ca = Cert{Name: "etcd-ca", Path: dir.CA(), Kind: KindCA}
	if key := dir.KeyOf(ca.Path); l.Etcd.Unit.Component != "" || l.Exists(key) {
		ca.KeyPath = key
	}
	return ca, true
}

// EtcdPair is the paths of a certificate and of its key.
type EtcdPair struct{ Cert, Key string }

// EtcdPairs returns the pairs that etcd's unit presents, and that the API server presents to etcd.
func (l Layout) EtcdPairs() (list []EtcdPair) {
	args := l.Etcd.Unit.Args
	for _, p := range []EtcdPair{
		{args.Value("cert-file"), args.Value("key-file")},
		{args.Value("peer-cert-file"), args.Value("peer-key-file")},
		{l.Etcd.CertFile, l.Etcd.KeyFile},
	} {
		if p.Cert != "" {
			list = append(list, EtcdPair{path.Clean(p.Cert), path.Clean(p.Key)})
		}
	}
	return list
}

// CA returns the path of the CA's certificate.
func (d EtcdDir) CA() string { return path.Join(string(d), "ca.pem") }

// KeyOf returns the path of a certificate's key.
func (EtcdDir) KeyOf(file string) string { return strings.TrimSuffix(file, ".pem") + "-key.pem" }

var etcdFile = lazy.Regexp(`^(ca|(member|admin|node)-[\w.-]+)\.pem$`)

// Has reports whether a path is in the directory, and named like its certificates.
func (d EtcdDir) Has(file string) bool {
	return d != "" && path.Dir(file) == string(d) && etcdFile().MatchString(path.Base(file))
}
