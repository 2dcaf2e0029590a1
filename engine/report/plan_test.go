package report_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"certbook/engine"
	"certbook/engine/report"

	"github.com/stretchr/testify/require"
)

// TestPlan compares plans with the texts in testdata, at 80 and 200 columns. With
// CERTBOOK_UPDATE=1 it writes them.
func TestPlan(t *testing.T) {
	for name, rep := range map[string]*engine.Report{
		"renewal": renewal("m1", "m2", "m3"),
		"many":    renewal(numbered(300)...),
		"one":     renewal("m1"),
		"broken":  broken(),
		"own":     own(),
		"recover": recovery(),
		"all":     restartAll(),
		"some":    renewSome(),
	} {
		for _, width := range []int{80, 200} {
			var out bytes.Buffer
			report.Plan(&out, rep, report.Style{Width: width})
			for line := range strings.Lines(out.String()) {
				require.True(t, len(line) <= width+1 || strings.Contains(line, "drain --server"), "only commands may be longer: %s", line)
			}
			file := filepath.Join("testdata", fmt.Sprintf("plan-%s-%d.txt", name, width))
			if os.Getenv("CERTBOOK_UPDATE") != "" {
				require.NoError(t, os.WriteFile(file, out.Bytes(), 0o666))
			}
			want, err := os.ReadFile(file)
			require.NoError(t, err)
			require.Equal(t, string(want), out.String(), file)
		}
	}
}

func numbered(n int) []string {
	list := make([]string, n)
	for i := range list {
		list[i] = fmt.Sprintf("m%03d", i+1)
	}
	return list
}

// planReport returns the report of a plan with plays on the given hosts.
func planReport(hosts []string, plays ...engine.PlayReport) *engine.Report {
	rep := &engine.Report{Run: engine.RunInfo{ID: "R", Plan: true}, Outcome: engine.OutcomeOK, Order: hosts, Plays: plays, Hosts: map[string]*engine.HostReport{}, Steps: map[string][]*engine.StepReport{}}
	for _, host := range hosts {
		rep.Hosts[host] = &engine.HostReport{Outcome: engine.OutcomeOK}
	}
	return rep
}

// serially returns a play that works on one host after the other.
func serially(name string, hosts []string) engine.PlayReport {
	p := engine.PlayReport{Name: name, Group: "masters"}
	for _, host := range hosts {
		p.Batches = append(p.Batches, []string{host})
	}
	return p
}

func api(takes time.Duration) engine.Cost { return engine.Cost{Takes: takes, Keeps: "API"} }

// renewal is the plan of a renewal as the actions report it. The API server of the last of
// several masters has to restart as well.
func renewal(hosts ...string) *engine.Report {
	rep := planReport(hosts, engine.PlayReport{Name: "survey", Group: "masters", Batches: [][]string{hosts}},
		serially("renew", hosts))
	for i, host := range hosts {
		var certs []engine.Change
		for _, name := range []string{"apiserver", "apiserver-etcd-client", "apiserver-kubelet-client", "front-proxy-client", "etcd-server", "etcd-peer", "etcd-healthcheck-client", "admin.conf", "controller-manager.conf", "scheduler.conf"} {
			certs = append(certs, engine.Change{Subject: name, From: fmt.Sprintf("due (%dh left)", 20+i), To: "renewed", Why: "less than 30d left", Cost: api(120 * time.Millisecond)})
		}
		var restarts []engine.Change
		if i > 0 && i == len(hosts)-1 {
			restarts = append(restarts, engine.Change{Subject: "kube-apiserver", From: "its in-memory certificate expires 2027-01-01", To: "restarted", Cost: engine.Cost{Takes: 8 * time.Second, Stops: "API"}})
		}
		for _, name := range []string{"kube-controller-manager", "kube-scheduler"} {
			restarts = append(restarts, engine.Change{Subject: name, From: "older than /etc/kubernetes/" + name, To: "restarted", Why: "new certificates are read only at startup", Cost: api(1300 * time.Millisecond)})
		}
		rep.Steps[host] = []*engine.StepReport{
			{Play: "survey", ID: "expiry", Effect: engine.Reads, Status: engine.StatusOK, Duration: 400 * time.Millisecond, Warnings: []string{"the clock is 2s late"}},
			{Play: "renew", ID: "backup_pki", Status: engine.StatusSkipped, Reason: `condition is false: steps.expiry.due > 0`},
			{Play: "renew", ID: "backup", Verb: "back up", Object: "directory", Status: engine.StatusPlanned, Changes: []engine.Change{{Subject: "/etc/kubernetes", To: "copied", Why: "so that a rollback can restore it", Cost: engine.Cost{Takes: 200 * time.Millisecond}}}},
			{Play: "renew", ID: "renew", Verb: "renew", Object: "certificate", Status: engine.StatusPlanned, Changes: certs},
			{Play: "renew", ID: "restart", Verb: "restart", Object: "component", Status: engine.StatusPlanned, Changes: restarts},
			{Play: "renew", ID: "verify", Name: "that the new certificates are in use", Effect: engine.Reads,
				Status: engine.StatusPending, Reason: "checked after step renew"},
			{Play: "renew", ID: "result", Effect: engine.Reads, Status: engine.StatusPending, Reason: "checked after step renew"},
		}
	}
	return rep
}

