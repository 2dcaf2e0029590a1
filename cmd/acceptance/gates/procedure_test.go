//go:build full

package gates_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// asRenewal is a playbook that counts as a copy of renew, and needs no cluster. It writes the variable text.
const asRenewal = `version: 1
name: ours
based_on: renew
vars: {text: a, add_sans: []}
plays:
- {name: begin, hosts: all, steps: [{place: before_run}]}
- {name: change, hosts: all, steps: [{id: note, action: write-file, with: {dest: /note, text: '${vars.text}${len(vars.add_sans)}'}}]}
`

const (
	ours    = "run ours.yaml -i canary.yaml"
	lacking = "this run lacks gates or hooks that the cluster's last run had: hold ("
)

func siteWithProcedure(t *testing.T) row {
	t.Parallel()
	r := row{newSite(t), "postpone", "before_run"}
	r.write("ours.yaml", asRenewal)
	r.edit(true)
	r.says(0, ours+" --yes -f gate.yaml")
	return r
}

func (s site) says(code int, line string) string {
	s.Helper()
	got, said := s.run(line)
	require.Equal(s, code, got, said)
	return said
}

func TestRunNoticesWhatItLacks(t *testing.T) {
	r := siteWithProcedure(t)
	require.NotContains(t, r.says(0, ours+" --yes"), "lacks", "nothing would change")
	require.Empty(t, r.says(0, ours+" --unattended"))

	_, asked := r.answer(ours+" --set text=b", "yes")
	require.Regexp(t, `to run with those steps: certbook run \S+ours.yaml .*-f \S+gate.yaml\nRun this plan\?`, asked)
	require.Contains(t, asked, "this one is run without gate.yaml (your steps hold), but with the variable text")
	require.Contains(t, r.says(0, "audit show -o json"), lacking)
	require.NotContains(t, r.says(0, ours+" --yes --set text=c"), "lacks", "the user has gone on without them")

	r.says(0, ours+" --yes -f gate.yaml")
	require.Equal(t, 2, strings.Count(r.says(0, ours+" --yes --set text=d"), lacking), "at the start and in the summary")
}

func TestHeldBackTimerSaysWhatItLacks(t *testing.T) {
	r := siteWithProcedure(t)
	r.write("freeze.yaml", `{version: 1, insert: [{at: before_run, steps: [{id: freeze, action: postpone, with: {reason: freeze}}]}]}`)
	require.Contains(t, r.says(0, ours+" --unattended -f freeze.yaml --set text=b"), lacking)
}

func TestRollbackOnlyNotesTheHooksThatItLacks(t *testing.T) {
	r := siteWithProcedure(t)
	r.write("ours.yaml", strings.Replace(asRenewal, "}}]}", "}}, {place: after_host}]}", 1))
	r.write("gate.yaml", `{version: 1, insert: [{at: after_host, steps: [{id: smoke, action: run-command, with: {argv: [echo], harmless: true}}]}]}`)
	run := regexp.MustCompile(`\d{8}T\d{6}Z-\w+`).FindString(r.says(0, ours+" --yes -f gate.yaml --set text=b"))

	_, asked := r.answer("rollback "+run, "yes")
	require.Contains(t, asked, "note: this run goes without these steps of the cluster's last run: smoke (")
	require.NotContains(t, asked, "lacks gates or hooks")
}

func TestEditedOrMovedOverlayIsNotLacked(t *testing.T) {
	r := siteWithProcedure(t)
	r.insert(`{id: other, action: assert, with: {that: true}}`)
	require.NotContains(t, r.says(0, ours+" --yes -f gate.yaml --set text=b"), "lacks")

	require.NoError(t, os.Rename(r.path("gate.yaml"), r.path("moved.yaml")))
	require.Regexp(t, `(?s)not found.*gate.yaml.*certbook install-timer \S+ours.yaml -i \S+ --set text=b'`, r.says(0, "status"))
	require.NotContains(t, r.says(0, ours+" --yes -f moved.yaml"), "lacks")
	require.Regexp(t, `certbook install-timer \S+ours.yaml .* -f \S+moved.yaml'`, r.says(0, "status"))
}

func TestGateThatLosesItsVariableIsLacked(t *testing.T) {
	r := siteWithProcedure(t)
	r.write("gate.yaml", `{version: 1, vars: {stage: test}, insert: [{at: before_run, steps: [
  {id: hold, action: postpone, when: 'vars.stage == "prod"', with: {reason: freeze}}]}]}`)
	r.says(0, ours+" --unattended -f gate.yaml --set text=b --set stage=prod")
	status := r.says(3, "status")
	require.Regexp(t, `certbook run .* --set stage=prod`, status)
	require.NotContains(t, status, "certbook install-timer")
	require.Regexp(t, `to run with those steps: .* --set stage=prod`, r.says(0, ours+" --yes -f gate.yaml --set text=b"))
}

func TestOnlyTheSameWorkFinishesPendingWork(t *testing.T) {
	r := siteWithProcedure(t)
	const timer, addSAN = ours + " --unattended -f gate.yaml", " --set add_sans=[a]"
	r.write("failing.yaml", "{version: 1, name: failing, plays: [{name: a, hosts: all, steps: [{id: a, action: assert, with: {that: false}}]}]}")
	r.edit(false)
	r.says(0, timer+addSAN)
	r.says(1, "run failing.yaml -i canary.yaml --yes")
	r.says(0, timer)
	require.Regexp(t, `(?s)repeat the run: .*add_sans.*try again: certbook run \S+failing.yaml`, r.says(3, "status"))

	r.edit(true)
	r.says(0, timer+addSAN)
	require.NotContains(t, r.says(3, "status"), "add_sans")
	r.run("run check --break-lock --yes -i canary.yaml")
	_, status := r.run("status")
	require.NotContains(t, status, "failing.yaml")
}

