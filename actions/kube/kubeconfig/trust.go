package kubeconfig

import (
	"bytes"
	"crypto/x509"
	"encoding/base64"
	"slices"

	"certbook/actions/kube/certificate"
	"certbook/actions/kube/input"

	"gopkg.in/yaml.v3"
)

// refreshCA gives a new copy of the CA to the clusters in which a certificate is used. A copy
// that is damaged or an earlier certificate of the same CA is replaced. Another CA is only
// replaced for the server of src, whose own copy shows that ca is right; elsewhere it may be that
// of a proxy. A copy that has the present CA only loses those that a rotation has dropped.
func refreshCA(dst, cert []byte, src Cluster, ca []*x509.Certificate, isDropped func(*x509.Certificate) bool) ([]byte, error) {
	k, err := ParseKubeconfig(dst)
	if err != nil || !trustsSigner(src, ca) {
		return dst, err
	}
	var edits []edit
	for i, c := range k.Clusters {
		entry := func(t tree) (*yaml.Node, error) {
			return input.Get(input.Items(t.root, "clusters")[i], "cluster"), nil
		}
		used := slices.ContainsFunc(k.Contexts, func(x Context) bool {
			u, _ := k.user(x.User)
			return x.Cluster == c.Name && bytes.Equal(u.CertData, cert)
		})
		if !used || !c.HasCA {
			continue
		}
		bundle, _ := certificate.ParseChain(c.CAData) // empty if it is damaged
		fresh := src.CAData
		if trustsSigner(c, ca) {
			if isDropped == nil || !slices.ContainsFunc(bundle, isDropped) {
				continue
			}
			fresh = certificate.EncodeChain(slices.DeleteFunc(bundle, isDropped))
		} else if at := slices.IndexFunc(bundle, func(old *x509.Certificate) bool { return certificate.HasKeyOf(old.RawSubjectPublicKeyInfo, ca[0]) }); at >= 0 {
			bundle[at] = ca[0]
			fresh = certificate.EncodeChain(bundle)
		} else if len(bundle) > 0 && c.Server != src.Server && !slices.ContainsFunc(ca, bundle[0].Equal) { // that is the old CA of a rotation
			continue
		}
		edits = append(edits, edit{find: entry, set: []pair{{caData, base64.StdEncoding.EncodeToString(fresh)}}})
	}
	return hostLimits.apply(dst, edits...)
}

// copiesOf finds the users that were copied from another kubeconfig, although their certificate no
// longer shows it, because it is damaged or from an earlier CA. They have the same name, and are
// only used for the same server.
func (k Kubeconfig) copiesOf(cluster Cluster, user User, commonName string) (found []locate) {
	for i, u := range k.Users {
		var servers []string
		for _, x := range k.Contexts {
			if c, _ := k.cluster(x.Cluster); x.User == u.Name {
				servers = append(servers, c.Server)
			}
		}
		leaf, err := u.Leaf()
		isSameEntry := u.Name == user.Name && u.HasKey
		mayBeSameClient := err != nil || leaf.Subject.CommonName == commonName
		isOnlyForServer := slices.Equal(slices.Compact(servers), []string{cluster.Server})
		if isSameEntry && mayBeSameClient && isOnlyForServer {
			found = append(found, userAt(i))
		}
	}
	return found
}
