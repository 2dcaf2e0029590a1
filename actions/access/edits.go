package access

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"time"

	"certbook/actions/internal/signer"
	"certbook/actions/kube"
	"certbook/actions/kube/certificate"
	"certbook/actions/kube/kubeconfig"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
)

// edit is a change of one entry.
type edit struct {
	engine.Change
	grant *grant // the credentials that it needs, if any
	apply func(data []byte, c credentials) ([]byte, error)
}

// grant is where credentials come from: a file of the master, or else the CA.
type grant struct {
	admin kube.Found
	identity
}

// editor finds what a file needs.
type editor struct {
	Request
	master
	file

	edits    []edit
	findings []engine.Finding
}

const (
	year = 365 * 24 * time.Hour
	due  = 30 * 24 * time.Hour
)

// isOurs reports whether the entry of a cluster is for this one. If its CA is damaged, its users tell.
func (e *editor) isOurs(c kubeconfig.Cluster) bool {
	if has := e.trusted(c); len(has) > 0 || !c.HasCA && c.CAFile == "" {
		return slices.ContainsFunc(has, e.knows)
	}
	return slices.ContainsFunc(e.Users, func(u kubeconfig.User) bool {
		return e.signerOf(e.leaf(u)) != nil && slices.ContainsFunc(e.Contexts, func(x kubeconfig.Context) bool { return x.Cluster == c.Name && x.User == u.Name })
	})
}

// concerned reports whether the file has the context that was asked for, or without one, anything of
// this cluster.
func (e *editor) concerned() bool {
	if e.Context != "" {
		return slices.ContainsFunc(e.Contexts, func(c kubeconfig.Context) bool { return c.Name == e.Context })
	}
	return slices.ContainsFunc(e.Clusters, e.isOurs) || slices.ContainsFunc(e.Users, func(u kubeconfig.User) bool { return e.signerOf(e.leaf(u)) != nil })
}

// update finds the edits for a file that is concerned, and reports whether it has the user that was
// asked for.
func (e *editor) update() (found bool, err error) {
	if e.Context != "" {
		return true, e.takeOver()
	}
	for _, c := range e.Clusters {
		if e.isOurs(c) {
			e.updateCluster(c)
		}
	}
	for _, u := range e.Users {
		leaf := e.leaf(u)
		if e.signerOf(leaf) == nil {
			continue
		}
		if g := e.grantFor(leaf); g.name == leaf.Subject.CommonName {
			found = true
			e.updateUser(u, g)
		} else if e.User == "" && isDue(leaf, e.now) {
			renew := engine.Command{Argv: []string{"certbook", "kubeconfig", "--user", commonName(leaf), "--kubeconfig", e.name}}.Line() + e.Flags
			e.findings = append(e.findings, engine.Finding{
				What: display.Message("the certificate of user %q in %s %s, and is no copy of admin.conf", u.Name, e.name, expiry(leaf)),
				Cure: renew,
			})
		}
	}
	return found || e.User == "", nil // who logs in otherwise has not asked for the administrator's key
}

// takeOver makes a context one of this cluster, although nothing may show that it was, as after a
// rotation of the CA.
func (e *editor) takeOver() error {
	named := e.Kubeconfig
	named.CurrentContext = e.Context
	c, u, err := named.Current()
	if err != nil {
		return e.unusable(err)
	}
	if u.Exec {
		return display.Errorf("%s: context %q gets its credentials from a program; add another context with --context NAME", e.name, e.Context)
	}
	g := e.grantFor(e.leaf(u))
	if name := commonName(e.leaf(u)); e.User == "" && name != "" && name != g.name {
		return display.Errorf("%s: context %q is for the user %q, not for the administrator; say so with --user", e.name, e.Context, name)
	}
	for _, other := range e.Contexts {
		if other.User == u.Name && other.Cluster != c.Name && e.signerOf(e.leaf(u)) == nil {
			return display.Errorf("%s: context %q shares its user with context %q of another cluster; add another context with --context NAME", e.name, e.Context, other.Name)
		}
	}
	if !c.Insecure { // which kubectl does not allow with a CA
		e.updateCluster(c)
	}
	e.updateUser(u, g)
	return nil
}

