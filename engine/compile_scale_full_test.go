//go:build full

package engine_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"certbook/engine"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// TestManyHostsAreBounded compiles and runs a playbook for 1,000 hosts, with conditions that read
// all of them. Compiling or evaluating everything separately for each host would take
// gigabytes.
func TestManyHostsAreBounded(t *testing.T) {
	var hosts, steps strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&hosts, "  h%d:\n", i)
	}
	for i := range 10 {
		fmt.Fprintf(&steps,
			"  - {id: s%d, action: look, when: 'host.name != \"\"', with: {text: '${run.id}-${host.name}'}}\n", i)
	}
	inv, err := schema.ParseInventory(&schema.Source{Name: "hosts.yaml",
		Data: []byte("version: 1\nhosts:\n" + hosts.String())})
	require.NoError(t, err)
	c := compiler(t, "plays:\n- name: p\n  hosts: all\n  steps:\n"+steps.String()+"  - {id: far, action: look, when: "+
		"'hosts.h7.steps.s3.count == 0 && all(values(hosts), .steps.s2.count == 0)'}\n")
	c.Inventory = inv
	before := allocated()
	plan, err := c.Compile()
	require.NoError(t, err)
	require.Less(t, allocated()-before, uint64(100<<20), "bytes to compile")
	rep := newWorld().runner().Run(context.Background(), plan, engine.Origin{})
	require.NoError(t, rep.Err)
	require.Equal(t, engine.OutcomeOK, rep.Outcome)
	require.Less(t, allocated()-before, uint64(1<<30), "bytes to compile and run")
}
