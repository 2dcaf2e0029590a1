package kube

import (
	"cmp"
	"crypto/x509"
	"path"
	"slices"
	"strings"
	"time"

	"certbook/actions/kube/certificate"
	"certbook/actions/kube/input"
	"certbook/actions/kube/kubeconfig"
	"certbook/schema/display"

	"certbook/schema/lazy"
)

// Unmanaged returns the certificates that neither kubeadm nor the kubelet manages: those in
// flags, configuration files and systemd units, and others in kubeadm's directories. No run
// renews them. Files without a certificate, such as a kubeconfig with a token, are omitted.
func Unmanaged(l Layout) []Found {
	cas := l.signers()
	var out []Found
	for _, c := range l.unmanaged() {
		f, _ := l.File(c.Path)
		chain, err := l.certificates(c, f.Data, nil)
		if err != nil || c.UsedAs == "" && certificate.IsAuthority(chain[0]) {
			continue
		}
		for name, ca := range cas {
			if certificate.SignedBy(chain[0], ca) != nil {
				c.CA = name
			}
		}
		out = append(out, Found{Cert: c, Chain: chain, Target: f.Target, ModTime: f.ModTime})
	}
	return out
}

// Foreign reports whether kubeadm does not renew a file that a process uses: it is one of
// Unmanaged, or exists only in the process's container.
func (l Layout) Foreign(file string) bool {
	in := func(list []Cert) bool { return slices.ContainsFunc(list, func(c Cert) bool { return c.Path == file }) }
	return in(l.unmanaged()) || !l.Exists(file) && !in(l.Certs())
}

// signers returns the certificates of kubeadm's CAs, by name.
func (l Layout) signers() map[string][]*x509.Certificate {
	out := map[string][]*x509.Certificate{}
	for _, c := range l.caCerts() {
		if !strings.HasSuffix(c.Name, "/ca") {
			out[c.Name], _ = l.Chain(c.Path)
		}
	}
	return out
}

// collection collects the files for Unmanaged.
type collection struct {
	l     Layout
	known map[string]bool // paths of managed certificates, and targets of links there
	list  []Cert
}

func (l Layout) unmanaged() []Cert {
	c := collection{l: l, known: map[string]bool{}}
	for _, cert := range l.Certs() {
		f, _ := l.File(cert.Path)
		c.known[cert.Path], c.known[f.Target] = true, true
		for _, n := range l.named(cert, f.Data) {
			c.known[n.Path] = true
		}
	}
	for _, row := range issued { // may be left over from an etcd that was on this host
		if file := l.pki(row.File + ".crt"); !row.Kubeconfig() {
			c.known[file] = !l.Worker || c.known[file]
		}
	}
	delete(c.known, "")
	for _, s := range []struct{ name, flag string }{{"etcd-server", "cert-file"}, {"etcd-peer", "peer-cert-file"}} {
		if file := l.Etcd.Unit.Args.Value(s.flag); file != "" {
			c.list = append(c.list, Cert{Name: s.name, Path: path.Clean(file), Kind: KindPKI, RenewedBy: ByIssuer, UsedAs: "--" + s.flag, Consumers: []string{Etcd}})
		}
	}
	for _, m := range l.Pods.Manifests {
		for _, r := range l.Reads(m) {
			if !trusts().MatchString(r.Flag) {
				c.add(r.Path, m.Component, "--"+r.Flag)
			}
		}
	}
	c.add(l.Etcd.Unit.variables[etcdctlCert], "etcdctl", etcdctlCert)
	if l.Kubelet.ServingCert != "" {
		c.add(l.Kubelet.ServingCert, "kubelet", "tlsCertFile")
	}
	c.addCopies()
	for _, f := range l.files {
		if isKubeconfig(f.Path) || f.Path != l.CertificatesDir && below(f.Path, l.CertificatesDir) {
			c.add(f.Path, "", "")
		}
	}
	return c.list
}

// trusts matches flags for files that a process uses to verify or sign other certificates.
var trusts = lazy.Regexp(`ca-?file|authority|signing|service-account`)

// add adds a file that component uses because of the flag or setting usedAs. Both are "" if
// it is not known to be used.
func (c *collection) add(file, component, usedAs string) {
	file = cmp.Or(c.l.clientFile(file), file)
	f, ok := c.l.File(file)
	if !ok || c.known[file] || c.known[f.Target] {
		return
	}
	same := func(o Cert) bool { return o.Path == file }
	if i := slices.IndexFunc(c.list, same); i >= 0 {
		if component != "" && !slices.Contains(c.list[i].Consumers, component) {
			c.list[i].Consumers = append(c.list[i].Consumers, component)
		}
		return
	}
	kind := KindPKI
	if _, err := c.l.configs.Parse(f.Data); err == nil {
		kind = KindKubeconfig
	}
	c.list = append(c.list, Cert{Name: file, Path: file, Kind: kind, RenewedBy: ByIssuer, UsedAs: usedAs, Consumers: consumers(component)})
}

// clientFile returns the file with the client certificate of a kubeconfig, or "" if it is
// embedded or missing.
func (l Layout) clientFile(file string) string {
	k, err := l.configs.Parse(l.data(file))
	if err != nil {
		return ""
	}
	_, user, err := k.Current()
	if err != nil || user.CertFile == "" || len(user.CertData) > 0 {
		return ""
	}
	return kubeconfig.Absolute(user.CertFile, file)
}

// Unrenewed reports that nothing renews one of Unmanaged, with a fix.
func (f Found) Unrenewed(now time.Time) (what, cure string) {
	leaf, users := f.Leaf(), strings.Join(f.Consumers, " and ")
	issuer := input.Clip(display.Line(cmp.Or(leaf.Issuer.CommonName, leaf.Issuer.String())))
	_, end := f.Validity()
	day := end.UTC().Format(time.DateOnly)
	tense := func(future, past string) string {
		if now.After(end) {
			return past
		}
		return future
	}
	if users == "" {
		return display.Message(tense("%s expires on %s, and kubeadm does not renew it", "%s expired on %s, and kubeadm does not renew it"), f.Path, day),
			display.Message("remove it if nothing uses it; otherwise get a new one from %s", issuer)
	}
	what = display.Message(tense("the certificate of %s in %s (%s) expires on %s, and kubeadm does not renew it", "the certificate of %s in %s (%s) expired on %s, and kubeadm does not renew it"), users, f.Path, f.UsedAs, day)
	switch {
	case users == "kubelet":
		cure = display.Message("get a new one from %s and replace the file, then 'systemctl restart kubelet'", issuer)
	case f.Name == "etcd-server" || f.Name == "etcd-peer":
		cure = display.Message("get a new one from %s and replace the file (kubespray's cluster.yml does this); etcd reloads it by itself", issuer)
	case !slices.ContainsFunc(f.Consumers, func(c string) bool { return !slices.Contains(Components(), c) }):
		cure = display.Message("get a new one from %s and replace the file; 'certbook run' restarts the components that still use the old one", issuer)
	default:
		cure = display.Message("get a new one from %s and replace the file, then restart %s", issuer, users)
	}
	return what, cure
}
