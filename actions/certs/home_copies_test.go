package certs

import (
	"context"
	"crypto/x509"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"certbook/actions/kube"
	"certbook/actions/kube/kubetest"
	"certbook/actions/node/nodetest"
	"certbook/engine"
	"certbook/engine/host/hosttest"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// TestCheckExpiryCopies finds copies of admin.conf that were not updated after its renewal,
// and no other kubeconfigs.
func TestCheckExpiryCopies(t *testing.T) {
	f := hosttest.NewFake()
	now, err := f.Now(t.Context())
	require.NoError(t, err)
	ca := nodetest.ControlPlane(t, f, now)
	admin, _ := f.File("/etc/kubernetes/admin.conf")
	client := func(cn string, by *nodetest.Pair, end time.Time) []byte {
		return []byte(nodetest.Kubeconfig(t, *by, nodetest.Issue(t, by, cn, now.Add(-nodetest.Day), end), "kubernetes", cn))
	}
	other := nodetest.Issue(t, nil, "kubernetes", now, now.Add(900*nodetest.Day))
	f.Put("/root/.kube/config", client("kubernetes-admin", &ca, now.Add(9*nodetest.Day)))
	f.Put("/home/same/.kube/config", admin.Data)
	f.Put("/home/newer/.kube/config", client("kubernetes-admin", &ca, now.Add(600*nodetest.Day)))
	f.Put("/home/someone/.kube/config", client("jane", &ca, now.Add(9*nodetest.Day)))
	f.Put("/home/elsewhere/.kube/config", client("kubernetes-admin", &other, now.Add(9*nodetest.Day)))
	f.Put("/home/damaged/.kube/config", []byte("{"))
	f.Put("/home/expired/.kube/config", client("kubernetes-admin", &ca, now.Add(-time.Hour)))

	a := &CheckExpiry{Before: schema.Duration(30 * nodetest.Day), CABefore: schema.Duration(180 * nodetest.Day), Homes: []string{"/root", "/home/*"}}
	res, err := a.Check(t.Context(), f)
	require.NoError(t, err)
	require.Equal(t, []string{"/root/.kube/config", "/home/expired/.kube/config"}, res.Outputs.(Expiry).StaleCopies)
	require.Len(t, res.Warnings, 2)
	require.Equal(t, "/root/.kube/config has an older certificate for kubernetes-admin than admin.conf, and it expires on "+
		now.Add(9*nodetest.Day).UTC().Format(time.DateOnly)+": copy admin.conf again, or add the user to kubeconfig_users", res.Warnings[0])

	a.Homes = nil
	res, err = a.Check(t.Context(), f)
	require.NoError(t, err)
	require.Empty(t, res.Warnings)

	a.Homes = []string{"/root"}
	res, err = a.Check(t.Context(), hungHomes{f})
	require.NoError(t, err, "homes are not worth a failure")
	require.Equal(t, []string{"cannot look for copies of admin.conf in /root: a home hangs"}, res.Warnings)
}

// hungHomes is a host whose home directories cannot be read.
type hungHomes struct{ *hosttest.Fake }

func (h hungHomes) ReadFiles(ctx context.Context, patterns ...string) ([]engine.File, error) {
	if slices.ContainsFunc(patterns, func(p string) bool { return strings.HasSuffix(p, "/.kube/config") }) {
		return nil, errors.New("a home hangs")
	}
	return h.Fake.ReadFiles(ctx, patterns...)
}

func (h hungHomes) LookAs(string) engine.Probe { return h }

// listing is a host that answers every request for files with the same ones.
type listing struct {
	engine.Probe
	files []engine.File
}

func (l listing) ReadFiles(context.Context, ...string) ([]engine.File, error) { return l.files, nil }

func TestWhoReadsTheKubeconfigOfAHome(t *testing.T) {
	config := []string{"/home/a/.kube/config"}
	for name, c := range map[string]struct {
		home, kubeDir engine.File
		want          map[string][]string
	}{
		"root, in its own home":                {want: map[string][]string{rootOwner: config}},
		"the owner of the home":                {home: engine.File{UID: 7}, kubeDir: engine.File{UID: 8}, want: map[string][]string{"7": config}},
		"or else the owner of .kube":           {kubeDir: engine.File{UID: 8}, want: map[string][]string{"8": config}},
		"a user, even if anybody can write":    {home: engine.File{UID: 7, Mode: 0o777}, want: map[string][]string{"7": config}},
		"not root, if anybody can write there": {home: engine.File{Mode: 0o777}, want: map[string][]string{}},
		"nor if anybody can write to .kube":    {kubeDir: engine.File{Mode: 0o777}, want: map[string][]string{}},
	} {
		c.home.Path, c.kubeDir.Path = "/home/a", "/home/a/.kube/"
		skipped := []engine.File{{Path: "/home/empty"}, {Path: "/home/open", Mode: 0o777}, {Path: "/home/open/.kube/"}}
		got, err := findHomeConfigs(t.Context(), listing{files: append(skipped, c.home, c.kubeDir)}, []string{"/home/*"})
		require.NoError(t, err)
		require.Equal(t, c.want, got, name)
	}
}

func TestCopyWithTheCAFromBeforeAnExtension(t *testing.T) {
	m := newMaster(t)
	admin, olderAdmin := m.issue("kubernetes-admin", 300), m.issue("kubernetes-admin", 100)
	template := *m.ca.Cert
	template.NotAfter = m.now.Add(-day)
	oldCA := nodetest.Pair(kubetest.Sign(t, &template, nil, m.ca.Key))
	foreignCA := nodetest.Issue(t, nil, "kubernetes", m.now, m.now.Add(day))
	found := []kube.Found{{Cert: adminConf, Chain: []*x509.Certificate{admin.Cert}}, {Cert: clusterCA, Chain: []*x509.Certificate{m.ca.Cert}}}
	for name, c := range map[string]struct {
		ca, client nodetest.Pair
		warning    string
	}{
		"the present CA":              {ca: m.ca, client: admin},
		"the CA of another cluster":   {ca: foreignCA, client: admin},
		"the old CA of another user":  {ca: oldCA, client: m.issue("jane", 300)},
		"the old CA":                  {ca: oldCA, client: admin, warning: "has an older copy of the CA than this master, and it expired on 2026-01-01"},
		"one warning if both are old": {ca: oldCA, client: olderAdmin, warning: "has an older certificate for kubernetes-admin"},
	} {
		t.Run(name, func(t *testing.T) {
			files := []engine.File{
				{Path: "/damaged", Data: []byte("{")},
				{Path: "/copy", Data: []byte(nodetest.Kubeconfig(t, c.ca, c.client, "k", "u"))},
			}
			copies := olderCopies(files, found, m.now)
			if c.warning == "" {
				require.Empty(t, copies)
				return
			}
			require.Len(t, copies, 1)
			warnings := Expiry{staleCopies: copies}.WarningsAboutCopy("/copy")
			require.Len(t, warnings, 1)
			require.Contains(t, warnings[0], c.warning)
		})
	}
}
