package schema_test

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/schema"
)

func TestUserAndPortAreTakenFromTheAddress(t *testing.T) {
	for _, c := range []struct {
		name, host    string
		address, user string
		port          int
	}{
		{"only an address", "m1: {address: 10.0.0.1}", "10.0.0.1", "", 0},
		{"user and port", "m1: {address: 'ops@10.0.0.1:2222'}", "10.0.0.1", "ops", 2222},
		{"in the name of the host", "'ops@m1:1': ", "m1", "ops", 1},
		{"a plain name needs no address", "m1: ", "", "", 0},
		{"a user with an @", "m1: {address: ops@corp@m1}", "m1", "ops@corp", 0},
		{"an empty user", "m1: {address: '@m1'}", "m1", "", 0},
		{"the setting wins over the user", "m1: {address: ops@m1, ssh: {user: root}}", "m1", "root", 0},
		{"the same port twice", "m1: {address: 'm1:22', ssh: {port: 22}}", "m1", "", 22},
		{"IPv6", "m1: {address: 'fd00::1'}", "fd00::1", "", 0},
		{"IPv6 with a port", "m1: {address: '[fd00::1]:65535'}", "fd00::1", "", 65535},
		{"not for this machine", "m1: {address: 'ops@m1:22', connection: local}", "ops@m1:22", "", 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := onlyHost(t, c.host)
			require.NoError(t, h.Refused.Err())
			require.Equal(t, c.address, h.Address.Value)
			require.Equal(t, c.user, h.SSH.User.Value)
			require.Equal(t, c.port, h.SSH.Port)
		})
	}
}

func TestHostWithAWrongAddressIsRefused(t *testing.T) {
	for _, address := range []string{"ops@", "m1:0", "m1:65536", "m1:ssh", "ssh://ops@m1", "ops:word@m1", "m 1", "m1,m2", "<address>", `m\x01`} {
		h := onlyHost(t, `m1: {address: "`+address+`"}`)
		require.ErrorContains(t, h.Refused.Err(), `hosts.yaml:3:18: the address of host "m1" is not [user@]host[:port]`, address)
	}
	h := onlyHost(t, "m1: {address: 'm1:22', ssh: {port: 23}}")
	require.ErrorContains(t, h.Refused.Err(), "has the port 22 in its address and 23 in its settings")
}

func TestWindowsPathInDoubleQuotesIsRefused(t *testing.T) {
	inSingleQuotes := onlyHost(t, `m1: {ssh: {identity: ['C:\new\id']}}`)
	require.NoError(t, inSingleQuotes.Refused.Err())
	inDoubleQuotes := onlyHost(t, `m1: {ssh: {identity: ["C:\new"]}}`)
	require.ErrorContains(t, inDoubleQuotes.Refused.Err(), "backslashes need single quotes")
}

// onlyHost parses an inventory with one line below hosts, and returns that host.
func onlyHost(t *testing.T, line string) schema.Host {
	t.Helper()
	hosts := slices.Collect(maps.Values(parseInventory(t, "version: 1\nhosts:\n  "+line+"\n").Hosts))
	require.Len(t, hosts, 1)
	return hosts[0]
}
