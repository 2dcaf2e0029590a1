package status

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"certbook/actions/certs"
	"certbook/engine"
	"certbook/engine/history"
	"certbook/engine/metrics"
	"certbook/schema/advice"

	"github.com/stretchr/testify/require"
)

func TestAdviceForLostMasters(t *testing.T) {
	next := func(playbook string, gone ...string) string {
		rep := &engine.Report{Order: []string{"m1", "m2", "m3"}, Hosts: map[string]*engine.HostReport{}}
		rep.Outcome, rep.Plays = engine.OutcomeUnchanged, []engine.PlayReport{{Group: "masters",
			Batches: [][]string{rep.Order}}}
		for _, name := range rep.Order {
			rep.Hosts[name] = &engine.HostReport{Unreachable: slices.Contains(gone, name)}
		}
		in := &engine.Invocation{Playbook: playbook, Inventory: "prod.yaml"}
		c := Of(rep, in, now)
		c.Recommend(rep, engine.Origin{Invocation: in}, nil, ScopeOf(in))
		return strings.Join(c.Next, "\n")
	}
	const again = "fix the problem, then try again: certbook run recover -i prod.yaml"
	require.Equal(t, again, next("recover"))
	require.Equal(t, again, next("recover", "m1", "m2", "m3"), "it is the network, or this machine")
	require.Regexp(t, `^start m3, then try again: certbook run recover -i prod.yaml\nor, if m3 no longer exists.* -i prod.yaml --limit '!m3'$`,
		next("recover", "m3"))
	require.Regexp(t, `^start m2, m3, then try again: .*\netcd needs 2 of these 3 masters for a quorum`, next("recover", "m2", "m3"))
	require.NotContains(t, next("kubelets", "m3"), "etcd")
}

func TestNoSnapshotIsAdvisedForAnExternalEtcd(t *testing.T) {
	next := func(certificates ...certs.Certificate) string {
		rep := &engine.Report{
			Outcome: engine.OutcomeUnchanged, Order: []string{"m1", "m2", "m3"},
			Hosts: map[string]*engine.HostReport{"m1": {}, "m2": {Unreachable: true}, "m3": {Unreachable: true}},
			Steps: map[string][]*engine.StepReport{"m1": {{Outputs: certs.Expiry{CAs: "ab", Certificates: certificates}}}},
		}
		rep.Plays = []engine.PlayReport{{Group: "masters", Batches: [][]string{rep.Order}}}
		in := &engine.Invocation{Playbook: "recover", Inventory: "prod.yaml"}
		c := Of(rep, in, now)
		c.Recommend(rep, engine.Origin{Invocation: in}, nil, ScopeOf(in))
		return strings.Join(c.Next, "\n")
	}
	api, etcd := certs.Certificate{Name: "apiserver", State: "ok"}, certs.Certificate{Name: "etcd-server", State: "ok"}
	require.Contains(t, next(api, etcd), "restore a snapshot")
	require.Equal(t, "start m2, m3, then try again: certbook run recover -i prod.yaml", next(api))
}

// TestEveryChoice tries each goal with each route of up to two steps.
func TestEveryChoice(t *testing.T) {
	steps := []advice.Step{
		{Kind: advice.KindPerson, Hosts: []string{"m1"}, Advice: advice.Manual("start the kubelet")},
		{Kind: advice.KindPerson, Advice: advice.Run(advice.RotateCA, "stage=sign")},
		{Kind: advice.KindRepair, Advice: advice.Run(advice.Recover)},
		{Kind: advice.KindRepair, Advice: advice.Resume("other")},
	}
	routes := [][]advice.Step{nil}
	for _, first := range steps {
		for _, second := range steps {
			routes = append(routes, slices.CompactFunc([]advice.Step{first, second}, func(a, b advice.Step) bool {
				return a.Advice == b.Advice
			}))
		}
	}
	for _, origin := range []engine.Origin{
		{Invocation: &engine.Invocation{Playbook: "renew"}},
		{Invocation: &engine.Invocation{Playbook: "rotate-ca", Set: []string{"stage=back"}}},
		{Invocation: &engine.Invocation{Playbook: "rollback"}, Undoes: "earlier"},
	} {
		origin.Invocation.Overlays = []string{"site.yaml"}
		for _, outcome := range []engine.Outcome{engine.OutcomeUnchanged, engine.OutcomeReverted,
			engine.OutcomePartial} {
			scope := ScopeOf(origin.Invocation)
			g := goalOf(&engine.Report{Run: engine.RunInfo{ID: "failed", Started: now}, Outcome: outcome}, origin, nil,
				scope)
			require.Regexp(t, `resume failed$|-f site\.yaml`, g.finish.Command())
			for _, route := range routes {
				chosen := Cluster{}.choose(g, route, scope)
				require.LessOrEqual(t, len(chosen), 2)
				command := chosen[slices.IndexFunc(chosen, advice.Advice.HasCommand)].Command()
				if route == nil || origin.Invocation.Playbook != "renew" {
					require.Equal(t, g.finish.Command(), command, "%s after %v", outcome, route)
				}
			}
		}
	}
}

