package schema_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/schema"
)

// withGroups returns an inventory of the hosts a, b and c. Each group is written as "NAME HOST...".
func withGroups(t *testing.T, groups ...string) *schema.Inventory {
	t.Helper()
	var entries []string
	for _, group := range groups {
		words := strings.Fields(group)
		entries = append(entries, words[0]+": {hosts: ["+strings.Join(words[1:], ", ")+"]}")
	}
	return parseInventory(t, "version: 1\nhosts: {a: , b: , c: }\ngroups: {"+strings.Join(entries, ", ")+"}\n")
}

func TestRolesAreFoundByTheNamesOfGroups(t *testing.T) {
	for _, c := range []struct {
		name   string
		groups []string
		role   string
		want   []string
	}{
		{"a plain name", []string{"K8s-Masters a b"}, "masters", []string{"a", "b"}},
		{"an empty group of that name", []string{"masters", "k8s_masters a"}, "masters", []string{"a"}},
		{"an empty group beside it", []string{"first_master a", "other_masters b", "old_masters"}, "masters", []string{"a", "b"}},
		{"a plain name that contains the others", []string{"k8s_masters a b", "seoul_masters a"}, "masters", []string{"a", "b"}},
		{"a plain name that lacks a host", []string{"k8s_masters a", "seoul_masters b"}, "masters", nil},
		{"the first master and those that joined", []string{"first_master a", "other_masters b"}, "masters", []string{"a", "b"}},
		{"the masters of one site", []string{"seoul_masters a"}, "masters", nil},
		{"another product", []string{"k8s_redis_master a"}, "masters", nil},
		{"controllers alone", []string{"controllers a"}, "masters", nil},
		{"controllers with workers", []string{"controllers a", "workers b"}, "masters", []string{"a"}},
		{"controllers beside masters of a site", []string{"controllers a", "workers b", "seoul_masters c"}, "masters", nil},
		{"nodes without the masters", []string{"masters a", "kube_node a b"}, "workers", []string{"b"}},
		{"nodes beside all nodes", []string{"master a", "node b", "all-nodes a b c"}, "workers", []string{"b"}},
		{"only all nodes", []string{"master a", "all_nodes a b"}, "workers", []string{"b"}},
		{"etcd may be on the masters", []string{"masters a", "etcd_hosts a"}, "etcd", []string{"a"}},
		{"etcd after roles that exist", []string{"masters a", "workers b", "k8s_etcd c"}, "etcd", []string{"c"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			members, exists := withGroups(t, c.groups...).Members(c.role)
			require.Equal(t, c.want, members)
			require.Equal(t, c.want != nil, exists)
		})
	}
}

func TestRoleMayConsistOfOtherGroups(t *testing.T) {
	inv := parseInventory(t, "version: 1\nhosts: {a: }\ngroups: {k8s_masters: {groups: [rack]}, rack: {hosts: [a]}}\n")
	members, _ := inv.Members("masters")
	require.Equal(t, []string{"a"}, members)
}

func TestAdviceForMissingMasters(t *testing.T) {
	for want, groups := range map[string][]string{
		"or name them: --masters all":                            nil,
		"or name them with --masters GROUP; its groups: web":     {"web a"},
		"or name them: --masters seoul_masters":                  {"seoul_masters a"},
		"if they are one: --masters busan_masters,seoul_masters": {"seoul_masters a", "busan_masters b"},
	} {
		inv := withGroups(t, groups...)
		var d schema.Diagnostics
		inv.Select(schema.Hosts{{Value: "masters"}}, &d)
		inv.Select(schema.Hosts{{Value: "masters"}}, &d)
		require.Len(t, d.Lines(), 1, "all plays share one error")
		require.True(t, strings.HasSuffix(d.Lines()[0], want), d.Lines()[0])
	}
}

func TestOnlyTwentyGroupsAreListed(t *testing.T) {
	listed := func(groups int) string {
		var d schema.Diagnostics
		parseInventory(t, "version: 1\nhosts: {a: }\ngroups: "+numbered("g", groups)).Select(schema.Hosts{{Value: "unknown"}}, &d)
		return d.Lines()[0]
	}
	require.NotContains(t, listed(0), "its groups")
	require.NotContains(t, listed(20), " more")
	require.Contains(t, listed(23), " and 3 more")
}

func TestRemarksAboutARole(t *testing.T) {
	for _, c := range []struct {
		name   string
		groups []string
		role   string
		want   string // a part of the only remark; "" for none
	}{
		{"the usual name", []string{"masters a", "workers b"}, "masters", ""},
		{"no such group", []string{"seoul_masters a"}, "masters", ""},
		{"another name", []string{"k8s_masters a"}, "masters", "using the group k8s_masters as masters"},
		{"another name for workers", []string{"minions a", "seoul_masters b"}, "workers", "using the group minions as workers"},
		{"no workers", []string{"masters a"}, "workers", ""},
		{"unclear workers", []string{"gpu_workers a"}, "workers", "choose with --workers gpu_workers"},
		{"a master is left out", []string{"masters a", "seoul_masters a b"}, "masters", "sound like masters: b;"},
		{"two clusters", []string{"masters a b c", "dev a", "prod b c"}, "masters", "(dev, prod); work on one at a time, such as --masters a,"},
		{"two clusters in a third group", []string{"masters a b", "cluster a b", "dev a", "prod b"}, "masters", "(dev, prod)"},
		{"one cluster has no masters", []string{"masters a b", "dev c", "prod a"}, "masters", ""},
		{"the groups overlap", []string{"masters a b c", "dev a b", "prod b c"}, "masters", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			remarks := withGroups(t, c.groups...).AboutRole(c.role)
			if c.want == "" {
				require.Empty(t, remarks)
				return
			}
			require.Len(t, remarks, 1)
			require.Contains(t, remarks[0], c.want)
		})
	}
}

func TestNoRemarksAboutHostsThatTheUserHasChosen(t *testing.T) {
	inv, err := withGroups(t, "masters a", "seoul_masters a b").WithRole("masters", schema.Hosts{{Value: "a"}})
	require.NoError(t, err)
	require.Empty(t, inv.AboutRole("masters"))
}

func TestRemarkAboutMastersFromSeveralInventories(t *testing.T) {
	remarks := func(role, first, second string) []string {
		merged, err := schema.MergeInventories(withGroups(t, first), withGroups(t, second))
		require.NoError(t, err)
		return merged.AboutRole(role)
	}
	require.Contains(t, strings.Join(remarks("masters", "masters a", "masters b"), "\n"), "the masters are from several inventories")
	require.Empty(t, remarks("masters", "masters a b", "masters b"))
	require.Empty(t, remarks("workers", "workers a", "workers b"))
}

func TestRoleCannotHaveTheNameOfAnotherHost(t *testing.T) {
	inv := parseInventory(t, "version: 1\nhosts: {etcd: , m1: }\n")
	_, err := inv.WithRole("etcd", schema.Hosts{{Value: "m1"}})
	require.EqualError(t, err, "--etcd: a host has this name; rename it")
	_, err = inv.WithRole("etcd", schema.Hosts{{Value: "etcd"}})
	require.NoError(t, err)
	_, err = inv.WithRole("masters", schema.Hosts{{Value: "m2"}})
	require.NotContains(t, err.Error(), "matches no host", "an unknown name gets one error")
}
