package trust

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const day = 24 * time.Hour

// master returns a master with a key for each authority, one letter each.
func master(name, keys string) Host {
	h := Host{Name: name, Node: "node-" + name, Before: 30 * day}
	for i, a := range []string{"ca", "etcd-ca", "front-proxy-ca", "sa"} {
		h.Authorities = append(h.Authorities, Authority{Name: a, Path: a, Key: keys[i : i+1], Written: "2020-01-01T00:00:00Z"})
	}
	return h
}

// said returns all findings, one a line.
func said(hosts ...Host) string {
	text, verdicts := "", Judge(hosts)
	for _, h := range hosts {
		for _, f := range verdicts[h.Name].Findings {
			text += fmt.Sprintf("%s: %s: %s\n", h.Name, f.What, f.Cure)
		}
	}
	return text
}

func TestWhichMasterIsOdd(t *testing.T) {
	require.Empty(t, said(master("a", "1234"), master("b", "1234")))
	require.Empty(t, said(master("a", "1234"), master("b", "5278")), "two clusters with one etcd")
	require.Equal(t, "a: front-proxy-ca differs from that of b, c: certbook run restore-ca --set 'cas=[front-proxy-ca]' --set from=b\n",
		said(master("a", "12x4"), master("b", "1234"), master("c", "1234")))
	require.Equal(t, 2, strings.Count(said(master("a", "12x4"), master("b", "123y"), master("c", "1234")), "'cas=[front-proxy-ca,sa]' --set from=c"), "one command for all")

	for name, prefer := range map[string]func(a, b *Authority){
		"has signed":   func(_, b *Authority) { b.Signed = 3 },
		"is older":     func(_, b *Authority) { b.Written = "2019-01-01T00:00:00Z" },
		"is sound":     func(a, _ *Authority) { a.Damage, a.Signed = "cut", 3 },
		"lasts longer": func(a, b *Authority) { b.Key, b.SHA256, b.NotAfter = a.Key, "new", "2040-01-01T00:00:00Z" },
	} {
		a, b := master("a", "1234"), master("b", "x234")
		prefer(&a.Authorities[0], &b.Authorities[0])
		require.Regexp(t, "^a: .*from=b\n$", said(a, b), name)
	}
}