func TestCommandThatWasNotUndoneStays(t *testing.T) {
	r := siteWithProcedure(t)
	r.write("drains.yaml", asRenewal+`- {name: drain, hosts: m1, steps: [{id: drain, action: run-command, with: {argv: ['true']}},
    {id: smoke, action: assert, with: {that: '${vars.text == "c"}'}}]}`)
	r.says(5, "run drains.yaml -i canary.yaml --yes")
	require.Regexp(t, `with those steps: certbook run \S+drains.yaml`, r.says(0, ours+" --yes --set text=b"))
	require.Contains(t, r.says(3, "status"), "is unfinished")
	r.says(0, "run drains.yaml -i canary.yaml --yes --set text=c")
	_, status := r.run("status")
	require.NotContains(t, status, "is unfinished")
}

func TestForgottenOverlayKeepsItsPrecedence(t *testing.T) {
	r := siteWithProcedure(t)
	r.write("gate.yaml", `{version: 1, vars: {frozen: false}, insert: [{at: before_run, steps: [
  {id: hold, action: postpone, when: vars.frozen, with: {reason: freeze}}]}]}`)
	r.write("prod.yaml", `{version: 1, vars: {frozen: true}}`)
	r.says(3, ours+" --yes -f gate.yaml -f prod.yaml --set text=b")
	require.Regexp(t, `to run with those steps: .* -f \S+gate.yaml -f \S+prod.yaml`, r.says(0, "plan ours.yaml -i canary.yaml -f gate.yaml --set text=b"))
}

func TestRolloutNoticesWhatItLacks(t *testing.T) {
	r := siteWithProcedure(t)
	r.write("fleet.yaml", "{version: 1, retries: 0, clusters: [{name: production, inventory: production.yaml}]}")
	r.edit(false)
	r.says(3, "fleet run fleet.yaml ours.yaml -f gate.yaml --yes")
	plan := r.says(0, "fleet plan fleet.yaml ours.yaml")
	require.Regexp(t, `to run with those steps: certbook fleet run fleet.yaml \S+ours.yaml -f \S+gate.yaml\n`, plan)
	require.Equal(t, 1, strings.Count(plan, "certbook fleet run"))
	require.Contains(t, r.says(0, "plan ours.yaml -i production.yaml"), lacking, "a command for one cluster knows its fleet")
}

func TestPlanOfARolloutHasTheGatesForANewCluster(t *testing.T) {
	t.Parallel()
	r := newSite(t)
	r.write("ours.yaml", strings.Replace(asRenewal, "text: a", "text: a, validity: 365d", 1))
	r.write("gate.yaml", "{version: 1, insert: [{at: before_run, steps: [{id: hold, action: postpone, with: {reason: freeze}}]}]}")
	r.write("fleet.yaml", `{version: 1, retries: 0, clusters: [
  {name: production, inventory: production.yaml}, {name: canary, inventory: canary.yaml}]}`)
	r.says(3, "fleet run fleet.yaml ours.yaml --limit production -f gate.yaml --set validity=90d --yes")
	plan := r.says(0, "fleet plan fleet.yaml ours.yaml")
	require.Regexp(t, `to run with those steps: .* --limit production -f \S+gate.yaml --set validity=90d\n`, plan)
	require.Regexp(t, `to run with those steps, for canary taken from production: .* --limit canary -f \S+gate.yaml\n`, plan)
}

func TestTimerIsNotSuggestedWithAStepThatWasTurnedOff(t *testing.T) {
	r := siteWithProcedure(t)
	r.write("incident.yaml", "{version: 1, steps: [{id: hold, off: incident}]}")
	require.Regexp(t, `turned off +hold on m1`, r.says(0, ours+" --yes -f gate.yaml -f incident.yaml --set text=b"))
	status := r.says(0, "status")
	require.Regexp(t, `of the last run: \S+incident.yaml`, status)
	require.NotContains(t, status, "install-timer")
}

func TestRolledBackCommandIsNotTheOldOne(t *testing.T) {
	r := siteWithProcedure(t)
	run := regexp.MustCompile(`\d{8}T\d{6}Z-\w+`).FindString(r.says(0, ours+" --yes --set text=b"))
	require.NotContains(t, r.says(0, "plan ours.yaml -i canary.yaml --set text=c"), lacking)
	r.says(0, "rollback --yes "+run)
	require.Contains(t, r.says(0, "plan ours.yaml -i canary.yaml --set text=c"), lacking)
	_, timer := r.run("install-timer --print ours.yaml -i canary.yaml")
	require.Contains(t, timer, lacking)
}

func TestAdviceKeepsTheLimitOfARollback(t *testing.T) {
	r := siteWithProcedure(t)
	r.write("tell.yaml", "{version: 1, name: tell, plays: [{name: a, hosts: all, steps: [{id: tell, action: run-command, with: {argv: [echo]}}]}]}")
	run := regexp.MustCompile(`\d{8}T\d{6}Z-\w+`).FindString(r.says(0, "run tell.yaml -i canary.yaml --yes"))
	said := r.says(5, "rollback --yes --limit m2 "+run) + r.says(3, "status")
	require.Contains(t, said, "--done")
	require.Equal(t, strings.Count(said, "--done"), strings.Count(said, "--done m2/tell --limit m2"), said)
}
