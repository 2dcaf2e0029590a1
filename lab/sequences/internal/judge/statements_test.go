//go:build unix

package judge

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"certbook/cmd/certbook/sandbox"

	"github.com/stretchr/testify/require"
)

const (
	calm     = "1 cluster: nothing needs attention\n"
	year     = 365 * 24 * time.Hour
	someLeaf = pkiDir + "apiserver.crt"
)

// newRenewedFixture has a cluster whose certificates last a year. Those of the foreign one are due.
func newRenewedFixture(t *testing.T) fixture {
	t.Helper()
	f := fixture{T: t, own: t.TempDir(), foreign: t.TempDir()}
	_, err := sandbox.New(f.own, "certbook", year)
	require.NoError(t, err)
	_, err = sandbox.New(f.foreign, "certbook", sandbox.ValidFor)
	require.NoError(t, err)
	f.Judge, err = New(f.own, masters)
	require.NoError(t, err)
	return f
}

// makeDue gives a master a certificate that ends in a few days, without a command of Certbook.
func (f fixture) makeDue(master string) {
	f.write(someLeaf, f.read(f.foreign, someLeaf), master)
	require.NoError(f, f.Accept())
}

func (f fixture) objections(c Command) string {
	require.NoError(f, f.Accept())
	return strings.Join(f.CheckStatements(c), "\n")
}

func reading(hosts ...string) (events []Event) {
	for _, host := range hosts {
		events = append(events, Event{Event: "step-ok", Action: "check-expiry", Host: host})
	}
	return events
}

func TestLateExpiries(t *testing.T) {
	f := newRenewedFixture(t)
	f.makeDue("m2")
	end := f.now.end(place{"m2", someLeaf})
	due := end.Add(-dueWithin)
	sample := func(host string, end time.Time) string {
		return fmt.Sprintf("x509_cert_not_after{host=%q,filepath=%q,inventory=\"a\"} %d\n", host, "/"+someLeaf, end.Unix())
	}
	statements := func(end, due time.Time) map[string]Command {
		return map[string]Command{
			"summary":        {Text: "  next  renewal is due on " + due.Format(day)},
			"check":          {Text: "3 masters: the first expires in 8 days (" + end.Format(day) + ", 04:00 UTC)"},
			"first expiry":   {Status: "  first expiry  in 8 days (" + end.Format(day) + ", 04:00 UTC)"},
			"renew again":    {Status: "  renew again   from " + due.Format(day)},
			"end in metrics": {Metrics: sample("m1", end.AddDate(0, 0, -1)) + sample("m2", end) + sample("m2", end.Add(year))},
			"due in metrics": {Metrics: fmt.Sprintf("certbook_next_renewal_timestamp_seconds{inventory=\"a\"} %d\n", due.Unix())},
		}
	}
	for name, c := range statements(end, due) {
		require.Empty(t, f.objections(c), name)
	}
	for name, c := range statements(end.AddDate(0, 0, 1), due.AddDate(0, 0, 1)) {
		require.Regexp(t, "rule 9: .* but m2:/"+someLeaf, f.objections(c), name)
	}

	later := end.AddDate(0, 1, 0)
	require.Contains(t, f.objections(Command{Metrics: sample("m1", later)}), "rule 9: the metrics do not show that m2:")
	require.Empty(t, f.objections(Command{Metrics: sample("m1", later) + "certbook_unchecked_masters{inventory=\"a\"} 2\n"}))
	require.Empty(t, f.objections(Command{Status: "  first expiry  in 39 days (" + later.Format(day) + ", 04:00 UTC), or earlier"}))
	require.Empty(t, f.objections(Command{Checked: []string{"m1"}, Text: "the first expires in 39 days (" + later.Format(day) + ")"}))
}

func TestValidityOfRenewedCertificates(t *testing.T) {
	f := newRenewedFixture(t)
	f.write(someLeaf, f.read(f.foreign, someLeaf), "m1")
	text := "renewed  apiserver, valid until " + time.Now().Add(year).Format(day)
	require.Contains(t, f.objections(Command{Plan: &Plan{}, Text: text}), "but the new certificates end by")

	const admin = "etc/kubernetes/admin.conf"
	f.write(admin, f.read(f.foreign, admin), "m1")
	text = "copies  of the old admin.conf expire on " + time.Now().Add(3*year).Format(day)
	require.Contains(t, f.objections(Command{Plan: &Plan{}, Text: text}), "but the old certificates end by")
}

