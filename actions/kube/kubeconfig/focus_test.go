package kubeconfig

import (
	"crypto/x509"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/actions/kube/kubetest"
)

func TestContextOfFindsTheAdministratorOfThisCluster(t *testing.T) {
	ca, other := kubetest.NewCA(t, "kubernetes"), kubetest.NewCA(t, "kubernetes")
	certificateOf := func(ca kubetest.Signer, name string) []byte {
		return kubetest.Issue(t, ca, kubetest.Leaf(t, name)).PEM()
	}
	renamed := User{Name: "renamed", CertData: certificateOf(ca, "admin")}
	foreign := User{Name: "foreign", CertData: certificateOf(other, "admin")}
	colleague := User{Name: "colleague", CertData: certificateOf(ca, "bob")}
	damaged := User{Name: "admin"}
	inFile := User{Name: "file", CertFile: "/a.crt"}
	token := User{Name: "token", Token: true}
	for name, c := range map[string]struct {
		current, other User
		want           string
	}{
		"the current one fits":               {renamed, damaged, ""},
		"both fit":                           {User{Name: "copy", CertData: renamed.CertData}, renamed, ""},
		"the current one is of another CA":   {foreign, renamed, "renamed"},
		"the current one is of another user": {colleague, renamed, "renamed"},
		"a damaged one with the name":        {token, damaged, "admin"},
		"the current one may fit as well":    {inFile, damaged, ""},
		"no other one has name and CA":       {token, foreign, ""},
	} {
		k := Kubeconfig{CurrentContext: c.current.Name, Clusters: []Cluster{{}}, Users: []User{c.current, c.other}}
		for _, user := range k.Users {
			k.Contexts = append(k.Contexts, Context{Name: user.Name, User: user.Name})
		}
		require.Equal(t, c.want, k.ContextOf("admin", []*x509.Certificate{ca.Cert}), name)
	}
}

func TestContextOfLeavesAnotherClusterForAnAdministratorWithAnotherName(t *testing.T) {
	ca, other := kubetest.NewCA(t, "kubernetes"), kubetest.NewCA(t, "kubernetes")
	k := Kubeconfig{
		CurrentContext: "theirs",
		Clusters:       []Cluster{{Name: "theirs", CAData: other.PEM()}, {Name: "ours", CAData: ca.PEM()}},
		Contexts:       []Context{{"theirs", "theirs", "theirs"}, {"ours", "ours", "ours"}},
		Users: []User{
			{Name: "theirs", CertData: kubetest.Issue(t, other, kubetest.Leaf(t, "kubernetes-admin")).PEM()},
			{Name: "ours", CertData: kubetest.Issue(t, ca, kubetest.Leaf(t, "admin")).PEM()},
		},
	}
	require.Equal(t, "ours", k.ContextOf("kubernetes-admin", []*x509.Certificate{ca.Cert}))
	k.Contexts[0].Cluster = "ours"
	require.Empty(t, k.ContextOf("kubernetes-admin", []*x509.Certificate{ca.Cert}), "the current user needs a repair")
}
