//go:build e2e

package e2e_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/engine"
	"certbook/engine/audit"
)

// activity is something that a run can wait for.
type activity struct {
	name string
	is   func(engine.Event) bool
}

// activities are in the order in which they count if there are several at once.
var activities = []activity{
	{"kubeadm certs renew", func(e engine.Event) bool { return strings.HasPrefix(e.Argv, "kubeadm certs ") }},
	{"restarts", func(e engine.Event) bool { return e.Action == "restart-container" && e.Kind == engine.StepChanged }},
	{"kubectl, etcdctl, kubeadm version", func(e engine.Event) bool {
		return strings.Contains(e.Argv, "kubectl ") || strings.Contains(e.Argv, "etcdctl ") || strings.HasPrefix(e.Argv, "kubeadm ")
	}},
	{"other programs on the masters", func(e engine.Event) bool { return e.Kind == engine.CommandRun }},
	{"Certbook, SSH, reading files", func(engine.Event) bool { return true }},
}

// spent says what a run waited for, by its events.
func spent(events []engine.Event) string {
	type span struct {
		from, to time.Time
		what     int // of activities
	}
	var spans []span
	var moments []time.Time
	for _, e := range events {
		i := slices.IndexFunc(activities, func(a activity) bool { return a.is(e) })
		s := span{e.Time.Add(-time.Duration(e.Millis) * time.Millisecond), e.Time, i}
		spans, moments = append(spans, s), append(moments, s.from, s.to)
	}
	slices.SortFunc(moments, time.Time.Compare)
	took := make([]time.Duration, len(activities))
	for i, from := range moments[:len(moments)-1] {
		to, what := moments[i+1], len(activities)-1
		for _, s := range spans {
			if !s.from.After(from) && !s.to.Before(to) {
				what = min(what, s.what)
			}
		}
		took[what] += to.Sub(from)
	}
	whole := moments[len(moments)-1].Sub(moments[0])
	var parts []string
	for i, a := range activities {
		parts = append(parts, fmt.Sprintf("%s %.1f s (%d %%)", a.name, took[i].Seconds(), 100*took[i]/whole))
	}
	return strings.Join(parts, ", ")
}

// printSpent prints what a run waited for, by its log.
func printSpent(t *testing.T, r result) {
	t.Helper()
	var events []engine.Event
	require.NoError(t, audit.Read(filepath.Join(runDir, r.Run, "audit.jsonl"), func(rec audit.Record) error {
		events = append(events, rec.Event)
		return nil
	}))
	figures(t, "it waited for: %s", spent(events))
}