func TestFalseAlarm(t *testing.T) {
	f := newRenewedFixture(t)
	const alarm = "1 cluster: 1 needs attention\n"
	require.Contains(t, f.objections(Command{IsCheck: true, Checked: masters, Status: alarm}), "rule 14: a check of all masters")
	require.Contains(t, f.objections(Command{Status: "2 clusters: nothing needs attention\n"}), "rule 14: there is one cluster")
	require.Empty(t, f.objections(Command{IsCheck: true, Checked: masters, Status: calm}))
	require.Empty(t, f.objections(Command{IsCheck: true, Checked: masters[:1], Status: alarm}))
	require.Empty(t, f.objections(Command{IsCheck: true, Checked: masters, Exit: 3, Status: alarm}))
}

func TestRunDirectoryKnowsOnlyWhatItHasRead(t *testing.T) {
	f := newRenewedFixture(t)
	status := calm + "  first expiry  in 300 days (" + time.Now().AddDate(0, 0, 300).Format(day) + ")"
	require.Empty(t, f.objections(Command{Progress: reading(masters...), Status: status}))
	f.makeDue("m2")
	require.Empty(t, f.objections(Command{Progress: reading("m1"), Status: status}))
	require.Empty(t, f.objections(Command{Progress: reading("m2"), Exit: -1, Status: status}), "a killed run notes nothing")
	require.Empty(t, f.objections(Command{Progress: reading("m2"), Typed: Typed{RunDir: "other"}}))
	require.Empty(t, f.objections(Command{Status: status}), "the colleague's run is not in this status")

	for _, c := range []Command{{Progress: reading("m2"), Status: status}, {Progress: reading("m1"), Status: status}} {
		objections := f.objections(c)
		require.Contains(t, objections, "rule 9: the status")
		require.Contains(t, objections, "rule 10: the status")
	}
}

func TestFalseCalm(t *testing.T) {
	f := newRenewedFixture(t)
	const fine = "certbook_verdict{inventory=\"a\"} 0\n"
	require.Empty(t, f.objections(Command{Checked: masters, Exit: 3, Status: "No cluster is known here yet."}))
	require.Empty(t, f.objections(Command{Status: calm, Metrics: fine}), "that check had no status to add to")

	require.Empty(t, f.objections(Command{Checked: masters, Exit: 3, Status: "1 cluster: 1 needs attention"}))
	require.Contains(t, f.objections(Command{Status: calm}), "but a command has ended with 3")
	require.Contains(t, f.objections(Command{Metrics: fine}), "rule 10: the metrics")
	require.Empty(t, f.objections(Command{Checked: masters, Status: calm}), "a later check has found nothing")

	require.NoError(t, os.Remove(filepath.Join(f.own, "m3", someLeaf)))
	require.NoError(t, f.Accept())
	require.Contains(t, f.objections(Command{Progress: reading("m3"), Status: calm}), "m3:/"+someLeaf+" was seen to be lost")
}

func TestUnplannedChanges(t *testing.T) {
	f := newRenewedFixture(t)
	change := []Change{{Subject: "apiserver", Path: "/" + someLeaf}}
	intent := []Event{{Event: "step-intent", Host: "m1", Step: "renew", Changes: change}}
	planOf := func(e Event) *Plan { return &Plan{Events: []Event{e}} }
	for name, test := range map[string]struct {
		command   Command
		isPlanned bool
	}{
		"planned":           {Command{Plan: planOf(Event{Host: "m1", Changes: change})}, true},
		"pending":           {Command{Plan: planOf(Event{Event: "step-pending", Host: "m1", Step: "renew"}), Progress: intent}, true},
		"without a plan":    {Command{Progress: intent}, true},
		"only in the run":   {Command{Plan: &Plan{}, Progress: intent}, false},
		"on another master": {Command{Plan: planOf(Event{Host: "m2", Changes: change})}, false},
		"only its backup":   {Command{Plan: planOf(Event{Host: "m1", Changes: []Change{{Subject: "/etc/kubernetes"}}})}, false},
	} {
		f.write(someLeaf, name, "m1")
		f.write(pkiDir+"apiserver.key", name, "m1")
		require.Equal(t, test.isPlanned, f.objections(test.command) == "", name)
	}
	require.NoError(t, os.Remove(filepath.Join(f.own, "m3/root/.kube/config")))
	require.Contains(t, f.objections(Command{Plan: &Plan{}}), "rule 11: m3:/root/.kube/config has changed")
}

