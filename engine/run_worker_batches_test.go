package engine_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"certbook/engine"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// nodePlay changes all nodes. Its argument has further keys of the play.
const nodePlay = `vars: {expired: [], emergency: false}
plays:
- {name: begin, hosts: all, steps: [{place: before_run, with: {emergency: "${vars.emergency}"}}]}
- {name: nodes, hosts: all, on_failure: isolate, %s
   steps: [{place: before_host, with: {stage: one, expired: "${host.name in vars.expired}"}}, {id: a, action: set, with: {key: a}}],
   finally: [{place: always_after_host}]}
`

// drainHooks has a condition of the drain, and further keys of the overlay, as its arguments.
const drainHooks = `version: 1
insert:
- at: before_host
  steps:
  - {id: drain, action: command, when: '%s', with: {key: drain, harmless: true}}
  - {id: tell, action: command, when: not steps.drain.skipped, with: {key: tell, harmless: true}}
- {at: always_after_host, steps: [{id: undrain, action: command, when: steps.drain.changed, with: {key: undrain, harmless: true}}]}
%s
`

// drainedCluster has the masters m1 and m2, which are in the group workers too, and the workers w01 to w21.
type drainedCluster struct {
	playKeys, when, overlayKeys string
}

func (c drainedCluster) compile(t *testing.T) *engine.Plan {
	t.Helper()
	nodes := []string{"m1", "m2"}
	for i := 1; i <= 21; i++ {
		nodes = append(nodes, fmt.Sprintf("w%02d", i))
	}
	text := fmt.Appendf(nil, "{version: 1, hosts: {%s}, groups: {masters: {hosts: [m1, m2]}, workers: {hosts: [%s]}}}",
		strings.Join(nodes, ": {}, ")+": {}", strings.Join(nodes, ", "))
	inventory, err := schema.ParseInventory(&schema.Source{Name: "hosts.yaml", Data: text})
	require.NoError(t, err)
	overlay, err := schema.ParseOverlay(&schema.Source{Name: "site.yaml", Data: fmt.Appendf(nil, drainHooks, c.when, c.overlayKeys)})
	require.NoError(t, err)
	book := compiler(t, fmt.Sprintf(nodePlay, c.playKeys))
	book.Inventory, book.Overlays = inventory, []*schema.Overlay{overlay}
	plan, err := book.Compile()
	require.NoError(t, err)
	return plan
}

// batchSizes returns the sizes of the batches in which a run has changed the nodes.
func batchSizes(rep *engine.Report) (sizes []int) {
	for _, batch := range rep.Plays[1].Batches {
		sizes = append(sizes, len(batch))
	}
	return sizes
}

// mostDrained returns how many workers were drained at the same time.
func mostDrained(w *world) (most int) {
	drained := map[string]bool{}
	for _, command := range w.log {
		switch host, did, _ := strings.Cut(command, " "); {
		case host[0] != 'w':
		case did == "say drain":
			drained[host] = true
		case did == "say undrain":
			delete(drained, host)
		}
		most = max(most, len(drained))
	}
	return most
}

func TestWorkersWithHooksTakeTurns(t *testing.T) {
	inTurns := slices.Concat([]int{2, 1}, slices.Repeat([]int{2}, 10))
	for name, test := range map[string]struct {
		cluster     drainedCluster
		upToDate    []string
		wantSizes   []int
		wantDrained int
	}{
		"a drain of all nodes":   {drainedCluster{when: "true"}, nil, inTurns, 2},
		"the playbook says all":  {drainedCluster{playKeys: "serial: all,", when: "true"}, nil, inTurns, 2},
		"a drain of the masters": {drainedCluster{when: `"masters" in host.groups && not change.down`}, nil, []int{23}, 0},
		"a drain of some":        {drainedCluster{when: `host.name > "w18"`}, nil, []int{20, 1, 1, 1}, 1},
		"in another stage":       {drainedCluster{when: `change.stage == "two"`}, nil, []int{23}, 0},
		"some need no change":    {drainedCluster{when: `host.name > "w18"`}, []string{"w19"}, []int{21, 1, 1}, 1},
		"an emergency":           {drainedCluster{when: "true", overlayKeys: "vars: {emergency: true}"}, nil, []int{23}, 0},
		"expired workers": {
			drainedCluster{when: `host.name > "w16"`, overlayKeys: "vars: {expired: [w18, w19, w21]}"}, nil, []int{21, 1, 1}, 3,
		},
		"the playbook has a serial": {drainedCluster{playKeys: "serial: 30,", when: "true"}, nil, []int{23}, 21},
		"an overlay has a serial":   {drainedCluster{when: "true", overlayKeys: "plays: [{name: nodes, serial: 12}]"}, nil, []int{12, 11}, 11},
		"an overlay says all":       {drainedCluster{when: "true", overlayKeys: "plays: [{name: nodes, serial: all}]"}, nil, []int{23}, 21},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld()
			for _, host := range test.upToDate {
				w.keys[host+"/a"] = "done"
			}
			dryRun := test.cluster.compile(t)
			dryRun.Run.Plan = true
			require.Equal(t, test.wantSizes, batchSizes(w.runner().Run(t.Context(), dryRun, engine.Origin{})), "the plan")

			rep := w.runner().Run(t.Context(), test.cluster.compile(t), engine.Origin{})
			require.NoError(t, rep.Err)
			require.Equal(t, test.wantSizes, batchSizes(rep))
			require.Equal(t, test.wantDrained, mostDrained(w), w.did())
			require.Len(t, w.keys, 23)
		})
	}
}

func TestOnlyAFailedCleanupEndsTheTurns(t *testing.T) {
	w := newWorld()
	w.fail["w01 set a"], w.fail["w02 say undrain"] = -1, -1
	rep := w.runner().Run(t.Context(), drainedCluster{when: "true"}.compile(t), engine.Origin{})
	require.ErrorContains(t, rep.Err, "play nodes: no further worker was begun, because the cleanup on w02 has failed")
	require.Contains(t, w.log, "w03 set a")
	require.NotContains(t, w.log, "w04 say drain")
}

func TestResumedRunFinishesDrainedWorkersFirst(t *testing.T) {
	for name, test := range map[string]struct {
		first       drainedCluster
		killAt      string
		wantDrained int
	}{
		"the first attempt took turns":      {drainedCluster{when: "true"}, "w04 set a", 2},
		"it was killed among the hooks":     {drainedCluster{when: "true"}, "w04 say tell", 2},
		"the first attempt has drained all": {drainedCluster{when: "true", overlayKeys: "plays: [{name: nodes, serial: all}]"}, "w04 set a", 21},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld()
			ctx, kill := context.WithCancel(t.Context())
			defer kill()
			w.fail["w01 set a"] = 1 // So the first of the remaining workers is not one of the drained.
			w.hook[test.killAt] = func(context.Context) error { kill(); return nil }
			runner := w.runner()
			runner.Forks = 1 // So w05 is never ahead of w04.
			require.Error(t, runner.Run(ctx, test.first.compile(t), engine.Origin{}).Err)
			clear(w.hook)
			clear(w.locks)
			firstLog := w.log

			rest := drainedCluster{when: "true"}.compile(t).Remaining(w.past(t, &engine.Past{}))
			require.NoError(t, w.runner().Run(t.Context(), rest, engine.Origin{}).Err)
			w.log = slices.Concat(firstLog, w.log)
			require.Equal(t, test.wantDrained, mostDrained(w), w.did())
			require.Len(t, w.keys, 23)
			require.Equal(t, strings.Count(w.did(), "say drain"), strings.Count(w.did(), "say undrain"))
		})
	}
}
