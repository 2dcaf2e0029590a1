package schema_test

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/schema"
)

func parseInventory(t *testing.T, text string) *schema.Inventory {
	t.Helper()
	inv, err := schema.ParseInventory(&schema.Source{Name: "hosts.yaml", Data: []byte(text)})
	require.NoError(t, err)
	return inv
}

// fleet defines one variable and one connection setting on every level. Their names say
// which levels define them.
const fleet = `version: 1
vars: {inventory: i, wide: i, mid: i, narrow: i, host: i}
ssh: {user: inventory, port: 1, identity: [i], sudo: never, known_hosts: [i], connect_timeout: 1s, keepalive: 1s, command_timeout: 1s, jump: [i]}
hosts:
  m1:
    address: 10.0.0.1
    vars: {host: h}
    ssh: {command_timeout: 5s, jump: []}
  m2:
  m3: {connection: local, root: /srv/root}
  "10.0.0.4": {}
groups:
  wide:
    groups: [mid]
    vars: {wide: w, mid: w, narrow: w, host: w}
    ssh: {port: 2, identity: [w], sudo: always, known_hosts: [w], connect_timeout: 2s, keepalive: 2s, command_timeout: 2s, jump: [w]}
  mid:
    groups: [zz_narrow]
    hosts: [m2]
    vars: {mid: m, narrow: m, host: m}
    ssh: {identity: [m], sudo: auto, connect_timeout: 3s, keepalive: 3s, command_timeout: 3s}
  a_side: {hosts: [m1], vars: {host: a}}
  zz_narrow:
    hosts: [m1]
    vars: {narrow: n, host: n}
    ssh: {keepalive: 4s, command_timeout: 4s, jump: [n1, n2]}
  empty:
`

func TestInventoryLevels(t *testing.T) {
	inv := parseInventory(t, fleet)
	require.Equal(t, []string{"a_side", "wide", "mid", "zz_narrow"}, inv.GroupsOf("m1"))
	require.Equal(t, []string{"wide", "mid"}, inv.GroupsOf("m2"))
	require.Empty(t, inv.GroupsOf("m3"))
	for host, want := range map[string]string{
		"m1": "host=h inventory=i mid=m narrow=n wide=w",
		"m2": "host=m inventory=i mid=m narrow=m wide=w",
		"m3": "host=i inventory=i mid=i narrow=i wide=i",
	} {
		vars := inv.VarsOf(host)
		var got []string
		for _, name := range []string{"host", "inventory", "mid", "narrow", "wide"} {
			got = append(got, name+"="+vars[name].Node.Value)
		}
		require.Equal(t, want, strings.Join(got, " "), host)
		require.Len(t, vars, 5)
	}
	require.Equal(t, "hosts.yaml:7:18", inv.VarsOf("m1")["host"].Pos().String(), "where the winning value is written")
}

func TestEachSSHSettingComesFromTheNarrowestLevelThatHasIt(t *testing.T) {
	inv := parseInventory(t, fleet)

	m1 := inv.SSHOf("m1") // m1 is in zz_narrow, which is in mid, which is in wide.
	require.Equal(t, "inventory", m1.User.Value, "only the inventory has a user")
	require.Equal(t, 2, m1.Port, "from the group wide")
	require.Equal(t, []string{"w"}, valuesOf(m1.KnownHosts), "from the group wide")
	require.Equal(t, []string{"m"}, valuesOf(m1.Identity), "from the group mid")
	require.Equal(t, "auto", m1.Sudo, "from the group mid")
	require.Equal(t, 3*time.Second, m1.ConnectTimeout.Std(), "from the group mid")
	require.Equal(t, 4*time.Second, m1.KeepAlive.Std(), "from the group zz_narrow")
	require.Equal(t, 5*time.Second, m1.CommandTimeout.Std(), "from the host")
	require.Empty(t, m1.Jump, "the host's empty list overrides the lists of its groups")

	m2 := inv.SSHOf("m2") // m2 is in mid, but not in zz_narrow.
	require.Equal(t, 3*time.Second, m2.KeepAlive.Std(), "from the group mid")
	require.Equal(t, []string{"w"}, valuesOf(m2.Jump), "from the group wide")

	require.Equal(t, inv.SSH, inv.SSHOf("m3"), "a host without a group has the settings of the inventory")
	require.Equal(t, time.Second, inv.SSH.CommandTimeout.Std(), "the wider level is not changed")
}

func valuesOf(texts []schema.Text) []string {
	var values []string
	for _, text := range texts {
		values = append(values, text.Value)
	}
	return values
}

