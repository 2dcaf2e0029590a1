package documents

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const ownSteps = "{id: write, action: write-file, with: {dest: /x, text: x}}"

func ownPlaybook(t *testing.T, play string) string {
	t.Helper()
	return writeTemp(t, "own.yaml", "version: 1\nname: own\nplays: [{name: p, hosts: masters, "+play+"}]")
}

// refusalsOf returns all reasons for which a new run of some documents is refused, once its misfits are left out.
func refusalsOf(t *testing.T, docs *Loaded) string {
	t.Helper()
	docs, _ = docs.WithoutMisfits()
	require.NoError(t, docs.Validate())
	var lines []string
	for _, refusal := range slices.Concat(docs.MisplacedGates(), docs.UnfitGates(), docs.LostCleanups()) {
		lines = append(lines, refusal.Line())
	}
	return strings.Join(lines, "\n")
}

func TestWhichGatesRefuseAPlaybook(t *testing.T) {
	t.Parallel()
	own := ownPlaybook(t, "steps: ["+ownSteps+"]")
	const (
		noPlace   = "would run without the gate"
		tooLate   = "comes too late"
		unfit     = "does not fit the playbook"
		assertion = "steps: [{id: check, action: assert, with: {that: '${len(host.name) > 1}'}}]"
		unfitGate = "steps: [{id: hold, action: postpone, when: steps.all_masters.cannot_wait, with: {reason: r}}]"
		unfitAsk  = "steps: [{id: ask, action: run-command, with: {argv: [echo, '${steps.all_masters.cannot_wait}'], read_only: true}}, " +
			"{id: hold, action: postpone, when: steps.ask.failed, with: {reason: r}}]"
	)
	for name, c := range map[string]struct {
		playbook, insert, flagOverlay, want string
	}{
		"beside a step of renew":        {"classic", "{before: backup_kubernetes, " + window + "}", "", noPlace},
		"in a play":                     {"rotate-ca", "{before: survey, plays: [{name: ask, hosts: masters, " + approval + "}]}", "", noPlace},
		"in its own playbook":           {"renew", "{before: backup_kubernetes, " + window + "}", "", ""},
		"optional":                      {"rotate-ca", "{before: gate, optional: true, " + window + "}", "", ""},
		"turned off by another overlay": {"rotate-ca", "{before: gate, " + window + "}", "steps: [{id: window, off: we have an approval}]", ""},
		"a plain assertion":             {"rotate-ca", "{before: gate, " + assertion + "}", "", ""},
		"an assertion that is made one": {"rotate-ca", "{before: gate, " + assertion + "}", "vars: {stage: trust}\nsteps: [{id: check, with: {attention: true}}]", noPlace},
		"in a check":                    {"check", "{before: gate, " + window + "}", "", ""},
		"in prune":                      {"prune", "{at: before_host, " + window + "}", "", ""},
		"in a recovery":                 {"recover", "{before: gate, " + window + "}", "", ""},
		"at a hook point":               {"rotate-ca", "{at: before_host, " + window + "}", "", ""},
		"without that hook point":       {own, "{at: before_host, " + window + "}", "", "no hook point before_host"},
		"without before_run":            {own, "{at: before_run, " + window + "}", "", ""},
		"it reads a step of renew":      {"rotate-sa-key", "{at: before_run, " + unfitGate + "}", "", unfit},
		"so does its lookup":            {"kubelets", "{at: before_run, " + unfitAsk + "}", "", unfit},
		"in a playbook of the user":     {own, "{at: before_run, " + unfitGate + "}", "", unfit},
		"it may be left out":            {"kubelets", "{at: before_run, optional: true, " + unfitGate + "}", "", ""},
		"after the expired members":     {"external-etcd", "{before: backup_etcd, " + window + "}", "", tooLate},
		"after the CAs":                 {"extend-ca", "", "insert: [{before: gate, " + window + "}]", tooLate},
		"before a later stage":          {"rotate-ca", "{before: drop_files, " + approval + "}", "", ""},
	} {
		r := request(t, c.playbook, siteHosts)
		r.SiteOverlays = []string{writeTemp(t, "site.yaml", "version: 1\ninsert: ["+c.insert+"]")}
		if c.flagOverlay != "" {
			r.Overlays = []string{writeTemp(t, "flag.yaml", "version: 1\n"+c.flagOverlay)}
		}
		got := refusalsOf(t, mustLoad(t, r))
		require.Contains(t, got, c.want, name)
		require.Equal(t, c.want == "", got == "", "%s: %s", name, got)
	}
}

func TestOptionalGateReachesThePlaybookThatHasItsStep(t *testing.T) {
	t.Parallel()
	const overlay = "vars: {frozen: true}\ninsert: [{before: restore_worker, optional: true, steps: [{id: hold, action: postpone, when: vars.frozen, with: {reason: r}}]}]"
	_, steps, told := compileWith(t, "kubelets", overlay, true)
	require.Contains(t, steps, "postpone", told)
}

func TestWhichCleanupsRefuseAPlaybook(t *testing.T) {
	t.Parallel()
	const (
		drain      = "{at: before_host, steps: [{id: drain, action: run-command, with: {argv: [drain], harmless: true}}]}, "
		uncordon   = "id: uncordon, action: run-command, with: {argv: [uncordon], harmless: true}"
		readsRenew = ", when: steps.renew.changed"
	)
	noCleanupPoint := ownPlaybook(t, "steps: [{place: before_host}, "+ownSteps+"]")
	for name, c := range map[string]struct {
		playbook, insert string
		isRefused        bool
	}{
		"it does not fit":         {"rotate-sa-key", drain + "{at: always_after_host, steps: [{" + uncordon + readsRenew + "}]}", true},
		"it fits":                 {"rotate-sa-key", drain + "{at: always_after_host, steps: [{" + uncordon + "}]}", false},
		"it may fail":             {"rotate-sa-key", drain + "{at: always_after_host, steps: [{" + uncordon + readsRenew + ", on_error: warn}]}", false},
		"nothing is drained":      {"rotate-sa-key", "{at: always_after_host, steps: [{" + uncordon + readsRenew + "}]}", false},
		"it has no hook point":    {noCleanupPoint, drain + "{at: always_after_host, steps: [{" + uncordon + "}]}", true},
		"neither has the drain":   {ownPlaybook(t, "steps: ["+ownSteps+"]"), drain + "{at: always_after_host, steps: [{" + uncordon + "}]}", false},
		"it is in renew's play":   {"rotate-sa-key", drain + "{finally: renew, steps: [{" + uncordon + ", when: steps.drain.changed}]}", true},
		"that step is no cleanup": {"rotate-sa-key", drain + "{finally: renew, steps: [{" + uncordon + "}]}", false},
	} {
		got := refusalsOf(t, loadWith(t, c.playbook, nil, "insert: ["+c.insert+"]"))
		require.Equal(t, c.isRefused, strings.Contains(got, "the cleanup uncordon cannot follow"), "%s: %s", name, got)
	}
}