// updateCluster gives an entry the present CAs. It keeps the others that an entry of this cluster has,
// such as that of a proxy.
func (e *editor) updateCluster(c kubeconfig.Cluster) {
	subject := display.Message("cluster %q", c.Name)
	if e.Server != "" && c.Server != e.Server {
		e.add(engine.Change{Subject: subject, From: c.Server, To: e.Server}, nil, func(data []byte, _ credentials) ([]byte, error) {
			return kubeconfig.SetServer(data, c.Name, e.Server)
		})
	}
	has := e.trusted(c)
	if !slices.ContainsFunc(e.own(), func(ca *x509.Certificate) bool { return !slices.ContainsFunc(has, ca.Equal) }) {
		return
	}
	from, bundle := display.Message("another CA"), slices.Clone(e.ca.Chain)
	if e.isOurs(c) {
		from = display.Message("an earlier copy of the CA")
		bundle = append(bundle, slices.DeleteFunc(has, func(ca *x509.Certificate) bool { return e.knows(ca) || slices.ContainsFunc(e.ca.Chain, ca.Equal) })...)
	}
	e.add(engine.Change{Subject: subject, From: from, To: display.Message("the CA that %s", e.ca.Expiry())}, nil, func(data []byte, _ credentials) ([]byte, error) {
		return kubeconfig.SetCA(data, c.Name, certificate.EncodeChain(bundle))
	})
}

// grantFor returns the credentials for an entry with a certificate, which may be nil.
func (e *editor) grantFor(old *x509.Certificate) *grant {
	if e.User == "" {
		g := &grant{admin: e.admins[0]}
		if super := e.admins[len(e.admins)-1]; old != nil && commonName(super.Leaf()) == commonName(old) && commonName(g.admin.Leaf()) != commonName(old) {
			g.admin = super
		}
		g.name = cmp.Or(commonName(g.admin.Leaf()), "kubernetes-admin")
		return g
	}
	id := identity{e.User, e.Groups, cmp.Or(e.Validity, year)}
	if commonName(old) == e.User && e.Groups == nil {
		id.groups = old.Subject.Organization
	}
	if commonName(old) == e.User && e.Validity == 0 {
		id.validity = max(lifetime(old), shortest)
	}
	id.groups = slices.Compact(slices.Sorted(slices.Values(id.groups)))
	return &grant{identity: id}
}

// updateUser gives an entry new credentials, unless its own are as good.
func (e *editor) updateUser(u kubeconfig.User, g *grant) {
	old, from := e.leaf(u), "missing"
	if old != nil {
		from = expiry(old)
	}
	if commonName(old) == g.name && e.hasKey(u) && e.asGood(old, g) {
		return
	}
	e.add(engine.Change{Subject: display.Message("user %q", u.Name), From: from, To: e.describe(g)}, g, func(data []byte, c credentials) ([]byte, error) {
		return kubeconfig.SetCredentials(data, u.Name, c.cert, c.key)
	})
}

// asGood reports whether a certificate with the right name need not be replaced.
func (e *editor) asGood(old *x509.Certificate, g *grant) bool {
	if e.User == "" {
		admin := g.admin.Leaf()
		return admin != nil && e.now.Before(old.NotAfter) && e.signerOf(old) == e.signerOf(admin) && !old.NotAfter.Before(admin.NotAfter)
	}
	if e.signerOf(old) != e.ca.Leaf() || !slices.Equal(slices.Sorted(slices.Values(old.Subject.Organization)), g.groups) {
		return false
	}
	if old.NotAfter.Equal(signer.End(e.ca.Leaf(), e.now, g.validity)) { // with the CA
		return true
	}
	return (lifetime(old)-g.validity).Abs() < time.Minute && !isDue(old, e.now)
}

