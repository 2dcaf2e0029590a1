package schema_test

import (
	"strings"
	"testing"

	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// vault has secrets at every level of fleet.
const vault = `version: 1
sudo_password: for all
key_passphrases: {~/.ssh/id: pass one, /k/b: "0123"}
vars: {inventory: s-all, narrow: s-all}
groups:
  wide: {sudo_password: for wide, vars: {wide: s-wide, narrow: s-wide}}
  zz_narrow: {vars: {narrow: s-narrow}}
hosts:
  m1: {vars: {host: [s-host, {a: 'it is ${not} code'}]}}
  m2: {sudo_password: for m2}
`

func parseSecrets(t *testing.T, text string) *schema.Secrets {
	t.Helper()
	s, err := schema.ParseSecrets(&schema.Source{Name: "secrets.age", Data: []byte(text)})
	require.NoError(t, err)
	return s
}

func TestSecretsLevels(t *testing.T) {
	plain := parseInventory(t, fleet)
	inv, err := plain.With(parseSecrets(t, vault))
	require.NoError(t, err)
	vars := inv.VarsOf("m1")
	for name, want := range map[string]string{"inventory": "s-all", "wide": "s-wide", "mid": "m", "narrow": "s-narrow"} {
		require.Equal(t, want, vars[name].Node.Value, name)
		require.Equal(t, name != "mid", vars[name].Secret(), name)
	}
	require.Equal(t, "secrets.age:9:21", vars["host"].Pos().String())
	require.Equal(t, "m", inv.VarsOf("m2")["narrow"].Node.Value, "a narrower level wins, secret or not")
	require.Equal(t, "n", plain.VarsOf("m1")["narrow"].Node.Value, "the inventory itself is as it was")

	for host, want := range map[string]string{"m1": "for wide", "m2": "for m2", "m3": "for all"} {
		got, ok := inv.SudoPassword(host)
		require.True(t, ok)
		require.Equal(t, want, got, host)
	}
	for file, want := range map[string]string{"/home/u/.ssh/id": "pass one", "~/.ssh/id": "pass one", "/k/./b": "0123", "/k/c": ""} {
		got, ok := inv.KeyPassphrase(file, "/home/u")
		require.Equal(t, want, got, file)
		require.Equal(t, want != "", ok, file)
	}
	_, ok := plain.SudoPassword("m1")
	require.False(t, ok)
	_, ok = plain.KeyPassphrase("/k/b", "/")
	require.False(t, ok)
}

func TestSecretsOfNobody(t *testing.T) {
	_, err := parseInventory(t, fleet).With(parseSecrets(t, "version: 1\ngroups: {hunter2: {}}\nhosts:\n  hunter2: {}\n"))
	require.EqualError(t, err, "secrets.age:2:10: no such group in inventory hosts.yaml (known: a_side, empty, mid, wide, zz_narrow)\n"+
		"secrets.age:4:3: no such host in inventory hosts.yaml (known: 10.0.0.4, m1, m2, m3)")
}

// Errors in secrets have a position, but never quote the document: every text here is
// secret.
func TestBrokenSecrets(t *testing.T) {
	for text, want := range map[string]string{
		"":                                           "1:1: the file is empty",
		"hunter2hunter2":                             "1:1: the document is text; want a mapping",
		"hunter2: hunter2":                           `1:1: unknown key "***" (known: version, sudo_password, ssh_password, key_passphrases, vars, groups, hosts)`,
		"sudo_pasword: hunter2hunter2":               `1:1: unknown key "***"; did you mean "sudo_password"?`,
		"version: hunter2":                           `1:10: want a whole number, not "***"`,
		"version: 24680":                             "1:10: unknown version ***",
		"sudo_password: [hunter2]":                   "1:16: want text, not a list",
		"sudo_password: |\n  hunter2\n  hunter2":     "1:16: sudo_password is empty or has more than one line",
		"sudo_password: ''":                          "1:16: sudo_password is empty",
		"sudo_password: *hunter2":                    "not valid YAML from here on; put text with special characters in single quotes",
		"sudo_password: &hunter2 x":                  "1:16: anchors (&***) are not supported",
		"sudo_password: !hunter2 x":                  "1:16: the tag *** is not supported",
		"sudo_password: %hunter2":                    "not valid YAML from here on",
		"sudo_password: \"hunter2":                   "not valid YAML from here on",
		"sudo_password: hunter2: hunter2":            "not valid YAML from here on",
		"vars: hunter2":                              "1:7: want a mapping, not text",
		"vars: {hunter2: hunter2, hunter2: hunter2}": `1:26: duplicate key "***" (first on line 1)`,
		"vars: {x-hunter2: hunter2}":                 `1:8: variable name "***": want letters`,
		"vars: {x: [abcd, {y: abc}]}":                "1:22: a secret with fewer than 4 characters",
		"hosts: {m1: {vars: {x: 123}}}":              "1:24: a secret with fewer than 4 characters",
		"vars: {x: äöü}":                             "1:11: a secret with fewer than 4 characters",
		"hosts: {m1: {host_keys: [hunter2]}}":        "1:26: want the public key of the host",
		"groups: {g: {hunter2: hunter2}}":            `1:14: unknown key "***" (known: host_keys, sudo_password, ssh_password, vars)`,
	} {
		if !strings.HasPrefix(text, "version") && text != "" && !strings.HasPrefix(text, "hunter2hunter2") {
			text += "\nversion: 1"
		}
		_, err := schema.ParseSecrets(&schema.Source{Name: "secrets.age", Data: []byte(text)})
		require.ErrorContains(t, err, want, text)
		require.Regexp(t, `^secrets\.age:\d+:\d+: `, err.Error())
		for _, secret := range []string{"hunter2", "24680", "abc", "123", "äöü"} {
			require.NotContains(t, err.Error(), secret)
		}
		require.Equal(t, 1, strings.Count(err.Error()+"\n", "\n"), "no line is shown: %s", err)
	}
}

func TestPinnedHostKeysComeFromTheNarrowestLevel(t *testing.T) {
	const hosts = "hosts: {own: , grouped: , other: }\ngroups: {inner: {hosts: [own, grouped]}, outer: {groups: [inner]}, plain: {hosts: [grouped]}}"
	inv := openedInventory(t, "f", hosts, `
groups: {outer: {host_keys: [outer AAAA]}, inner: {host_keys: [inner AAAA]}}
hosts: {own: {host_keys: [own AAAA]}}`)
	require.Equal(t, []string{"own AAAA"}, valuesOf(inv.HostKeys("own")))
	require.Equal(t, []string{"inner AAAA"}, valuesOf(inv.HostKeys("grouped")))
	require.Empty(t, inv.HostKeys("other"))

	require.True(t, openedInventory(t, "f", hosts, "hosts: {own: {host_keys: [own AAAA]}}").PinsHostKeys())
	require.False(t, openedInventory(t, "f", hosts, "hosts: {own: {sudo_password: words}}").PinsHostKeys())
	closed := parseInventory(t, "version: 1\n"+hosts)
	require.False(t, closed.PinsHostKeys())
	require.Empty(t, closed.HostKeys("own"))
}

func TestWhichSecretsAHostWouldReceive(t *testing.T) {
	for secrets, want := range map[string]bool{"sudo_password: words": true, "vars: {x: four}": true, "ssh_password: words": false} {
		require.Equal(t, want, openedInventory(t, "f", "hosts: {m1: {vars: {y: 1}}}", secrets).HasSecretsFor("m1"), secrets)
	}
}

func TestEveryPasswordAndHostKeyIsChecked(t *testing.T) {
	require.ErrorContains(t, secrets(source("version: 1\nssh_password: ''\n")), "ssh_password is empty")
	require.ErrorContains(t, secrets(source("version: 1\nhosts: {m1: {host_keys: [good AAAA, 'bad !']}}\n")), "2:38: want the public key")
}
