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
	require.Empty(t, res.Warnings)
	require.Len(t, res.Findings, 1, "the renewal that follows updates root's")
	require.Equal(t, "/home/expired/.kube/config has a copy of admin.conf that expired on "+now.Add(-time.Hour).UTC().Format(time.DateOnly), res.Findings[0].What)

	a.Homes = nil
	res, err = a.Check(t.Context(), f)
	require.NoError(t, err)
	require.Empty(t, res.Findings)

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
		endsWithCA bool
	}{
		"the present CA":             {ca: m.ca, client: admin},
		"the CA of another cluster":  {ca: foreignCA, client: admin},
		"the old CA of another user": {ca: oldCA, client: m.issue("jane", 300)},
		"the old CA":                 {ca: oldCA, client: admin, endsWithCA: true},
		"both are old":               {ca: oldCA, client: olderAdmin, endsWithCA: true},
	} {
		t.Run(name, func(t *testing.T) {
			copied, _ := copyIn(engine.File{Path: "/copy", Data: []byte(nodetest.Kubeconfig(t, c.ca, c.client, "k", "u"))}, found)
			require.Equal(t, c.endsWithCA, copied.isOlder)
			if c.endsWithCA {
				require.Equal(t, "/copy has an older copy of the CA, which expired on 2026-01-01", copied.describe("/copy", m.now))
			}
		})
	}
}

func TestWhichCopiesAreReported(t *testing.T) {
	now := time.Now()
	knowsUsers := CheckExpiry{Before: schema.Duration(30 * day), Users: []string{}, Final: true}
	beforeRenewal, withoutUsers := knowsUsers, knowsUsers
	beforeRenewal.Final, withoutUsers.Users = false, nil
	for name, c := range map[string]struct {
		step                           CheckExpiry
		daysLeft                       time.Duration
		isOlder, isUpdated, isReported bool
	}{
		"not due":                               {step: knowsUsers, daysLeft: 31, isOlder: true},
		"due":                                   {step: knowsUsers, daysLeft: 29, isOlder: true, isReported: true},
		"due with admin.conf":                   {step: knowsUsers, daysLeft: 29, isReported: true},
		"expired":                               {step: knowsUsers, daysLeft: -29, isOlder: true, isReported: true},
		"abandoned":                             {step: knowsUsers, daysLeft: -31, isOlder: true},
		"perhaps of a listed user":              {step: withoutUsers, daysLeft: 29},
		"left behind, whoever is listed":        {step: withoutUsers, daysLeft: 29, isOlder: true, isReported: true},
		"of an administrator":                   {step: knowsUsers, daysLeft: 29, isOlder: true, isUpdated: true, isReported: true},
		"of an administrator, with admin.conf":  {step: knowsUsers, daysLeft: 29, isUpdated: true},
		"of an administrator, before a renewal": {step: beforeRenewal, daysLeft: 29, isOlder: true, isUpdated: true},
	} {
		copied := homeCopy{end: now.Add(c.daysLeft * day), isOlder: c.isOlder}
		require.Equal(t, c.isReported, c.step.reportsCopy(copied, c.isUpdated, now), name)
	}
}

func TestACopyThatOutlastsAdminConfIsNotReplaced(t *testing.T) {
	m := newMaster(t)
	found := []kube.Found{
		{Cert: adminConf, Chain: []*x509.Certificate{m.issue("kubernetes-admin", 300).Cert}},
		{Cert: clusterCA, Chain: []*x509.Certificate{m.ca.Cert}},
	}
	for days, outlasts := range map[int]bool{10: false, 301: false, 3000: true} {
		copied, isCopy := copyIn(engine.File{Data: []byte(nodetest.Kubeconfig(t, m.ca, m.issue("kubernetes-admin", days), "k", "u"))}, found)
		require.True(t, isCopy)
		require.Equal(t, outlasts, copied.outlastsOriginal, days)
	}
}
