package renew

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"path"
	"slices"

	"certbook/actions/kube"
	"certbook/actions/kube/certificate"
	"certbook/actions/kube/kubeconfig"
	"certbook/engine"
	"certbook/schema/display"
)

// kubeadm only renews what it can read, but takes no more from the old certificate than common
// name, organizations, names and extended key usages. It looks at neither signature nor key. So a
// file that is lost, damaged or unusual is renewed like any other, after its copy was replaced by
// a stand-in that has these four.

// needsStandIn reports whether kubeadm would not make the wanted certificate from the file.
func (t *target) needsStandIn(layout kube.Layout) bool {
	if leaf := t.Leaf(); t.damage != "" || !t.names.Empty() || leaf.Subject.CommonName == "" || len(leaf.ExtKeyUsage) == 0 {
		return true
	}
	if t.Kind == kube.KindKubeconfig {
		return !plain(layout, t.Path)
	}
	return len(t.Chain) > 1 // kubeadm 1.20 wants exactly one certificate in a file
}

// plain reports whether kubeadm finds the right certificate in a kubeconfig, and all that it needs.
func plain(layout kube.Layout, file string) bool {
	f, _ := layout.File(file)
	config, _ := kubeconfig.ParseKubeconfig(f.Data) // then it has no current context
	cluster, user, err := config.Current()
	return err == nil && config.CurrentContext != "" && len(cluster.CAData) > 0 && len(user.CertData) > 0 && user.HasKey && layout.OwnContext(file) == ""
}

// standIn returns the content of the stand-in. Nothing trusts its certificate, whose key is
// discarded.
func (t *target) standIn(layout kube.Layout, ca []*x509.Certificate) ([]byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := t.template()
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	data := t.file(layout, ca, &x509.Certificate{Raw: der})
	if t.Kind == kube.KindKubeconfig {
		data = append(data, "    client-key-data: bm9uZQ==\n"...)
	}
	return data, nil
}

// template returns what kubeadm makes of the wanted certificate, with each name once.
func (t *target) template() *x509.Certificate {
	template := &x509.Certificate{Subject: t.want.Subject, KeyUsage: kubeadmUsage, ExtKeyUsage: t.want.ExtKeyUsage, DNSNames: slices.Compact(slices.Sorted(slices.Values(t.want.DNSNames)))}
	for _, ip := range t.want.IPAddresses {
		if !slices.ContainsFunc(template.IPAddresses, ip.Equal) {
			template.IPAddresses = append(template.IPAddresses, ip)
		}
	}
	return template
}

// file returns the target's file with a certificate. A kubeconfig lacks its last line, with the key.
func (t *target) file(layout kube.Layout, ca []*x509.Certificate, c *x509.Certificate) []byte {
	cert := certificate.EncodeChain([]*x509.Certificate{c})
	if t.Kind != kube.KindKubeconfig {
		return cert
	}
	encode, user := base64.StdEncoding.EncodeToString, t.want.Subject.CommonName
	return fmt.Appendf(nil, standInKubeconfig, encode(certificate.EncodeChain(ca)), layout.ServerFor(t.Path), user, user+"@kubernetes", encode(cert))
}

// standInKubeconfig takes CA, server, user, context and certificate.
const standInKubeconfig = `apiVersion: v1
kind: Config
clusters:
- name: kubernetes
  cluster:
    certificate-authority-data: %[1]s
    server: %[2]q
contexts:
- name: %[4]q
  context:
    cluster: kubernetes
    user: %[3]q
current-context: %[4]q
users:
- name: %[3]q
  user:
    client-certificate-data: %[5]s
`

// obstacle says why a file cannot be replaced without losing something else in it, and what to do
// about that; or "".
func (t *target) obstacle(layout kube.Layout, ca []*x509.Certificate) string {
	f, _ := layout.File(t.Path)
	away := moveAway(t.Path)
	for _, name := range []string{t.Path, t.KeyPath} {
		if f, _ := layout.File(name); f.Err != "" {
			return fmt.Sprintf("%s: %s; %s", name, f.Err, moveAway(name))
		}
	}
	if !t.needsStandIn(layout) && !t.signed {
		return ""
	}
	standIn, err := t.standIn(layout, ca)
	switch {
	case err != nil:
		return fmt.Sprintf("%s: %v; %s", t.Path, err, away)
	case t.Kind != kube.KindKubeconfig:
		return ""
	case layout.ServerFor(t.Path) == "":
		return "no file on this host has the address of the API server; copy " + t.Path + " from another master"
	}
	switch _, ok := kubeconfig.Successor(t.text(layout).Data, standIn, ca); {
	case ok:
	case !t.needsStandIn(layout):
		return display.Message("%s: only kubeadm can renew it, because %v; write it that way", t.Path, errFormat)
	case hasMore(f.Data):
		return display.Message("%s has other clusters or credentials, but not the lines with CA, certificate and key of %q that could be replaced; %s", t.Path, t.want.Subject.CommonName, away)
	}
	return ""
}

func moveAway(file string) string {
	return fmt.Sprintf("move it away with '%s', and run again", engine.Command{Argv: []string{"mv", file, file + ".old"}})
}

// text returns the kubeconfig whose lines are replaced. It is empty if it needs a line for the CA,
// but has none.
func (t *target) text(layout kube.Layout) kube.File {
	f, _ := layout.File(t.Path)
	config, _ := kubeconfig.ParseKubeconfig(f.Data) // a damaged one has no CA
	if cluster, _, _ := config.Current(); !cluster.HasCA && !kube.Find(kube.Inventory(layout, nil), t.Name+"/ca").Absent {
		f.Data = nil
	}
	return f
}

// hasMore reports whether a kubeconfig has entries or credentials that a generated one would lack.
func hasMore(data []byte) bool {
	k, _ := kubeconfig.ParseKubeconfig(data) // a damaged one has nothing
	return len(k.Clusters) > 1 || len(k.Users) > 1 || slices.ContainsFunc(k.Users, func(u kubeconfig.User) bool { return u.Token || u.Exec })
}

// writeStandIns replaces the copies of the targets that need it.
func (a *RenewCerts) writeStandIns(ctx context.Context, h engine.Host, layout kube.Layout) error {
	for _, t := range a.targets {
		if !t.needsStandIn(layout) {
			continue
		}
		data, err := t.standIn(layout, kube.ChainOf(kube.Inventory(layout, nil), t.CA))
		if err == nil {
			err = h.WriteFile(ctx, path.Join(a.workspace.Scratch(), t.Path), data, engine.FileOptions{})
		}
		if err != nil {
			return fmt.Errorf("%s: %w", t.Name, err)
		}
	}
	return nil
}
