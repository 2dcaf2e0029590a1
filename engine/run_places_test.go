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

// twoStages changes each host twice, one at a time, as a rotation does.
const twoStages = `vars: {emergency: false}
plays:
- {name: begin, hosts: masters, steps: [{place: before_run, with: {emergency: "${vars.emergency}"}}]}
- name: one
  hosts: masters
  serial: 1
  steps:
  - {place: before_host, with: {stage: one}}
  - {id: a, action: set, with: {key: a}}
  - {id: b, action: set, when: steps.a.changed, with: {key: b}}
  - place: after_host
  finally: [{place: always_after_host}]
- name: two
  hosts: [m1]
  steps:
  - {place: before_host, with: {stage: two}}
  - {id: c, action: set, with: {key: c}}
  finally: [{place: always_after_host}]
- {name: end, hosts: masters, steps: [{place: after_run}]}
`

const siteRules = `version: 1
vars: {closed: %v, emergency: %v}
insert:
- {at: %s, steps: [{id: window, action: later, when: vars.closed}]}
- {at: before_run, steps: [{id: a, action: command, with: {key: snapshot, harmless: true}}]}
- {at: before_host, steps: [{id: drain, action: command, with: {key: "drain-${change.stage}", harmless: true}}]}
- {at: always_after_host, steps: [{id: undrain, action: command, when: steps.drain.changed, with: {key: undrain, harmless: true}}]}
- {at: after_run, steps: [{id: tell, action: command, with: {key: '${join(change.hosts, "+")}-${change.failed}', harmless: true}}]}
`

type site struct {
	closed, emergency bool
	windowAt          string
}

// run runs twoStages with the site's rules, and returns the commands that changed something.
func (s site) run(ctx context.Context, t *testing.T, w *world, past *engine.Past) (*engine.Report, string) {
	t.Helper()
	overlay, err := schema.ParseOverlay(&schema.Source{Name: "site.yaml", Data: fmt.Appendf(nil, siteRules, s.closed, s.emergency, s.windowAt)})
	require.NoError(t, err)
	c := compiler(t, twoStages)
	c.Overlays = []*schema.Overlay{overlay}
	plan, err := c.Compile()
	require.NoError(t, err)
	if past != nil {
		plan = plan.Remaining(*past)
	}
	w.log = nil
	clear(w.locks)
	rep := w.runner().Run(ctx, plan, engine.Origin{})
	return rep, w.did()
}

func TestPlacesRunOnlyWhereSomethingChanges(t *testing.T) {
	w, open := newWorld(), site{windowAt: schema.BeforeRun}
	w.keys["m1/a"], w.keys["m3/a"] = "done", "done"
	rep, did := open.run(t.Context(), t, w, nil)
	require.NoError(t, rep.Err)
	require.Equal(t, "m1 say snapshot, m2 say drain-one, m2 set a, m2 set b, m2 say undrain, "+
		"m1 say drain-two, m1 set c, m1 say undrain, m1 say m1+m2-false", did)

	_, did = open.run(t.Context(), t, w, nil)
	require.Empty(t, did)
}

func TestOnlyHooksOfExternalEtcdReadLaterSteps(t *testing.T) {
	plays := "based_on: external-etcd\n" + strings.Replace(twoStages, "name: two", "name: etcd", 1)
	compileWith := func(place, when string) (*engine.Plan, error) {
		text := fmt.Appendf(nil, `{version: 1, insert: [{at: %s, steps: [{id: tell, action: command, when: '%s', `+
			`with: {key: "${change.stage}", harmless: true}}]}]}`, place, when)
		overlay, err := schema.ParseOverlay(&schema.Source{Name: "site.yaml", Data: text})
		require.NoError(t, err)
		c := compiler(t, plays)
		c.Overlays = []*schema.Overlay{overlay}
		return c.Compile()
	}
	for when, want := range map[string]string{
		"steps.c.changed": "m1 set c, m1 say two",
		"steps.c.skipped": "m1 set b, m1 say one, m2 set a, m2 set b, m2 say one, m3 set a, m3 set b, m3 say one, m1 set c",
	} {
		plan, err := compileWith(schema.AlwaysAfterHost, when)
		require.NoError(t, err)
		w := newWorld()
		require.NoError(t, w.runner().Run(t.Context(), plan, engine.Origin{}).Err)
		require.True(t, strings.HasSuffix(w.did(), want), w.did())
		require.Equal(t, strings.Count(want, "say"), strings.Count(w.did(), "say"), w.did())
	}

	_, err := compileWith(schema.BeforeHost, "steps.c.changed")
	require.ErrorContains(t, err, `step "c" has no result yet`)

	anotherPlaybook := strings.Replace(plays, "external-etcd", "restore-ca", 1)
	afterThePlayEtcd := "based_on: external-etcd\n" + strings.Replace(twoStages, "name: one", "name: etcd", 1)
	for _, plays = range []string{anotherPlaybook, afterThePlayEtcd} {
		_, err = compileWith(schema.AlwaysAfterHost, "steps.c.changed")
		require.ErrorContains(t, err, `step "c" has no result yet`)
	}
}

