package access

import (
	"crypto/x509"
	"fmt"

	"certbook/actions/kube/certificate"
	"certbook/actions/kube/kubeconfig"
)

// fileList is the kubeconfigs that kubectl reads together, in its order.
//
// kubectl merges them by name. It takes each cluster, user and context from the first file that has an entry
// with that name, and ignores the later ones. So a context can use a cluster or a user of another file.
type fileList []*file

// clusterEntry, userEntry and contextEntry are entries together with the file that has them.
type (
	clusterEntry struct {
		kubeconfig.Cluster
		file *file
	}
	userEntry struct {
		kubeconfig.User
		file *file
	}
	contextEntry struct {
		kubeconfig.Context
		file *file
	}
)

// cas returns the CAs that the entry trusts.
func (c clusterEntry) cas() []*x509.Certificate { return c.file.trusted(c.Cluster) }

// namesCA reports whether the entry has a CA of its own, readable or not.
func (c clusterEntry) namesCA() bool { return c.HasCA || c.CAFile != "" }

// certificate returns the user's client certificate, or nil.
func (u userEntry) certificate() *x509.Certificate {
	if u.file == nil {
		return nil
	}
	return u.file.leaf(u.User)
}

// isSignedBy reports whether one of the CAs has signed the user's certificate.
func (u userEntry) isSignedBy(cas []*x509.Certificate) bool {
	client := u.certificate()
	return client != nil && certificate.SignedBy(client, cas) != nil
}

// usersOf returns the users that the contexts in the file of a cluster combine with it. Each is taken from that
// file if it has one, even if kubectl ignores it.
func (l fileList) usersOf(cluster clusterEntry) (users []userEntry) {
	ownFileFirst := append(fileList{cluster.file}, l...)
	for _, context := range cluster.file.Contexts {
		if u, exists := ownFileFirst.user(context.User); exists && context.Cluster == cluster.Name {
			users = append(users, u)
		}
	}
	return users
}

// clusters returns the clusters of all files, also those that kubectl ignores.
func (l fileList) clusters() (all []clusterEntry) {
	for _, f := range l {
		for _, c := range f.Clusters {
			all = append(all, clusterEntry{c, f})
		}
	}
	return all
}

// users returns the users of all files, also those that kubectl ignores.
func (l fileList) users() (all []userEntry) {
	for _, f := range l {
		for _, u := range f.Users {
			all = append(all, userEntry{u, f})
		}
	}
	return all
}

// contexts returns the contexts that kubectl uses.
func (l fileList) contexts() (used []contextEntry) {
	seen := map[string]bool{}
	for _, f := range l {
		for _, c := range f.Contexts {
			if !seen[c.Name] {
				used = append(used, contextEntry{c, f})
			}
			seen[c.Name] = true
		}
	}
	return used
}

// cluster returns the entry that kubectl uses for a name.
func (l fileList) cluster(name string) (clusterEntry, bool) {
	for _, f := range l {
		for _, c := range f.Clusters {
			if c.Name == name {
				return clusterEntry{c, f}, true
			}
		}
	}
	return clusterEntry{}, false
}

// user returns the entry that kubectl uses for a name.
func (l fileList) user(name string) (userEntry, bool) {
	for _, f := range l {
		for _, u := range f.Users {
			if u.Name == name {
				return userEntry{u, f}, true
			}
		}
	}
	return userEntry{}, false
}

// context returns the entry that kubectl uses for a name.
func (l fileList) context(name string) (contextEntry, bool) {
	for _, c := range l.contexts() {
		if c.Name == name {
			return c, true
		}
	}
	return contextEntry{}, false
}

// currentContext returns the name of the context that kubectl uses by default, or "".
func (l fileList) currentContext() string {
	for _, f := range l {
		if f.CurrentContext != "" {
			return f.CurrentContext
		}
	}
	return ""
}

// freeName returns a name that no entry of any file has or refers to. It is the wanted name, with a
// number if necessary.
func (l fileList) freeName(wanted string) string {
	taken := map[string]bool{}
	for _, f := range l {
		for _, c := range f.Contexts {
			taken[c.Name], taken[c.Cluster], taken[c.User] = true, true, true
		}
		for _, c := range f.Clusters {
			taken[c.Name] = true
		}
		for _, u := range f.Users {
			taken[u.Name] = true
		}
	}
	name := wanted
	for n := 2; taken[name]; n++ {
		name = fmt.Sprintf("%s-%d", wanted, n)
	}
	return name
}
