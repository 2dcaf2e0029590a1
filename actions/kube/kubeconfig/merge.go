package kubeconfig

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"

	"certbook/actions/kube/certificate"
	"certbook/actions/kube/input"

	"gopkg.in/yaml.v3"
)

// MergeOptions are the options of MergeUser.
type MergeOptions struct {
	User string              // name of the entry in dst; "" to find it by certificate
	CA   []*x509.Certificate // CAs of the cluster; by default the one in src

	// SameHost says that both files are used on one host, where equal URLs mean the same server.
	SameHost bool

	// IsDropped reports whether a rotation has dropped a CA, which dst then no longer trusts. It may be nil.
	IsDropped func(*x509.Certificate) bool
}

// MergeUser copies the client certificate and key of the current user of src, a kubeconfig
// such as admin.conf, to the same user in dst, in place of any paths to them. That user keeps
// its token or password. An outdated or damaged copy of the CA in that user's cluster is replaced
// too. The rest of dst is unchanged byte for byte if its layout allows that;
// otherwise values, order and comments are preserved.
//
// The user in dst is the one in opt, or every user whose certificate has the same common
// name, groups and CA; the name of the entry does not matter. Errors wrap ErrNoUser and
// errAmbiguousUser. Both documents may be redacted, but then the result is only useful for
// comparison.
func MergeUser(dst, src []byte, opt MergeOptions) ([]byte, error) {
	from, err := ParseKubeconfig(src)
	if err != nil {
		return nil, fmt.Errorf("source %v", err)
	}
	cluster, user, err := from.Current()
	if err != nil {
		return nil, fmt.Errorf("source %v", err)
	}
	leaf, err := user.Leaf()
	if err != nil {
		return nil, fmt.Errorf("source kubeconfig: %v", err)
	}
	root, err := hostLimits.parse(src)
	if err != nil {
		return nil, err
	}
	entry, err := userEntry(user.Name)(newTree(root))
	if err != nil {
		return nil, err
	}
	key := input.Text(entry, "client-key-data")
	if err := keyFits(user.CertData, key); err != nil {
		return nil, fmt.Errorf("source kubeconfig: user %q: %v", input.Clip(user.Name), err)
	}
	to, err := ParseKubeconfig(dst)
	if err != nil {
		return nil, fmt.Errorf("destination %v", err)
	}
	ca := opt.CA
	if len(ca) == 0 {
		if ca, err = certificate.ParseChain(cluster.CAData); err != nil {
			return nil, fmt.Errorf("source kubeconfig: cluster %q: CA: %v", input.Clip(cluster.Name), err)
		}
	}
	entries := []locate{userEntry(opt.User)}
	if opt.User == "" {
		if entries, err = to.matchUsers(leaf, ca); err != nil && opt.SameHost {
			entries = to.copiesOf(cluster, user, leaf.Subject.CommonName)
		}
		if len(entries) == 0 {
			return nil, err
		}
	}
	var edits []edit
	for _, entry := range entries {
		edits = append(edits, edit{
			find:   entry,
			set:    []pair{{certData, base64.StdEncoding.EncodeToString(user.CertData)}, {keyData, key}},
			remove: []string{certFile, keyFile},
		})
	}
	if dst, err = hostLimits.apply(dst, edits...); err != nil {
		return nil, err
	}
	return refreshCA(dst, user.CertData, cluster, ca, opt.IsDropped)
}

// keyFits returns an error if a key does not match the certificate. A redacted key cannot be
// checked.
func keyFits(cert []byte, key string) error {
	switch key {
	case Redacted:
		return nil
	case "":
		return errors.New("no client-key-data")
	}
	if _, err := tls.X509KeyPair(cert, decoded(key)); err != nil {
		return errors.New("its private key does not match its certificate")
	}
	return nil
}

// userEntry finds the mapping of the only user with that name.
func userEntry(name string) locate {
	return func(t tree) (*yaml.Node, error) {
		users := t.named("user", name)
		if len(users) == 0 {
			return nil, fmt.Errorf("kubeconfig: %w: %q", ErrNoUser, input.Clip(name))
		}
		if len(users) > 1 {
			return nil, fmt.Errorf("kubeconfig: %w: %q", errAmbiguousUser, input.Clip(name))
		}
		return settingsOfUser(users[0])
	}
}

// userAt finds the mapping of a user by its index.
func userAt(i int) locate {
	return func(t tree) (*yaml.Node, error) {
		users := input.Items(t.root, "users")
		if i >= len(users) {
			return nil, fmt.Errorf("kubeconfig: %w", ErrNoUser)
		}
		return settingsOfUser(users[i])
	}
}

func settingsOfUser(entry *yaml.Node) (*yaml.Node, error) {
	m := input.Get(entry, "user")
	if m == nil || m.Kind != yaml.MappingNode {
		return nil, fmt.Errorf("kubeconfig: user %q is empty", input.Clip(input.Text(entry, "name")))
	}
	return m, nil
}
