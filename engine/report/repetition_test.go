package report_test

import (
	"fmt"
	"strings"
	"testing"

	"certbook/engine"
	"certbook/engine/report"

	"github.com/stretchr/testify/require"
)

func TestProgressNamesACommandAndItsErrorOnce(t *testing.T) {
	const command = "curl --fail https://api.example/healthz"
	var out strings.Builder
	p := report.Progress{W: &out}
	for attempt, end := range []engine.Kind{engine.StepRetry, engine.StepRetry, engine.StepFailed} {
		p.Emit(engine.Event{Kind: engine.StepIntent, Host: "m1", Step: "s", Attempt: attempt + 1, Changes: []engine.Change{{Subject: command}}})
		p.Emit(engine.Event{Kind: end, Host: "m1", Step: "s", Error: command + ": exit status 7"})
	}
	require.Equal(t, 1, strings.Count(out.String(), command), out.String())
	require.Equal(t, 1, strings.Count(out.String(), "exit status 7"), out.String())
	require.Contains(t, out.String(), "failed\n")
}

func TestPlanNamesEachOfManyFilesOnce(t *testing.T) {
	rep := &engine.Report{Order: []string{"m1", "m2", "m3"}, Hosts: map[string]*engine.HostReport{}, Steps: map[string][]*engine.StepReport{}}
	rep.Plays = []engine.PlayReport{{Name: "p"}}
	for host, files := range map[string]int{"m1": 10, "m2": 10, "m3": 11} {
		step := &engine.StepReport{ID: "undo", Play: "p", Status: engine.StatusPlanned, Effect: engine.Changes, Verb: "restore", Object: "file"}
		for i := range files {
			step.Changes = append(step.Changes, engine.Change{Subject: fmt.Sprintf("/etc/kubernetes/pki/certificate-%d.crt", i)})
		}
		rep.Hosts[host], rep.Steps[host] = &engine.HostReport{}, []*engine.StepReport{step}
	}
	var out strings.Builder
	report.Plan(&out, rep, report.Style{})
	require.Contains(t, out.String(), "restore 31 files")
	require.Equal(t, 1, strings.Count(out.String(), "certificate-1.crt"), out.String())
	require.Contains(t, out.String(), "/etc/kubernetes/pki/certificate-0.crt, certificate-1.crt, ")
	require.Contains(t, out.String(), "/etc/kubernetes/pki/certificate-10.crt (m3)")
}
