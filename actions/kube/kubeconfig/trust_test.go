package kubeconfig

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/actions/kube/kubetest"
)

func TestWhichCopiesOfTheCAAMergeReplaces(t *testing.T) {
	ca, proxy := kubetest.NewCA(t, "kubernetes"), kubetest.NewCA(t, "proxy")
	earlier, dropped := kubetest.Sign(t, ca.Cert, nil, ca.Key), kubetest.NewCA(t, "kubernetes")
	admin := func() kubetest.Signer { return kubetest.Issue(t, ca, kubetest.Leaf(t, "admin")) }
	src := kubetest.Kubeconfig("https://api", ca, admin(), Redacted)
	for name, c := range map[string]struct {
		server       string
		copied, want []byte
	}{
		"an earlier certificate of the CA": {"https://proxy", slices.Concat(earlier.PEM(), proxy.PEM()), slices.Concat(ca.PEM(), proxy.PEM())},
		"a damaged copy":                   {"https://proxy", []byte("x"), ca.PEM()},
		"another CA for the same server":   {"https://api", proxy.PEM(), ca.PEM()},
		"another CA for another server":    {"https://proxy", proxy.PEM(), proxy.PEM()},
		"a CA that was dropped":            {"https://api", slices.Concat(ca.PEM(), dropped.PEM(), proxy.PEM()), slices.Concat(ca.PEM(), proxy.PEM())},
	} {
		dst := strings.NewReplacer(
			kubetest.B64(ca.PEM()), kubetest.B64(c.copied),
			"clusters:\n", "clusters:\n- {name: unused, cluster: {certificate-authority-data: eA==}}\n",
		).Replace(string(kubetest.Kubeconfig(c.server, ca, admin(), Redacted)))
		merged, err := MergeUser([]byte(dst), src, MergeOptions{IsDropped: dropped.Cert.Equal})
		require.NoError(t, err, name)
		clusters := parse(t, merged).Clusters
		require.Equal(t, "x", string(clusters[0].CAData), name)
		require.Equal(t, c.want, clusters[1].CAData, name)
	}
}

func TestACopyFromAnEarlierCAIsKnownByItsNameAndServer(t *testing.T) {
	ca, earlier := kubetest.NewCA(t, "kubernetes"), kubetest.NewCA(t, "kubernetes")
	src := kubetest.Kubeconfig("https://api", ca, kubetest.Issue(t, ca, kubetest.Leaf(t, "admin")), Redacted)
	old := kubetest.Issue(t, earlier, kubetest.Leaf(t, "admin"))
	copied := string(kubetest.Kubeconfig("https://api", earlier, old, Redacted))
	withCertificate := func(pem []byte) string { return strings.Replace(copied, kubetest.B64(old.PEM()), kubetest.B64(pem), 1) }
	for name, c := range map[string]struct {
		dst              string
		sameHost, merges bool
	}{
		"on the same host":      {copied, true, true},
		"a damaged certificate": {withCertificate([]byte("x")), true, true},
		"on another host":       {copied, false, false},
		"another server":        {strings.Replace(copied, "https://api", "https://other", 1), true, false},
		"another entry":         {strings.ReplaceAll(copied, ": admin\n", ": bob\n"), true, false},
		"another client":        {withCertificate(kubetest.Issue(t, earlier, kubetest.Leaf(t, "bob")).PEM()), true, false},
		"a key in a file":       {strings.Replace(copied, "client-key-data", "client-key", 1), true, false},
	} {
		_, err := MergeUser([]byte(c.dst), src, MergeOptions{SameHost: c.sameHost})
		require.Equal(t, c.merges, err == nil, "%s: %v", name, err)
	}
}
