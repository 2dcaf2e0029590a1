package certs

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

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
