package secrets

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"certbook/actions/internal/issue"
	"certbook/actions/internal/kubeapi"
	"certbook/actions/kube/certificate"
	"certbook/actions/kube/kubetest"
	"certbook/actions/node/nodetest"
	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// cluster answers like a master whose Secrets have one certificate each, and counts the requests.
type cluster struct {
	engine.Probe
	secrets map[string]kubetest.Signer // The key is NAMESPACE/NAME.
	failure error
	hanging string // A request for the Secret with this name never ends.

	mu            sync.Mutex
	lists, byName int
}

func (*cluster) Path(file string) string { return file }

func (c *cluster) Query(ctx context.Context, command engine.Command) (engine.Output, error) {
	_, wanted, isByName := strings.Cut(command.Argv[len(command.Argv)-1], "metadata.name%3D")
	c.mu.Lock()
	defer c.mu.Unlock()
	if isByName {
		c.byName++
	} else {
		c.lists++
	}
	if isByName && wanted == c.hanging {
		<-ctx.Done()
		return engine.Output{}, ctx.Err()
	}
	var items, certificates []string
	for id, pair := range c.secrets {
		if namespace, name, _ := strings.Cut(id, "/"); !isByName || name == wanted {
			certificates = append(certificates, `"`+kubetest.B64(pair.Cert.Raw)+`"`)
			items = append(items, fmt.Sprintf(`{"namespace":%q,"name":%q,"fields":[{"blocks":[{"certificate":%d}]}]}`, namespace, name, len(certificates)))
		}
	}
	return engine.Output{Stdout: fmt.Appendf(nil, `{"items":[%s],"certificates":[%s]}`, strings.Join(items, ","), strings.Join(certificates, ","))}, c.failure
}

// look lets three masters with the same record look in one run.
func (c *cluster) look(t *testing.T, m Master, maySearch bool) (r Report) {
	c.lists, c.byName, m.Client = 0, 0, kubeapi.Admin(c)
	var finder Finder
	for range 3 {
		r = finder.Look(t.Context(), m, maySearch)
	}
	return r
}

func TestOnlyARenewalSearches(t *testing.T) { synctest.Test(t, onlyARenewalSearches) }

func onlyARenewalSearches(t *testing.T) {
	m := newMaster(t)
	old := m.issue(m.ca, "kubernetes-admin", 5, client)
	c := &cluster{secrets: map[string]kubetest.Signer{
		"ci/admin": old, "kube-system/calico": m.issue(m.etcd, "calico", 200, client), "shop/other": m.issue(m.ca, "jane", 5, client),
	}}
	host := Master{Found: m.found(), Now: kubetest.Noon}
	require.Zero(t, c.look(t, host, true))
	require.Zero(t, c.lists+c.byName, "nothing was ever replaced")

	host.Replaced, host.Last.IsDue = issue.Replaced{certificate.Fingerprint(old.Cert): old.Cert.NotAfter}, true
	require.Len(t, c.look(t, host, false).Untried, 1, "a check says that the search is still due")
	require.Zero(t, c.lists)
	c.failure = errors.New("refused")
	failed := c.look(t, host, true)
	require.Nil(t, failed.Search, "the next run tries again")
	require.Contains(t, fmt.Sprint(failed.Warnings), "not all Secrets were searched")
	c.failure = nil
	renewal := c.look(t, host, true)
	require.Len(t, renewal.Findings, 1)
	require.Equal(t, 2, c.lists, "kube-system, and all namespaces")

	host.Last = *renewal.Search
	require.Equal(t, Report{Findings: renewal.Findings}, c.look(t, host, true))
	require.Equal(t, []int{0, 2}, []int{c.lists, c.byName})
	c.failure = errors.New("refused")
	require.Len(t, c.look(t, host, false).Untried, 1)
	c.failure, c.secrets["ci/admin"] = nil, m.issue(m.ca, "kubernetes-admin", 365, client)
	require.Zero(t, c.look(t, host, false), "the copy was updated")

	host.Replaced = nil
	for days, findings := range map[int]int{100: 0, 190: 1, 210: 1, 240: 0} {
		host.Now = kubetest.Noon.AddDate(0, 0, days)
		require.Len(t, c.look(t, host, false).Findings, findings, "after %d days", days)
		require.Equal(t, []int{0, findings}, []int{c.lists, c.byName}, "after %d days", days)
	}
}

func TestTenantsHideNoKnownCopy(t *testing.T) { synctest.Test(t, tenantsHideNoKnownCopy) }

func tenantsHideNoKnownCopy(t *testing.T) {
	m := newMaster(t)
	old, served := m.issue(m.ca, "kubernetes-admin", 5, client), m.issue(m.etcd, "m1", 5, server, client)
	c := &cluster{secrets: map[string]kubetest.Signer{"ci/admin": old}}
	for i := range 2 * maxKnown {
		c.secrets[fmt.Sprintf("shop/%s%d", strings.Repeat("password-token.", 16), i)] = served
	}
	host := Master{Found: m.found(), Replaced: issue.Replaced{"": old.Cert.NotAfter}, Last: issue.Search{IsDue: true}, Now: kubetest.Noon}
	search := *c.look(t, host, true).Search

	disk, at := nodetest.TempHost(t)
	nodetest.Put(t, at(issue.RecordFile), `{"files":{"/admin.conf":""}}`, 0o600)
	issue.RecordSearch(t.Context(), disk, search)
	_, host.Last = issue.ReadReplaced(t.Context(), disk, nil, kubetest.Noon)
	require.Equal(t, search, host.Last, "no name damages the record")

	check := c.look(t, host, false)
	require.Len(t, check.Findings, 1)
	require.Len(t, check.Untried, 1)
	require.Equal(t, maxKnown, c.byName)

	first := slices.IndexFunc(search.Copies, func(k issue.KnownCopy) bool { return k.MayBeOfTenant })
	c.hanging = strings.TrimPrefix(string(search.Copies[first].ID), "shop/")
	check = c.look(t, host, false)
	require.Len(t, check.Findings, 1)
	require.Contains(t, check.Untried[0].Why, "more than a second")
	require.Equal(t, 2, c.byName)
}