func TestInventoryHosts(t *testing.T) {
	inv := parseInventory(t, fleet)
	require.Equal(t, "ssh", inv.Hosts["m2"].Connection, "a host with nothing behind its name has the defaults")
	require.Equal(t, "local", inv.Hosts["m3"].Connection)
	require.Equal(t, "/srv/root", inv.Hosts["m3"].Root)

	local := schema.LocalInventory("/")
	require.Equal(t, "", local.Hosts["localhost"].Root)
	require.Equal(t, "/x", schema.LocalInventory("/x").Hosts["localhost"].Root)
	members, ok := local.Members("masters")
	require.True(t, ok)
	require.Equal(t, []string{"localhost"}, members)
}

func TestSelect(t *testing.T) {
	inv := parseInventory(t, fleet)
	for names, want := range map[string]string{
		"all":                "10.0.0.4 m1 m2 m3",
		"m2":                 "m2",
		"wide":               "m1 m2",
		"zz_narrow":          "m1",
		"empty":              "",
		"!m1 all":            "10.0.0.4 m2 m3",
		"all !wide":          "10.0.0.4 m3",
		"wide m3 !zz_narrow": "m2 m3",
		"!m1":                "10.0.0.4 m2 m3",
		"m1 m1":              "m1",
	} {
		var hosts schema.Hosts
		for n := range strings.FieldsSeq(names) {
			hosts = append(hosts, schema.Text{Value: n})
		}
		var d schema.Diagnostics
		require.Equal(t, want, strings.Join(inv.Select(hosts, &d), " "), names)
		require.NoError(t, d.Err())
	}
	var d schema.Diagnostics
	require.Equal(t, []string{"m1"}, inv.Select(schema.Hosts{{Value: "m1"}, {Value: "zz_narow"}, {Value: "!m9"}, {Value: ""}}, &d))
	require.EqualError(t, d.Err(), `no host or group "zz_narow" in inventory hosts.yaml; did you mean "zz_narrow"?
no host or group "" in inventory hosts.yaml; its groups: a_side, empty, mid, wide, zz_narrow
no host or group "m9" in inventory hosts.yaml; did you mean "m1"?`)
}

func TestBrokenInventories(t *testing.T) {
	for _, c := range []struct {
		name, text string
		want       []mistake
	}{
		{"no hosts", "version: 1\nhosts: {}\n", []mistake{{"2:1", "hosts is empty; an inventory needs at least one host"}}},
		{"hosts not given", "version: 1\n", []mistake{{"1:1", `missing key "hosts"`}}},
		{"hosts empty", "version: 1\nhosts:\n", []mistake{{"2:7", `want a mapping, not empty`}}},
		{"hosts as a list", "version: 1\nhosts: [m1]\n", []mistake{{"2:8", `want a mapping, not a list`}}},
		{"a host twice", "version: 1\nhosts:\n  m1:\n  m1:\n", []mistake{{"4:3", `duplicate key "m1" (first on line 3)`}}},
		{"host as text", "version: 1\nhosts:\n  m1: 10.0.0.1\n", []mistake{{"3:7", `want a mapping, not text`}}},
		{"names", "version: 1\nhosts: {\"a b\": , \"!x\": , \"\": , all: , \"q'\": , \"n\\n\": , ok.example-1: }\ngroups: {all: , \"a,b\": , ok.example-1: }\n", []mistake{
			{"2:9", `host name "a b": spaces, commas, quotes, / and ! are not allowed`},
			{"2:18", `host name "!x": spaces, commas, quotes, / and ! are not allowed`},
			{"2:26", `host name "": spaces, commas, quotes, / and ! are not allowed`},
			{"2:32", `"all" means every host; choose another name`},
			{"2:39", `host name "q'": spaces, commas, quotes, / and ! are not allowed`},
			{"2:47", `host name "n\n": spaces, commas, quotes, / and ! are not allowed`},
			{"3:10", `the group "all" always exists and contains every host; choose another name`},
			{"3:10", `"all" is the name of both a host and a group`},
			{"3:17", `group name "a,b": spaces, commas, quotes, / and ! are not allowed`},
			{"3:26", `"ok.example-1" is the name of both a host and a group`}}},
		{"unknown members", "version: 1\nhosts: {master1: }\ngroups:\n  g:\n    hosts: [mastr1, zzz]\n    groups: [gg, unknown]\n", []mistake{
			{"5:13", `group "g": no host "mastr1" in hosts; did you mean "master1"?`},
			{"5:21", `group "g": no host "zzz" in hosts`},
			{"6:14", `group "g": no group "gg"; did you mean "g"?`},
			{"6:18", `group "g": no group "unknown"`}}},
		{"root without local", "version: 1\nhosts:\n  m1: {root: /x}\n", []mistake{{"3:8", `host "m1": root needs connection: local`}}},
		{"ports", "version: 1\nssh: {port: 0}\nhosts:\n  m1: {ssh: {port: 65536}}\ngroups:\n  g: {ssh: {port: -1}}\n", []mistake{
			{"2:13", `port: want 1 to 65535, not 0`}, {"4:20", `port: want 1 to 65535, not 65536`}, {"6:19", `port: want 1 to 65535, not -1`}}},
		{"enums", "version: 1\nhosts:\n  m1: {connection: locl, ssh: {sudo: \"yes\", connect_timeout: 5}}\n", []mistake{
			{"3:20", `connection: want one of ssh, local, not "locl"; did you mean "local"?`},
			{"3:38", `sudo: want one of auto, always, never, doas, not "yes"`},
			{"3:62", `not a duration: "5" (write 90s, 5m, 12h, 30d or 2w)`}}},
		{"variables", "version: 1\nvars: {a-b: 1}\nhosts:\n  m1: {vars: {c-d: 1}}\ngroups:\n  g: {vars: {e-f: 1}}\n", []mistake{
			{"2:8", `variable name "a-b": want letters, digits and _, not beginning with a digit`},
			{"4:15", `variable name "c-d": want letters, digits and _, not beginning with a digit`},
			{"6:14", `variable name "e-f": want letters, digits and _, not beginning with a digit`}}},
		{"groups that disagree", "version: 1\nhosts:\n  m1:\n  m2: {vars: {x: 1}, ssh: {user: u}}\ngroups:\n  a: {hosts: [m1, m2], vars: {x: 1, y: 1}, ssh: {user: a}}\n  b: {groups: [c]}\n  c: {hosts: [m1, m2], vars: {x: 2}, ssh: {user: c}}\n", []mistake{
			{"8:34", `host "m1" is in the groups "a" and "c", which both define the variable x (the other one at doc.yaml:6:34); define it for the host, or make one group part of the other`},
			{"8:44", `host "m1" is in the groups "a" and "c", which both define the setting user (the other one at doc.yaml:6:50); define it for the host, or make one group part of the other`}}},
		{"a group within both decides", "version: 1\nhosts: {m1: }\ngroups:\n  a: {groups: [c], vars: {x: 1}}\n  b: {groups: [c], vars: {x: 2}}\n  c: {hosts: [m1], vars: {x: 3}}\n", nil},
		{"cycles", "version: 1\nhosts: {m1: }\ngroups:\n  a: {groups: [x, b]}\n  b: {groups: [c]}\n  c: {groups: [a]}\n  s: {groups: [s]}\n  x: {hosts: [m1]}\n", []mistake{
			{"6:16", `group "a" contains itself: a -> b -> c -> a`}, {"7:16", `group "s" contains itself: s -> s`}}},
	} {
		t.Run(c.name, func(t *testing.T) { require.Equal(t, c.want, mistakes(t, inventory, c.text)) })
	}
}

