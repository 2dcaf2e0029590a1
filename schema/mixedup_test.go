package schema_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDocumentOfAnotherKindGetsOneError(t *testing.T) {
	const belowPlays = "; a playbook has its steps below plays, as in plays: [{name: mine, hosts: masters, steps: [...]}]"
	for _, c := range []struct {
		parse      document
		text, want string
	}{
		{overlay, "{apiVersion: v1, kind: Config}", "this is a Kubernetes document (Config), not an overlay"},
		{inventory, "clusters: [{inventory: a}]", "this is a fleet, not an inventory; use it with certbook fleet"},
		{playbook, "hosts: {m1: }", "this is an inventory, not a playbook; use it with -i"},
		{fleetDocument, "hosts: {m1: }", "this is an inventory, not a fleet; use it with -i"},
		{overlay, "plays: [{steps: []}]", "this is a playbook, not an overlay; run it: certbook run FILE"},
		{playbook, "steps: [{action: a}]", "this is a list of steps, not a playbook; include it in a playbook or an overlay" + belowPlays},
		{playbook, "steps: [{id: a}]", "this is an overlay, not a playbook; use it with -f"},
		{playbook, "insert: []", "this is an overlay, not a playbook; use it with -f"},
		{playbook, "{name: a, steps: [{action: a}]}", "this is an overlay, not a playbook; use it with -f" + belowPlays},
		{playbook, "{vars: {}, steps: [{action: a}]}", "this is an overlay, not a playbook; use it with -f" + belowPlays},
		{playbook, "{insert: [], steps: [{action: a}]}", "this is an overlay, not a playbook; use it with -f"},
		{playbook, "steps: [{before: a}]", "this is an overlay, not a playbook; use it with -f"},
		{overlay, "steps: [{before: a}]", "steps of an overlay only changes the playbook's steps; to add some, write insert: [{before: STEP, steps: [...]}]"},
		{overlay, "steps: [{after: a}]", "steps of an overlay only changes the playbook's steps; to add some, write insert: [{before: STEP, steps: [...]}]"},
	} {
		require.Equal(t, []mistake{{"1:1", c.want}}, mistakes(t, c.parse, c.text), c.text)
	}
}

func TestUnclearDocumentIsCheckedAsTheKindThatIsWanted(t *testing.T) {
	for _, c := range []struct {
		parse document
		text  string
	}{
		{overlay, "kind: Config"},
		{overlay, "apiVersion: v1"},
		{overlay, "steps: [{id: a, action: b}]"},
		{overlay, "plays: [{name: a}]"},
		{overlay, "{hosts: {}, plays: [{steps: []}]}"},
		{inventory, "{hosts: {}, clusters: [{inventory: a}]}"},
		{inventory, "{hosts: {}, steps: [{action: a}]}"},
		{playbook, "{plays: [], insert: []}"},
	} {
		require.ErrorContains(t, c.parse(source(c.text)), `missing key "version"`, c.text)
	}
}
