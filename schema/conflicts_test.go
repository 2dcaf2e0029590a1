package schema_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWhenTwoGroupsConflict(t *testing.T) {
	const a, b = "a: {hosts: [m1], vars: {x: 1}}", "b: {hosts: [m1], vars: {x: 2}}"
	for _, c := range []struct {
		name   string
		groups []string
		errors int
	}{
		{"both define a variable for a host", []string{a, b}, 1},
		{"one error covers all their hosts", []string{"a: {hosts: [m1, m2], vars: {x: 1}}", "b: {hosts: [m1, m2], vars: {x: 2}}"}, 1},
		{"they have different hosts", []string{a, "b: {hosts: [m2], vars: {x: 2}}"}, 0},
		{"they define different variables", []string{a, "b: {hosts: [m1], vars: {y: 2}}"}, 0},
		{"only their second variable is the same", []string{a, "b: {hosts: [m1], vars: {w: 2, x: 2}}"}, 1},
		{"the first contains the second", []string{"a: {groups: [b], vars: {x: 1}}", b}, 0},
		{"the second contains the first", []string{a, "b: {groups: [a], vars: {x: 2}}"}, 0},
		{"a group before them defines nothing", []string{"_empty: {hosts: [m1]}", a, b}, 1},
		{"the only host that they share overrides it", []string{"a: {hosts: [own], vars: {x: 1}}", "b: {hosts: [m1, own], vars: {x: 2}}"}, 0},
		{"a group in both overrides it", []string{"a: {groups: [c], vars: {x: 1}}", "b: {groups: [c], vars: {x: 2}}", "c: {hosts: [m1], vars: {x: 3}}"}, 0},
		{"a group in both defines something else", []string{"a: {groups: [c], vars: {x: 1}}", "b: {groups: [c], vars: {x: 2}}", "c: {hosts: [m1], vars: {y: 3}}"}, 1},
		{"an inner group is for another host", []string{"a: {hosts: [m1], groups: [c], vars: {x: 1}}", b, "c: {hosts: [m2], vars: {x: 3}}"}, 1},
		{"a group in only one conflicts with the other", []string{"a: {groups: [c], vars: {x: 1}}", b, "c: {hosts: [m1], vars: {x: 3}}"}, 1},
		{"three groups conflict in pairs", []string{a, b, "c: {hosts: [m1], vars: {x: 3}}"}, 3},
	} {
		t.Run(c.name, func(t *testing.T) {
			text := "version: 1\nhosts: {m1: , m2: , own: {vars: {x: 0}}}\ngroups:\n  " + strings.Join(c.groups, "\n  ") + "\n"
			found := mistakes(t, inventory, text)
			require.Len(t, found, c.errors)
			for _, m := range found {
				require.Contains(t, m.message, "which both define the variable x")
			}
		})
	}
}

func TestPasswordsOfTwoGroupsConflict(t *testing.T) {
	inv := parseInventory(t, "version: 1\nhosts: {m1: }\ngroups: {a: {hosts: [m1]}, b: {hosts: [m1]}}\n")
	_, err := inv.With(parseSecrets(t, "version: 1\ngroups: {a: {sudo_password: one}, b: {sudo_password: two}}\n"))
	require.ErrorContains(t, err, "which both define the setting sudo_password")
	_, err = inv.With(parseSecrets(t, "version: 1\ngroups: {a: {vars: {x: first}}, b: {vars: {y: second}}}\n"))
	require.NoError(t, err, "the key vars is no setting")
}