// diamonds returns an inventory in which each group contains two groups, which both
// contain the same next two, depth times: 2^depth paths from top to bottom.
func diamonds(depth int, last string) string {
	var b strings.Builder
	b.WriteString("version: 1\nhosts: {m1: }\ngroups:\n")
	for i := range depth {
		for _, side := range []string{"l", "r"} {
			fmt.Fprintf(&b, "  %s%d: {groups: [l%d, r%d]}\n", side, i, i+1, i+1)
		}
	}
	fmt.Fprintf(&b, "  l%d: {hosts: [m1]}\n  r%d: {%s}\n", depth, depth, last)
	return b.String()
}

func TestDiamondsAreFast(t *testing.T) {
	type answer struct {
		members, groups []string
		err, circle     error
	}
	answers := make(chan answer, 1)
	go func() {
		var a answer
		inv, err := schema.ParseInventory(&schema.Source{Data: []byte(diamonds(40, "hosts: [m1]"))})
		if a.err = err; err == nil {
			a.members, _ = inv.Members("l0")
			a.groups = inv.GroupsOf("m1")
		}
		a.circle = inventory(&schema.Source{Data: []byte(diamonds(40, "groups: [r0]"))})
		answers <- a
	}()
	select {
	case a := <-answers:
		require.NoError(t, a.err)
		require.Equal(t, []string{"m1"}, a.members)
		require.Len(t, a.groups, 82)
		require.Equal(t, []string{"l0", "r0", "l1"}, a.groups[:3])
		require.Equal(t, []string{"l40", "r40"}, a.groups[80:])
		require.ErrorContains(t, a.circle, ` contains itself: `)
	case <-time.After(10 * time.Second):
		t.Fatal("the work grows with the number of ways through the groups")
	}
}