// TestPlanWithoutAPI does not promise that a service stays up which is down already.
func TestPlanWithoutAPI(t *testing.T) {
	rep := renewal("m1", "m2")
	for _, id := range []string{"healthy_before", "healthy_after"} {
		rep.Steps["m1"] = append(rep.Steps["m1"], &engine.StepReport{Play: "renew", ID: id, Verb: "wait for", Effect: engine.Waits, Status: engine.StatusPlanned,
			Changes: []engine.Change{{Subject: "kube-apiserver", To: "healthy", Why: "not healthy", Cost: engine.Cost{Stops: "API"}}}})
	}
	var out strings.Builder
	report.Plan(&out, rep, report.Style{})
	require.Contains(t, out.String(), " The API on m1 is not healthy now.\n")
	require.NotContains(t, out.String(), "stays up")
}

// restartAll is the plan of a renewal that also restarts all API servers and etcd members.
func restartAll() *engine.Report {
	rep := renewal("m1", "m2", "m3")
	for _, steps := range rep.Steps {
		stops := func(name string) engine.Change {
			return engine.Change{Subject: name, From: "running", To: "restarted", Why: "forced", Cost: engine.Cost{Takes: 8 * time.Second, Stops: "API"}}
		}
		restart := steps[4]
		restart.Changes = append([]engine.Change{stops("etcd"), stops("kube-apiserver")}, restart.Changes[len(restart.Changes)-2:]...)
	}
	return rep
}

// renewSome is the plan of a renewal that is due on one master only.
func renewSome() *engine.Report {
	rep := renewal("m1", "m2", "m3")
	rep.Steps["m1"], rep.Steps["m3"] = rep.Steps["m1"][:2], rep.Steps["m3"][:2]
	return rep
}

// broken is a plan of which one host cannot be reached, and another one fails a check.
func broken() *engine.Report {
	rep := renewal("m1", "m2", "m3")
	rep.Err = errors.New("m2: no route; m3: expiry: the clock is an hour late")
	rep.Hosts["m2"].Err, rep.Hosts["m2"].Unreachable, rep.Steps["m2"] = errors.New("dial tcp 10.0.0.2:22: connect: no route to host"), true, nil
	rep.Hosts["m3"].Err = errors.New("expiry: the clock is an hour late")
	rep.Steps["m3"] = []*engine.StepReport{{Play: "survey", ID: "expiry", Status: engine.StatusFailed, Reason: "the clock is an hour late"}}
	rep.Steps["m1"] = rep.Steps["m1"][:1]
	return rep
}

