package schema_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestInventoryIsWrittenAsItWasRead(t *testing.T) {
	for name, host := range map[string]string{
		"address and variables":          `{address: 10.0.0.11, vars: {mode: "0644", region: eu}}`,
		"settings":                       "{ssh: {user: ops, port: 2222, keepalive: 0s}}",
		"another value than the default": "{connection: local}",
		"an empty list, which overrides": "{ssh: {jump: []}}",
		"an empty variable":              "{vars: {labels: {}}}",
		"a number as a key":              `{vars: {list: [1, 2], ports: {"80": 8080}}}`,
		"a control character":            `{vars: {bell: "\a"}}`,
	} {
		t.Run(name, func(t *testing.T) {
			text := "version: 1\nhosts:\n  m1: " + host + "\n  m2: {}\ngroups:\n  masters: {hosts: [m1, m2]}\n"
			written, err := parseInventory(t, text).YAML()
			require.NoError(t, err)
			require.Equal(t, text, string(written))
		})
	}
}

func TestWrittenInventoryLeavesOutWhatChangesNothing(t *testing.T) {
	written, err := parseInventory(t, "version: 1\nname: ''\nvars: {}\nhosts: {m1: {connection: ssh, ssh: {user: ''}}}\n").YAML()
	require.NoError(t, err)
	require.Equal(t, "version: 1\nhosts:\n  m1: {}\n", string(written))
}
