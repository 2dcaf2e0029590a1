package schema_test

import (
	"testing"

	"certbook/schema"

	"github.com/stretchr/testify/require"
)

func openedInventory(t *testing.T, name, text, secrets string) *schema.Inventory {
	t.Helper()
	inv, err := schema.ParseInventory(&schema.Source{Name: name, Data: []byte("version: 1\n" + text)})
	require.NoError(t, err)
	opened, err := schema.ParseSecrets(&schema.Source{Name: "secrets", Data: []byte("version: 1\n" + secrets)})
	require.NoError(t, err)
	inv, err = inv.With(opened)
	require.NoError(t, err)
	return inv
}

// TestMergeInventories: no host is lost, and none gets a setting or a password of another inventory.
func TestMergeInventories(t *testing.T) {
	one := openedInventory(t, "one", "ssh: {user: ops}\nvars: {v: 1}\nhosts: {m: {address: a}, x: }\ngroups: {masters: {hosts: [m, x]}}", "sudo_password: first")
	two := openedInventory(t, "two", "hosts: {m: {address: b}}\ngroups: {masters: {hosts: [m], ssh: {port: 23}}}", "")
	inv, err := schema.MergeInventories(one, two)
	require.NoError(t, err)
	text, err := inv.YAML()
	require.NoError(t, err)
	require.Equal(t, `version: 1
hosts:
  m.1: {address: a, ssh: {user: ops}, vars: {v: 1}}
  m.2: {address: b, ssh: {port: 23}}
  x: {ssh: {user: ops}, vars: {v: 1}}
groups:
  m: {hosts: [m.1, m.2]}
  masters: {hosts: [m.1, x, m.2]}
`, string(text))
	password, _ := inv.SudoPassword("m.1")
	require.Equal(t, "first", password)
	require.False(t, inv.HasSecretsFor("m.2"))

	_, err = schema.MergeInventories(one, openedInventory(t, "three", "hosts: {x: {address: c}}", ""))
	require.ErrorContains(t, err, "one and three have different settings for x")
}

func TestWithRole(t *testing.T) {
	before := openedInventory(t, "f", "hosts: {a: , b: , c: }\ngroups: {masters: {hosts: [a, b], ssh: {user: ops}}, emptied: }",
		"groups: {masters: {sudo_password: words}, emptied: {host_keys: [ssh-ed25519 AAAA]}}")
	inv, err := before.WithRole("masters", schema.Hosts{{Value: "!a"}})
	require.NoError(t, err)
	masters, _ := inv.Members("masters")
	require.Equal(t, []string{"b", "c"}, masters)
	require.Empty(t, inv.GroupsOf("a"))
	require.True(t, inv.PinsHostKeys())
	for name := range inv.Hosts {
		require.Equal(t, before.SSHOf(name), inv.SSHOf(name))
		require.Equal(t, before.HasSecretsFor(name), inv.HasSecretsFor(name))
	}
	_, err = before.WithRole("masters", schema.Hosts{{Value: "emptied"}})
	require.ErrorContains(t, err, "--masters emptied matches no host")
}

func TestSameHostNameInTwoInventories(t *testing.T) {
	const unclear = "have different settings for m"
	for _, c := range []struct {
		name, first, second string
		hosts               []string
		err                 string
	}{
		{name: "defined alike", first: "m: {address: a}", second: "m: {address: a}", hosts: []string{"m"}},
		{name: "other ports", first: "m: {address: a}", second: "m: {address: 'a:23'}", hosts: []string{"m.1", "m.2"}},
		{name: "other roots", first: "m: {connection: local, root: /a}", second: "m: {connection: local, root: /b}", hosts: []string{"m.1", "m.2"}},
		{name: "other users at one address", first: "m: {address: ops@a}", second: "m: {address: 'a:22'}", err: unclear},
		{name: "the first has no address", first: "m: ", second: "m: {address: a}", err: unclear},
		{name: "the second has no address", first: "m: {address: a}", second: "m: ", err: unclear},
		{name: "the new name is taken", first: "m: {address: a}, m.2: ", second: "m: {address: b}", err: `"m.2" is taken`},
		{name: "similar names are free", first: "m: {address: a}, m.x: , n.1: ", second: "m: {address: b}", hosts: []string{"m.1", "m.2", "m.x", "n.1"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			first := parseInventory(t, "version: 1\nhosts: {"+c.first+"}\n")
			second := parseInventory(t, "version: 1\nhosts: {"+c.second+"}\n")
			merged, err := schema.MergeInventories(first, second)
			if c.err != "" {
				require.ErrorContains(t, err, c.err)
				return
			}
			require.NoError(t, err)
			hosts, _ := merged.Members("all")
			require.Equal(t, c.hosts, hosts)
			require.Equal(t, len(hosts) == 1, merged.Notes.Empty(), "renamed hosts are explained")
		})
	}
}

func TestMergedHostMustNotBeNamedLikeAGroup(t *testing.T) {
	_, err := schema.MergeInventories(
		parseInventory(t, "version: 1\nhosts: {lb: }\n"),
		parseInventory(t, "version: 1\nhosts: {m1: }\ngroups: {lb: {hosts: [m1]}}\n"))
	require.ErrorContains(t, err, `"lb" is the name of both a host and a group`)
}

func TestMergedSecretsAreOnlyOpenIfAllAre(t *testing.T) {
	open := openedInventory(t, "open", "hosts: {a: }", "sudo_password: words")
	open.Sealed = &schema.Source{Name: "open.age"}
	closed := parseInventory(t, "version: 1\nhosts: {b: }\n")

	merged, err := schema.MergeInventories(open, closed)
	require.NoError(t, err)
	require.False(t, merged.SecretsUnopened())
	require.True(t, merged.HasSecretsFor("a"))
	require.False(t, merged.PinsHostKeys())

	closed.Sealed = &schema.Source{Name: "closed.age"}
	merged, err = schema.MergeInventories(open, closed)
	require.NoError(t, err)
	require.True(t, merged.SecretsUnopened())
	require.Equal(t, []string{"open.age", "closed.age"}, merged.Files)
}