// own is the plan of a playbook with commands, whose cost is unknown.
func own() *engine.Report {
	hosts := numbered(12)
	rep := planReport(hosts, engine.PlayReport{Name: "drain", Group: "balancers", Batches: [][]string{hosts[:6], hosts[6:]}})
	for _, host := range hosts {
		drain := "/usr/local/bin/drain --server " + host + " --backend kubernetes-api --and-wait-until-idle --timeout 120"
		rep.Steps[host] = []*engine.StepReport{
			{Play: "drain", ID: "backup", Status: engine.StatusSkipped, Disabled: true, Reason: "disabled: our storage snapshots /etc every hour"},
			{Play: "drain", ID: "look", On: "lb1", Effect: engine.Reads, Status: engine.StatusPending, Withheld: "drain --status", Reason: "not run, because a document names the program: drain --status"},
			{Play: "drain", ID: "out", On: "lb1", Verb: "run", Object: "command", Status: engine.StatusPlanned, Changes: []engine.Change{{Subject: drain, To: "run"}}},
			{Play: "drain", ID: "back", Verb: "run", Object: "command", Status: engine.StatusPending,
				DependsOn: "look"},
		}
	}
	return rep
}

// recovery is a plan with two plays that change something.
func recovery() *engine.Report {
	hosts := []string{"m1", "m2", "m3"}
	rep := planReport(hosts, engine.PlayReport{Name: "files", Group: "masters", Batches: [][]string{hosts}}, engine.PlayReport{Name: "processes", Group: "masters", Batches: [][]string{hosts}},
		serially("cluster", hosts))
	for _, host := range hosts {
		rep.Steps[host] = []*engine.StepReport{
			{Play: "files", ID: "renew", Verb: "renew", Object: "certificate", Status: engine.StatusPlanned, Changes: []engine.Change{{Subject: "apiserver", From: "expired (2d ago)", To: "renewed", Why: "expired", Cost: api(time.Second)}}},
			{Play: "processes", ID: "restart", Verb: "restart", Object: "component", Status: engine.StatusPlanned, Changes: []engine.Change{{Subject: "kube-apiserver", From: "not running", To: "running"}}},
			{Play: "processes", ID: "ready", Verb: "wait for", Object: "component", Effect: engine.Waits, Status: engine.StatusPlanned, Changes: []engine.Change{{Subject: "kube-apiserver", From: "connection refused", To: "healthy", Why: "not healthy"}}},
		}
	}
	return rep
}

// TestPlanWithoutChanges checks the summaries of plans that change nothing, or for which that is
// only known during a run.
func TestPlanWithoutChanges(t *testing.T) {
	rep := planReport([]string{"m1", "w1"}, engine.PlayReport{Name: "p", Group: "all", Batches: [][]string{{"m1", "w1"}}})
	text := func() string {
		var out bytes.Buffer
		report.Plan(&out, rep, report.Style{})
		return out.String()
	}
	require.Equal(t, "Nothing would change on 2 hosts.\n", text())
	rep.Steps["w1"] = []*engine.StepReport{{Play: "p", ID: "s", Verb: "run", Status: engine.StatusPending,
		DependsOn: "ask"}}
	require.Equal(t, "What would change on 2 hosts is only known during the run.\n\n  run  step s (w1), "+
		"depending on step ask\n", text())
}

// TestVerbosePlan checks the list of all steps.
func TestVerbosePlan(t *testing.T) {
	rep := sample()
	rep.Err, rep.Outcome, rep.Run.Plan = nil, engine.OutcomeOK, true
	rep.Steps["m1"] = []*engine.StepReport{
		{ID: "one", Action: "run-command", On: "controller", Status: "planned", Changes: []engine.Change{{Subject: "f", From: "old", To: "new"}}, Warnings: []string{"late"}},
		{ID: "two", Action: "assert", Status: "pending", Reason: "checked after step one"},
		{ID: "three", Action: "assert", Status: "skipped", Reason: "condition is false: false"},
		{ID: "four", Action: "assert", Status: "ok"},
	}
	rep.Steps["m2"] = nil
	rep.Hosts["m2"].Err = errors.New("no route")
	var out bytes.Buffer
	report.Plan(&out, rep, report.Style{Verbose: true})
	require.Equal(t, `m1
  one                    run-command on controller
      ~ f: old -> new
      warning: late
  two                    pending: checked after step one
  three                  skipped: condition is false: false
  four                   nothing to change
m2
  would fail: no route

1 change would be made; 1 step can only be checked during the run.
`, out.String())
}