func TestPlacesAfterAFailure(t *testing.T) {
	w := newWorld()
	w.fail["m2 set b"] = -1
	rep, did := site{windowAt: schema.BeforeRun}.run(t.Context(), t, w, nil)
	require.Error(t, rep.Err)
	require.Regexp(t, `m2 set b, .*m2 say undrain, m1 say m1.*-true$`, did)
}

func TestClosedWindowEndsTheRun(t *testing.T) {
	for _, place := range []string{schema.BeforeRun, schema.BeforeHost} {
		rep, did := site{closed: true, windowAt: place}.run(t.Context(), t, newWorld(), nil)
		require.NoError(t, rep.Err)
		require.Empty(t, did, place)
		require.NotEmpty(t, rep.Postponed(), place)
	}
}

func TestResumedRunFinishesOnlyItsHalfDoneHost(t *testing.T) {
	for _, place := range []string{schema.BeforeRun, schema.BeforeHost} {
		w := newWorld()
		ctx, kill := context.WithCancel(t.Context())
		w.hook["m2 set b"] = func(context.Context) error { kill(); return nil }
		site{windowAt: place}.run(ctx, t, w, nil)
		kill()
		var past engine.Past
		for _, e := range w.events {
			past.Add(e)
		}
		rep, did := site{closed: true, windowAt: place}.run(t.Context(), t, w, &past)
		require.NoError(t, rep.Err)
		require.Equal(t, "m2 set b, m2 say undrain, m1 say m1+m2-false", did, place)
		require.Contains(t, rep.Postponed(), "m3", place)
	}
}

// TestDrainedHostIsUndrainedAfterAnyKill kills a run at each of its events, and resumes it in a closed window.
func TestDrainedHostIsUndrainedAfterAnyKill(t *testing.T) {
	whole := newWorld()
	site{windowAt: schema.BeforeRun}.run(t.Context(), t, whole, nil)
	for last := range whole.events {
		w := newWorld()
		ctx, kill := context.WithCancel(t.Context())
		var past engine.Past
		w.emit = func(e engine.Event) error {
			if len(w.events) > last+1 {
				kill()
				return context.Canceled
			}
			past.Add(e)
			return nil
		}
		_, first := site{windowAt: schema.BeforeRun}.run(ctx, t, w, nil)
		kill()
		w.emit = nil
		rep, second := site{closed: true, windowAt: schema.BeforeRun}.run(t.Context(), t, w, &past)
		did := first + " | " + second
		require.NoError(t, rep.Err, did)
		for _, host := range []string{"m1", "m2", "m3"} {
			require.LessOrEqual(t, strings.LastIndex(did, host+" say drain"), strings.LastIndex(did, host+" say undrain"), did)
			require.Equal(t, w.keys[host+"/a"], w.keys[host+"/b"], "%s is half done: %s", host, did)
		}
	}
}

func TestEmergencySkipsWhatWouldHoldItUp(t *testing.T) {
	w := newWorld()
	rep, did := site{closed: true, emergency: true, windowAt: schema.BeforeRun}.run(t.Context(), t, w, nil)
	require.NoError(t, rep.Err)
	require.Equal(t, "m1 set a, m1 set b, m2 set a, m2 set b, m3 set a, m3 set b, m1 set c, m1 say m1+m2+m3-false", did)
	require.Contains(t, fmt.Sprint(w.events), "these steps of your overlays are skipped: window, a, drain")
}

func TestGatherReadsExcludedHosts(t *testing.T) {
	c := compiler(t, `plays:
- name: all
  hosts: masters
  steps:
  - {id: seen, action: look, with: {key: k}}
  - {id: a, action: set, with: {key: a, value: '${join(gather("seen.have"), "")}${gather_by_host("seen.have").m3}'}}
`)
	c.Limit = schema.Hosts{{Value: "m1"}}
	plan, err := c.Compile()
	require.NoError(t, err)
	w := newWorld()
	w.keys["m1/k"], w.keys["m2/k"], w.keys["m3/k"] = "x", "y", "z"
	require.NoError(t, w.runner().Run(t.Context(), plan, engine.Origin{}).Err)
	require.Equal(t, "xyzz", w.keys["m1/a"])

	for code, want := range map[string]string{
		`gather("sen.have")`:  `no step "sen"; did you mean "seen"?`,
		`gather("seen.hav")`:  `step "seen" has no output "hav"`,
		`gather(steps.seen)`:  `gather needs a step and its output in quotes`,
		`change.certificates`: `only hooks`,
	} {
		_, err := compiler(t, "plays: [{name: p, hosts: m1, steps: [{id: seen, action: look}, {id: a, action: look, when: 'len("+code+") > 0'}]}]").Compile()
		require.ErrorContains(t, err, want)
	}
}