func TestMetricsHaveNoOldDates(t *testing.T) {
	m := newMachine(t)
	m.run(renewed())
	failed := found(true, 300)
	failed.Outcome, failed.Err, failed.Steps = engine.OutcomeUnchanged, errors.New("m2: no route to host"), nil
	check := found(true, 4)
	check.Hosts["m2"].Err, check.Steps["m2"] = errors.New("no route to host"), nil
	c := m.result(failed, inventory)
	c.AddCheck(check)
	_, err := m.store.SaveFor(&c, "")
	require.NoError(t, err)

	var samples strings.Builder
	require.NoError(t, metrics.Write(&samples, c.families()...))
	require.Regexp(t, `checked\{host="m1".* 1\n.*checked\{host="m2".* 0\n`, samples.String())
	require.NotContains(t, samples.String(), `not_after{host="m2"`)
	require.Equal(t, "could not check m2", c.Message("", nil).Title)
	require.Contains(t, m.text(), "not checked   m2; the data is from 27 Nov 2026, 10:00 UTC")
	require.Contains(t, m.text(), "first expiry  in 3 days")
}

func TestClonesWithNumbersInTheirNames(t *testing.T) {
	m := newMachine(t)
	for _, name := range []string{"shop-00001001", "shop-00001002"} {
		_, err := m.store.SaveFor(new(m.result(found(true, 300),
			&engine.Invocation{Cluster: name, Inventory: name + ".yaml"})), "")
		require.NoError(t, err)
	}
	require.Contains(t, m.text(), "2 clusters")
}

func TestAnotherFaultIsNews(t *testing.T) {
	m := newMachine(t)
	isNews := func(fault string) bool {
		c := m.result(found(true, 300), inventory)
		c.Faults = []string{fault}
		news, err := m.store.SaveFor(&c, "")
		require.NoError(t, err)
		return news != nil
	}
	require.True(t, isNews("--metrics: no such directory"))
	require.False(t, isNews("--metrics: the disk is full"))
	require.True(t, isNews("cannot notify: webhook: timeout"))
	m.run(renewed())
	require.Contains(t, m.text(), "cannot notify", "a run by hand has tried no channel")
}

func TestRetiredClusterIsDroppedUntilItsNextCheck(t *testing.T) {
	m := newMachine(t)
	m.run(found(false, 3))
	command := regexp.MustCompile(`drop it from the status: (touch (.*))`).FindStringSubmatch(m.text())
	require.NotNil(t, command, m.text())
	require.NoError(t, exec.CommandContext(t.Context(), "sh", "-c", command[1]).Run())
	list, _ := m.store.All()
	logged := history.Runs{{ID: list[0].Run.ID, Started: now, Finished: now,
		Origin: engine.Origin{Invocation: inventory}}}
	require.Empty(t, withRuns(list, logged, "", m.now))

	yesterday := time.Now().AddDate(0, 0, -1)
	require.NoError(t, os.Chtimes(command[2], yesterday, yesterday))
	m.check(found(true, 3))
	require.Contains(t, m.text(), "1 cluster")
}

// recommendedAfter returns what to do after a run that is the first of its cluster.
func recommendedAfter(rep *engine.Report, invocation *engine.Invocation) []advice.Advice {
	found := Of(rep, invocation, time.Now())
	return found.Recommend(rep, engine.Origin{Invocation: invocation}, nil, advice.Scope{})
}

func TestNextCommandHasTheWayOut(t *testing.T) {
	wayOut := advice.Advice{Text: "to do it without kubeadm", Set: "signer=certbook"}
	rep := &engine.Report{Outcome: engine.OutcomeUnchanged, Err: fmt.Errorf("m1: %w", avoidableError{errors.New("too old"), wayOut})}
	steps := recommendedAfter(rep, &engine.Invocation{Playbook: "renew", Set: []string{"signer=kubeadm", "force=true"}})
	require.Len(t, steps, 1)
	require.Equal(t, wayOut.Text, steps[0].Text)
	require.Equal(t, "certbook run renew --set signer=certbook --set force=true", steps[0].Command())
}

func TestNoAdviceToResumeAnObsoleteRun(t *testing.T) {
	err := fmt.Errorf("drop_files: %w", &engine.ObsoleteError{What: "run something else"})
	rep := &engine.Report{Outcome: engine.OutcomePartial, Err: err, Order: []string{"m1"}, Hosts: map[string]*engine.HostReport{"m1": {Err: err}}}
	require.Empty(t, recommendedAfter(rep, &engine.Invocation{}))
}
