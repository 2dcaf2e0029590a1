package documents

import (
	"slices"
	"strings"
	"testing"

	"certbook/actions"
	"certbook/engine"
	"certbook/playbooks"

	"github.com/stretchr/testify/require"
)

func compileWithList(t *testing.T, playbook, more string) (*engine.Plan, error) {
	t.Helper()
	const hosts = "version: 1\nhosts: {m1: {}, w1: {}, e1: {}, lb1: {}}\ngroups: {masters: {hosts: [m1]}, workers: {hosts: [w1]}, etcd: {hosts: [e1]}}\n"
	docs, err := Load(request(t, playbook, hosts+more))
	if err != nil {
		return nil, err
	}
	return docs.Compile(docs.Actions(actions.Context{}), NewDryRun())
}

func hasOtherSteps(plan *engine.Plan) bool {
	return slices.ContainsFunc(plan.Plays, func(play engine.PlannedPlay) bool {
		return slices.ContainsFunc(play.Steps, func(step engine.PlannedStep) bool { return strings.Contains(step.ID, "others_") })
	})
}

func TestEveryPlaybookWorksWithOtherCertificates(t *testing.T) {
	for _, playbook := range playbooks.Names() {
		plan, err := compileWithList(t, playbook, "vars: {include_workers: true, other_certificates: [{file: /tls.pem, ca: ca}]}\n")
		require.NoError(t, err, playbook)
		require.Equal(t, otherCertificateOverlays[playbook] != nil, hasOtherSteps(plan), playbook)
		require.NotContains(t, strings.Join(plan.Unused, "\n"), otherCertificates, playbook)
	}
}

func TestNoStepsWithoutOtherCertificates(t *testing.T) {
	for _, playbook := range []string{"check", "renew"} {
		plan, err := compileWithList(t, playbook, "")
		require.NoError(t, err)
		require.False(t, hasOtherSteps(plan), playbook)
	}
}

func TestMistakeInOtherCertificatesHoldsUpNoEmergency(t *testing.T) {
	const list = "vars: {other_certificates: [{file: tls.pem, ca: ca}]}\n"
	_, err := compileWithList(t, "renew", list)
	require.ErrorContains(t, err, "inventory.yaml:4:36: other_certificates: file: want an absolute path")
	for _, playbook := range []string{"recover", "rollback"} {
		_, err := compileWithList(t, playbook, list)
		require.NoError(t, err, playbook)
	}
}