func TestRemovedBackups(t *testing.T) {
	f := newRenewedFixture(t)
	const backup = "/var/backups/certbook/20250101T000000Z-aaaaaa"
	afterRemoval := func(c Command) string {
		require.NoError(t, os.MkdirAll(filepath.Join(f.own, "m1", backup), 0o700))
		f.write(backup+"/admin.conf", "old", "m1")
		require.Empty(t, f.objections(Command{Plan: &Plan{}}), "a new backup needs no plan")
		require.NoError(t, os.RemoveAll(filepath.Join(f.own, "m1", backup)))
		return f.objections(c)
	}
	plan := &Plan{Text: "remove " + backup, Events: []Event{{Host: "m1", Removed: []string{backup}}}}
	require.Empty(t, afterRemoval(Command{Plan: plan, Text: "removed " + backup}))
	require.Contains(t, afterRemoval(Command{Plan: plan}), "which the summary does not say")
	require.Contains(t, afterRemoval(Command{Plan: &Plan{Text: "remove another"}, Text: "removed"}), "which the plan did not name")
	require.Contains(t, afterRemoval(Command{Plan: &Plan{Events: plan.Events}, Text: "removed"}), "which the plan did not name")
}

func TestLostWarnings(t *testing.T) {
	warned := Event{Event: "step-ok", Host: "m1", Action: "check-expiry", Warnings: []string{"the clock is late"}}
	require.Len(t, lostWarnings(Command{Progress: []Event{warned}, Text: "ok"}), 1)
	require.Empty(t, lostWarnings(Command{Progress: []Event{warned}, Text: "Warnings:\n  m1: the clock\n  is late"}))
	require.Empty(t, lostWarnings(Command{Progress: []Event{warned}, Exit: -1}))
	require.Empty(t, lostWarnings(Command{Progress: append([]Event{warned}, reading("m1")...)}), "a second look has not found it")
	require.Len(t, lostWarnings(Command{Progress: append([]Event{warned}, reading("m2")...)}), 1)
	unlocked := Event{Event: "step-ok", Host: "m1", Action: "lock-cluster", Warnings: []string{"cannot lock the cluster"}}
	require.Len(t, lostWarnings(Command{Progress: []Event{unlocked}}), 1)
	require.Empty(t, lostWarnings(Command{Progress: []Event{unlocked, {Event: "step-ok", Host: "m2", Action: "lock-cluster"}}}))
	warned.Event = "step-changed"
	require.Len(t, lostWarnings(Command{Progress: append([]Event{warned}, reading("m1")...)}), 1)
}

func TestUnusableAdvice(t *testing.T) {
	const run = "20260101T000000Z-0a1b2c"
	own, other := t.TempDir(), t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(other, run), 0o700))
	plain := Typed{Inventory: "a.yaml", RunDir: own}
	elaborate := Typed{Sudo: true, Inventory: "a.yaml", RunDir: other, NamesRunDir: true}
	for _, test := range []struct {
		typed      Typed
		text, flaw string
	}{
		{plain, "next: certbook run renew --limit '!m3' -i a.yaml", ""},
		{plain, "use 'certbook run recover', with -i a.yaml", "lacks the inventory"},
		{plain, "first undo it: 'certbook rollback " + run + "'", "names a run that is not in " + own},
		{plain, "first undo it: 'certbook rollback " + run + " --run-dir " + other + "'", ""},
		{elaborate, "sudo certbook resume " + run + " --run-dir " + other, ""},
		{elaborate, "certbook resume " + run + " --run-dir " + other, "lacks sudo"},
		{elaborate, "sudo certbook check -i a.yaml", "lacks the run directory"},
	} {
		for _, c := range []Command{{Text: test.text}, {Status: test.text}, {Plan: &Plan{Text: test.text}}} {
			c.Typed = test.typed
			_, flaw, _ := strings.Cut(strings.Join(unusableAdvice(c), "\n"), ", which ")
			require.Equal(t, test.flaw, flaw, test.text)
		}
	}
}
