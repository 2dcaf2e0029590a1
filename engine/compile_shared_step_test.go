package engine_test

import (
	"testing"

	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// TestErrorsOfOneHostAmongMany has errors that only the last host has. It must not get the others' results.
func TestErrorsOfOneHostAmongMany(t *testing.T) {
	inv, err := schema.ParseInventory(&schema.Source{Name: "hosts.yaml", Data: []byte(`version: 1
hosts: {m1: {}, m2: {}, m3: {}}
groups: {last: {hosts: [m3]}}
vars: {by_name: {m1: 2, m2: 2, m3: 9}, own: '${host.name == "m3" ? 5 : 2}'}
`)})
	require.NoError(t, err)
	for step, want := range map[string]string{
		`with: {even: '${"last" in host.groups ? 3 : 2}'}`: "even is 3",
		`with: {even: '${vars.own}'}`:                      "even is 5",
		`with: {even: '${vars.by_name[host.name]}'}`:       "even is 9",
		`when: '[1][host.name == "m3" ? 4 : 0] == 1'`:      "out of range",
	} {
		c := compiler(t, "plays:\n- name: p\n  hosts: all\n  steps:\n  - {id: a, action: look, "+step+"}\n")
		c.Inventory = inv
		_, err = c.Compile()
		require.ErrorContains(t, err, want, step)
	}
}