// The parser rejects cycles, but an inventory may have another source.
func TestCyclesEnd(t *testing.T) {
	inv := &schema.Inventory{
		Source: &schema.Source{Name: "-"},
		Hosts:  map[string]schema.Host{"m1": {}},
		Groups: map[string]schema.Group{
			"a": {Groups: []schema.Text{{Value: "b"}}, Hosts: []schema.Text{{Value: "m1"}}},
			"b": {Groups: []schema.Text{{Value: "a"}}},
		},
	}
	members, ok := inv.Members("b")
	require.True(t, ok)
	require.Equal(t, []string{"m1"}, members)
	require.ElementsMatch(t, []string{"a", "b"}, inv.GroupsOf("m1"))
}

// TestMastersByOtherNames finds the hosts of the group. The precedence of its variables
// does not change.
func TestMastersByOtherNames(t *testing.T) {
	for _, name := range []string{"kube_control_plane", "kube-master", "control-plane", "control_plane", "controlplane", "master"} {
		inv := parseInventory(t, "version: 1\nhosts: {m1: , w1: }\ngroups:\n  "+name+": {hosts: [m1], vars: {x: 1}}\n  zone: {groups: ["+name+"], vars: {x: 2}}\n")
		members, ok := inv.Members("masters")
		require.True(t, ok)
		require.Equal(t, []string{"m1"}, members)
		require.Equal(t, "1", inv.VarsOf("m1")["x"].Node.Value)
	}
	inv := parseInventory(t, "version: 1\nhosts: {m1: , m2: }\ngroups: {master: {hosts: [m1]}, masters: {hosts: [m2]}}\n")
	members, _ := inv.Members("masters")
	require.Equal(t, []string{"m2"}, members, "a group of that name is it")
}

func TestNameOfTheClusterIsChecked(t *testing.T) {
	require.Empty(t, mistakes(t, inventory, "version: 1\nname: all\nhosts: {m1: }\n"))
	require.Equal(t, []mistake{{"2:7", `cluster name "a/b": spaces, commas, quotes, / and ! are not allowed`}},
		mistakes(t, inventory, "version: 1\nname: a/b\nhosts: {m1: }\n"))
	require.Len(t, mistakes(t, inventory, "version: 1\nname: \"a\\x01\"\nhosts: {m1: }\n"), 1, "a control character")
}

// numbered returns a mapping with the keys PREFIX0, PREFIX1 and so on, and no values.
func numbered(prefix string, count int) string {
	var keys []string
	for i := range count {
		keys = append(keys, prefix+strconv.Itoa(i)+": ")
	}
	return "{" + strings.Join(keys, ", ") + "}"
}

func TestLimitsOfAnInventory(t *testing.T) {
	parse := func(hosts, groups int) error {
		return inventory(source("version: 1\nhosts: " + numbered("h", hosts) + "\ngroups: " + numbered("g", groups) + "\n"))
	}
	require.NoError(t, parse(20_000, 2_000))
	require.ErrorContains(t, parse(20_001, 0), "20001 hosts in 0 groups; the limit is 20000 hosts in 2000 groups")
	require.ErrorContains(t, parse(1, 2_001), "1 hosts in 2001 groups")
}

func TestOnlyTheFirstUnknownMembersGetSuggestions(t *testing.T) {
	members := strings.Repeat("mastr, ", 30)
	err := inventory(source("version: 1\nhosts: {master: }\ngroups: {g: {hosts: [" + members + "]}}\n"))
	require.Equal(t, 21, strings.Count(err.Error(), `did you mean "master"?`))
}

func TestOnlyKeepsSomeHostsAndTheirGroups(t *testing.T) {
	whole := parseInventory(t, fleet)
	part := whole.Only([]string{"m2", "m3"})
	require.ElementsMatch(t, []string{"m2", "m3"}, slices.Collect(maps.Keys(part.Hosts)))
	require.ElementsMatch(t, []string{"wide", "mid"}, slices.Collect(maps.Keys(part.Groups)))
	require.Equal(t, []string{"m2"}, valuesOf(part.Groups["mid"].Hosts))
	require.Empty(t, part.Groups["mid"].Groups)
	require.Equal(t, whole.SSHOf("m2"), part.SSHOf("m2"))
	require.Equal(t, []string{"zz_narrow"}, valuesOf(whole.Groups["mid"].Groups), "the original is not changed")
}

func TestAQuotedPortAndAnEmptyDescriptionAreAccepted(t *testing.T) {
	inv := parseInventory(t, "version: 1\ndescription:\nhosts: {a: {ssh: {port: \"2222\"}}}\n")
	require.Equal(t, 2222, inv.Hosts["a"].SSH.Port)

	for _, port := range []string{`"0"`, `"70000"`, `"022"`, `"ssh"`, `""`} {
		_, err := schema.ParseInventory(&schema.Source{Name: "hosts.yaml", Data: []byte("version: 1\nhosts: {a: {ssh: {port: " + port + "}}}\n")})
		require.Error(t, err, port)
	}
}