// describe says what a grant gives.
func (e *editor) describe(g *grant) string {
	if e.User == "" {
		return display.Message("the certificate of %s, which %s", g.admin.Name, g.admin.Expiry())
	}
	subject := g.name
	if len(g.groups) > 0 {
		subject += " (" + strings.Join(g.groups, ", ") + ")"
	}
	end := signer.End(e.ca.Leaf(), e.now, g.validity).UTC()
	if end.Equal(e.ca.Leaf().NotAfter) {
		return display.Message("a certificate for %s until the CA ends, on %s", subject, end.Format(time.DateOnly))
	}
	return display.Message("a certificate for %s, valid for %s", subject, schema.Duration(g.validity))
}

// addContext adds a context and its user, and the cluster unless the file has it.
func (e *editor) addContext() error {
	var taken []string
	for _, c := range e.Contexts {
		taken = append(taken, c.Name, c.Cluster, c.User)
	}
	for _, c := range e.Clusters {
		taken = append(taken, c.Name)
	}
	for _, u := range e.Users {
		taken = append(taken, u.Name)
	}
	free := func(name string) string {
		unique := name
		for n := 2; slices.Contains(taken, unique); n++ {
			unique = fmt.Sprintf("%s-%d", name, n)
		}
		return unique
	}
	g, server := e.grantFor(nil), cmp.Or(e.Server, e.server())
	c := kubeconfig.Context{Cluster: free(cmp.Or(e.Cluster, "kubernetes")), User: free(g.name)}
	known := slices.IndexFunc(e.Clusters, e.isOurs)
	if known >= 0 {
		c.Cluster, server = e.Clusters[known].Name, cmp.Or(e.Server, e.Clusters[known].Server)
	} else if err := e.checkTwin(server); err != nil {
		return err
	}
	c.Name = cmp.Or(e.Context, free(g.name+"@"+c.Cluster))
	e.add(engine.Change{Subject: display.Message("context %q", c.Name), From: "missing", To: display.Message("%s, at %s", e.describe(g), server)}, g, func(data []byte, own credentials) (_ []byte, err error) {
		if data, err = kubeconfig.Add(data, c); err == nil && known < 0 {
			if data, err = kubeconfig.SetServer(data, c.Cluster, server); err == nil {
				data, err = kubeconfig.SetCA(data, c.Cluster, certificate.EncodeChain(e.ca.Chain))
			}
		}
		if err != nil {
			return nil, err
		}
		return kubeconfig.SetCredentials(data, c.User, own.cert, own.key)
	})
	return nil
}

// checkTwin returns an error if a context has the address of this cluster, but not its CA. Only the
// user knows whether it is this one before a rotation, or another one.
func (e *editor) checkTwin(server string) error {
	for _, x := range e.Contexts {
		if e.Context == "" && slices.ContainsFunc(e.Clusters, func(c kubeconfig.Cluster) bool { return c.Name == x.Cluster && c.Server == server }) {
			return display.Errorf("%s: context %q has the address of this cluster, but another CA; to replace its CA and certificate, add %s; to add a context, give a new name instead",
				e.name, x.Name, engine.Command{Argv: []string{"--context", x.Name}}.Line())
		}
	}
	return nil
}

func (e *editor) add(c engine.Change, g *grant, apply func([]byte, credentials) ([]byte, error)) {
	c.Controller, c.After = e.name, map[string]string{"file": e.name}
	e.edits = append(e.edits, edit{c, g, apply})
}

func commonName(c *x509.Certificate) string {
	if c == nil {
		return ""
	}
	return c.Subject.CommonName
}

func expiry(c *x509.Certificate) string { return kube.Found{Chain: []*x509.Certificate{c}}.Expiry() }

// lifetime returns the validity with which a certificate was issued.
func lifetime(c *x509.Certificate) time.Duration {
	return c.NotAfter.Sub(c.NotBefore) - signer.Backdate
}

// isDue reports whether a certificate ends within 30 days, or a short one within a third of its life.
func isDue(c *x509.Certificate, now time.Time) bool {
	return c.NotAfter.Sub(now) < min(due, lifetime(c)/3)
}
