package launch

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/actions/certs"
	"certbook/actions/status"
	"certbook/engine"
	"certbook/schema/advice"
)

const ticketGate = `insert: [{at: before_run, steps: [{id: ticket, action: assert, with: {that: "${vars.change != 0}", attention: true}}]}]
vars: {change: 0}`

// loadOffline returns a job that can reach none of its hosts.
func loadOffline(t *testing.T, o Options, playbook string) *Job {
	t.Helper()
	cluster := New(o)
	cluster.dial = func(context.Context, string) (engine.Machine, error) { return nil, errors.New("the host is off") }
	job, err := cluster.Load(t.Context(), playbook)
	require.NoError(t, err)
	return job
}

func TestTimerRepeatsNoTicketAndDoesNotRenewEveryNight(t *testing.T) {
	for name, c := range map[string]struct {
		overlay, set string
		want         bool
	}{
		"a gate without a ticket":   {ticketGate, "restart=none", true},
		"a ticket":                  {ticketGate, "change=7", false},
		"force for this run":        {ticketGate, "force=true", true},
		"force in a file":           {"vars: {force: true}", "restart=none", false},
		"a threshold beyond a year": {ticketGate, "renew_before=400d", false},
	} {
		o := siteFiles(t, "", c.overlay)
		o.Set = []string{c.set}
		assert.Equal(t, c.want, loadOffline(t, o, "renew").SuitsTimer(), name)
	}
}

func TestRepeatedFlagsLeaveOutWhatWasMeantForOneRun(t *testing.T) {
	o := siteFiles(t, "", ticketGate)
	o.Set, o.Limit, o.SSHConfig = []string{"force=true", "restart=none"}, "!lb1", "none"
	want := []string{"-i", o.Inventory, "-f", o.Overlays[0], "--set", "restart=none", "--run-dir", o.RunDir, "--ssh-config", "none"}
	assert.ElementsMatch(t, want, loadOffline(t, o, "renew").RepeatFlags())
}

func TestOnlyAWholeCheckOrRenewalDropsOtherHostsFromTheStatus(t *testing.T) {
	inventory := loadOffline(t, siteFiles(t, ""), "check").docs.Inventory
	members := func(in engine.Invocation) []string { return membersAfter(&in, inventory) }
	assert.Equal(t, []string{"m1"}, members(engine.Invocation{Playbook: "check"}))
	assert.Equal(t, []string{"m1"}, members(engine.Invocation{Playbook: "/srv/ours.yaml", BasedOn: "renew"}))
	assert.ElementsMatch(t, []string{"m1", "lb1"}, members(engine.Invocation{Playbook: "renew", Limit: "m1"}))
	assert.ElementsMatch(t, []string{"m1", "lb1"}, members(engine.Invocation{Playbook: "kubelets"}))
}

func TestRunIsWarnedOfTheGatesThatItLacks(t *testing.T) {
	o := siteFiles(t, "", ticketGate)
	runLogger(t, o, "renew")(engine.Origin{}, engine.Event{Kind: engine.RunFinished, Outcome: engine.OutcomeOK})
	assert.Empty(t, loadOffline(t, o, "renew").Lacks(&Result{Outcome: Due}))

	var notices strings.Builder
	o.Overlays, o.Notices = nil, &notices
	job := loadOffline(t, o, "renew")
	assert.Empty(t, job.Lacks(&Result{Outcome: NotDue}), "the run would change nothing")

	attended := mode{warnings: new([]string), precheck: &engine.Report{}}
	job.warnOfLacking(t.Context(), attended, Control{})
	assert.Len(t, *attended.warnings, 2)
	assert.Empty(t, notices.String(), "the question has shown them")

	job.warnOfLacking(t.Context(), mode{warnings: new([]string), precheck: &engine.Report{}, unattended: true}, Control{})
	assert.Contains(t, notices.String(), "lacks gates or hooks that the cluster's last run had: ticket")
}

func TestRepairIsWarnedOfTheGatesThatItsRunsLack(t *testing.T) {
	o := siteFiles(t, "", ticketGate)
	runLogger(t, o, "renew")(engine.Origin{}, engine.Event{Kind: engine.RunFinished, Outcome: engine.OutcomeOK})
	var notices strings.Builder
	o.Overlays, o.Notices = nil, &notices
	resume, run := proposal{}, proposal{job: loadOffline(t, o, "renew")}
	resume.Advice, run.Advice = advice.Resume("R"), advice.Run("renew")
	new(repair).warnOfLacking([]proposal{resume, run})
	assert.Contains(t, notices.String(), "lacks gates or hooks")
}

func TestWhichChecksAddTheirClusterToTheStatus(t *testing.T) {
	for name, c := range map[string]struct{ hasReadHost, isOfFleet, hasOverlayOfFleet, isAdded bool }{
		"a plain check":                    {hasReadHost: true, isAdded: true},
		"a check that has read no host":    {},
		"a fleet's check":                  {hasReadHost: true, isOfFleet: true},
		"a fleet's check with its overlay": {hasReadHost: true, isOfFleet: true, hasOverlayOfFleet: true, isAdded: true},
	} {
		o := siteFiles(t, "", ticketGate)
		o.AnyVariables = c.isOfFleet
		if c.hasOverlayOfFleet {
			o.SiteOverlays = o.Overlays
		}
		o.Overlays = nil
		job := loadOffline(t, o, "check")
		report := &engine.Report{Outcome: engine.OutcomeOK, Order: []string{"m1"}, Hosts: map[string]*engine.HostReport{"m1": {}}}
		if c.hasReadHost {
			expiry := certs.Expiry{Node: "m1", Certificates: []certs.Certificate{{Name: "apiserver", State: "ok"}}}
			report.Steps = map[string][]*engine.StepReport{"m1": {{ID: "expiry", Status: engine.StatusOK, Outputs: expiry}}}
		}
		job.Diagnose(&Result{Report: report, Origin: job.origin})

		clusters, _ := status.In(o.RunDir).All()
		assert.Equal(t, c.isAdded, len(clusters) > 0, name)
	}
}

func TestWhichFailedDryRunsNeedAdvice(t *testing.T) {
	needsAdvice := func(playbook string, isRepair bool) bool {
		job := loadOffline(t, siteFiles(t, ""), playbook)
		if isRepair {
			job.origin.Repair = advice.Advice{Verb: advice.VerbRepair}
		}
		failed := &engine.Report{Run: engine.RunInfo{Plan: true}, Outcome: engine.OutcomeUnchanged}
		return job.ending(&Result{Report: failed}).NeedsAdvice
	}
	assert.False(t, needsAdvice("check", false), "its findings say what to do")
	assert.True(t, needsAdvice("check", true), "the repair has to be repeated")
	assert.True(t, needsAdvice("renew", false))
}