// TestPaceOfPlan says how many hosts are changed at a time.
func TestPaceOfPlan(t *testing.T) {
	for want, sizes := range map[string][]int{
		"3 at a time:": {3, 3, 1}, "1, then 3, then 4 at a time:": {1, 3, 4, 1}, "one after the other:": {1, 1}, "all at once:": {4},
		"5, then 1, then 2 at a time:": {5, 1, 2, 2}, "5, then 1 at a time:": {5, 1, 1},
	} {
		var hosts []string
		play := engine.PlayReport{Name: "p", Group: "workers"}
		for i, size := range sizes {
			batch := numbered(10 * (i + 1))[10*i:][:size]
			hosts, play.Batches = append(hosts, batch...), append(play.Batches, batch)
		}
		rep := planReport(hosts, play)
		for _, host := range hosts {
			rep.Steps[host] = []*engine.StepReport{{Play: "p", ID: "a", Verb: "restart", Object: "unit", Status: engine.StatusPlanned, Changes: []engine.Change{{Subject: "x"}}}}
		}
		var out bytes.Buffer
		report.Plan(&out, rep, report.Style{})
		require.Contains(t, out.String(), " workers, "+want)
	}
}

// TestPlanWithManyRows shows only the first rows of each step, and counts the rest.
func TestPlanWithManyRows(t *testing.T) {
	rep := planReport([]string{"m1"}, engine.PlayReport{Name: "copy", Batches: [][]string{{"m1"}}})
	for _, id := range []string{"first", "second"} {
		var changes []engine.Change
		for i := range 10 {
			changes = append(changes, engine.Change{Subject: fmt.Sprintf("/srv/%s/%d", id, i), To: "written", Why: fmt.Sprintf("reason %d", i)})
		}
		rep.Steps["m1"] = append(rep.Steps["m1"], &engine.StepReport{Play: "copy", ID: id, Verb: "write", Object: "file", Status: engine.StatusPlanned, Changes: changes})
	}
	var out bytes.Buffer
	report.Plan(&out, rep, report.Style{Width: 100})
	for _, id := range []string{"first", "second"} {
		require.Contains(t, out.String(), "/srv/"+id+"/7")
		require.NotContains(t, out.String(), "/srv/"+id+"/8")
	}
	require.Equal(t, 2, strings.Count(out.String(), "and 2 more like these"), out.String())
}

func TestPlanNamesEachCheckOnce(t *testing.T) {
	for want, names := range map[string][]string{
		"that it is valid and in use":       {"that it is valid and in use", "that it is valid", "that it is valid"},
		"that it is valid":                  {"that it is valid", "that it is valid"},
		"the API server's SANs, the API":    {"the API server's SANs", "the API"},
		"the health, the dates and the key": {"the health", "the dates and the key", "the dates"},
		"step check0, step check1":          {"", ""},
	} {
		rep := planReport([]string{"m1"}, serially("renew", []string{"m1"}))
		for i, name := range names {
			step := &engine.StepReport{Play: "renew", ID: fmt.Sprint("check", i), Name: name, Effect: engine.Reads, Status: engine.StatusPending}
			rep.Steps["m1"] = append(rep.Steps["m1"], step)
		}
		var text bytes.Buffer
		report.Plan(&text, rep, report.Style{Width: 200})
		require.Contains(t, text.String(), "  verify  "+want+"\n")
	}
}

func TestBuiltInStepsThatReadAlikeShareARow(t *testing.T) {
	rep := planReport([]string{"m1"}, serially("p", []string{"m1"}))
	for _, id := range []string{"backup_kubernetes", "backup_pki", "ours"} {
		rep.Steps["m1"] = append(rep.Steps["m1"], &engine.StepReport{
			ID: id, Play: "p", Verb: "back up", Object: "path", Status: engine.StatusPending, DependsOn: "expiry", IsBuiltIn: id != "ours",
		})
	}
	_, changes := report.Planned(rep)
	require.Equal(t, []report.Line{
		{Label: "back up", Text: "paths, if needed"},
		{Label: "back up", Text: "paths (step ours), depending on step expiry"},
	}, changes)
}
