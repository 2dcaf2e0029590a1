//go:build full

package customizing_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/cmd/certbook/sandbox"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestWhatWorkedInARenewalWorksInARepair has a site whose steps want the backup, in the wrong way and in the right one.
func TestWhatWorkedInARenewalWorksInARepair(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, sandbox.ValidFor, func(string) {})
	nodetest.Put(t, s.Dir+"/site.yaml", `version: 1
insert:
- at: after_host
  steps:
  - {id: old, action: write-file, with: {dest: /srv/old, text: "${steps.backup_kubernetes.path}"}}
  - {id: new, action: write-file, with: {dest: /srv/new, text: "${change.backup}"}}
  - {id: last, action: write-file, with: {dest: /srv/last, text: "${change.playbook}"}}
  - {id: fetch, action: copy-file, when: change.playbook == "renew", with: {src: /etc/hostname, to: controller, dest: "`+s.Dir+`/got-${host.name}"}}
`, 0o600)
	nodetest.Put(t, s.Inventory, nodetest.Text(t, s.Inventory)+"overlays: [site.yaml]\n", 0o600)

	renewal := s.Ends(0, "run", "--yes", "--set", "kubeconfig_users=[ops]")
	require.Contains(t, renewal, "the step old does not fit these playbooks")
	require.NotRegexp(t, `(/srv/\w+|/config), .* on the controller`, renewal, "the files of hosts have a line of their own")
	require.Regexp(t, `got-m1 on the controller, for m1\n`, renewal)
	require.Equal(t, nodetest.Text(t, s.Dir+"/m2/etc/kubernetes/admin.conf"), nodetest.Text(t, s.Dir+"/m2/home/ops/.kube/config"))
	backup := nodetest.Text(t, s.Dir+"/m2/srv/new")
	require.Equal(t, nodetest.Text(t, s.Dir+"/m2/srv/old"), backup)
	require.FileExists(t, s.Dir+"/m2"+backup+"/admin.conf")

	require.NoError(t, os.Remove(s.PKI("m2", "front-proxy-ca.crt")))
	require.NoError(t, os.Remove(s.Dir+"/m2/srv/new"))
	const warning = "restore-ca runs without the step old"
	require.Contains(t, s.Ends(2, "repair", "--run-dir", s.Runs), warning, "it is named before the question")
	repair := s.Ends(0, "repair", "--yes", "--run-dir", s.Runs)
	require.FileExists(t, s.PKI("m2", "front-proxy-ca.crt"))
	require.Equal(t, 2, strings.Count(repair, "runs without"), "once before the run, and once in its summary")
	require.NoFileExists(t, s.Dir+"/m2/srv/new", "the repair has made no backup")
	require.Equal(t, "restore-ca", nodetest.Text(t, s.Dir+"/m2/srv/last"), "the other steps have run")

	run := regexp.MustCompile(`run (\S+): ok`).FindStringSubmatch(renewal)[1]
	code, _, stderr := clitest.Certbook(t, "rollback", run, "--run-dir", s.Runs, "--force")
	require.Equal(t, 2, code, stderr)
	require.Regexp(t, `(?s)apiserver.*to take these steps, add --yes`, stderr, "without a terminal, it shows its plan")
	require.Contains(t, stderr, "rollback runs without the step old")
	require.Equal(t, 1, strings.Count(stderr, "runs without"))
}

func TestRunWithoutAStepIsResumed(t *testing.T) {
	t.Parallel()
	s := clitest.NewCustomized(t)
	nodetest.Put(t, s.Site, `version: 1
insert:
- at: always_after_host
  steps:
  - {id: unfit, action: write-file, with: {dest: /srv/unfit, text: "${steps.backup_kubernetes.changed}"}}
  - {id: fit, action: write-file, with: {dest: /srv/fit, text: "${change.playbook}"}}
`, 0o600)
	killed := s.Exits(t, -1, "certbook-cut", "kill", "step-started m1/trust_restart", "run", "rotate-ca", "-i", s.Inventory, "-f", s.Site, "--set", "stage=trust", "--yes")
	require.NoFileExists(t, s.Dir+"/m3/srv/fit")
	resumed := s.Exits(t, 3, "certbook", "resume", "--yes") // The later stages remain.
	for _, output := range []string{killed, resumed} {
		require.Contains(t, output, "rotate-ca runs without the step unfit")
	}
	for _, master := range clitest.SandboxMasters {
		require.Equal(t, "rotate-ca", nodetest.Text(t, s.Dir+"/"+master+"/srv/fit"))
		require.NoFileExists(t, s.Dir+"/"+master+"/srv/unfit")
	}
}

// TestRepairStartsNoDrainWithoutItsCleanup has a site whose cleanup only fits a renewal.
func TestRepairStartsNoDrainWithoutItsCleanup(t *testing.T) {
	t.Parallel()
	s := clitest.NewCustomized(t)
	nodetest.Put(t, s.Site, `version: 1
insert:
- {at: before_host, steps: [{id: drain, action: write-file, with: {dest: /srv/drained, text: x}}]}
- {at: always_after_host, steps: [{id: uncordon, action: write-file, with: {dest: /srv/uncordoned, text: "${steps.renew.changed}"}}]}
`, 0o600)
	require.NoError(t, os.Remove(s.Dir+"/m2/etc/kubernetes/pki/front-proxy-ca.crt"))
	const refusal = "the cleanup uncordon cannot follow the hooks at before_host"
	require.Contains(t, s.Exits(t, 2, "certbook", "run", "restore-ca", "-i", s.Inventory, "-f", s.Site, "--yes"), refusal)

	repair := s.Exits(t, 0, "certbook", "repair", "-i", s.Inventory, "-f", s.Site, "--yes", "--set", "renew_before=1d")
	require.Contains(t, repair, refusal)
	require.Contains(t, repair, "drain is left out")
	require.FileExists(t, s.Dir+"/m2/etc/kubernetes/pki/front-proxy-ca.crt")
	require.NoFileExists(t, s.Dir+"/m2/srv/drained")
}

func TestRepairThatLeavesOutAHookNeedsAttention(t *testing.T) {
	t.Parallel()
	s := clitest.NewCustomized(t)
	nodetest.Put(t, s.Site, `version: 1
insert:
- at: after_host
  steps:
  - {id: ask, action: run-command, when: host.name == "m1", with: {argv: [echo, x], read_only: true}}
  - {id: ship, action: write-file, with: {dest: /srv/shipped, text: "${steps.ask.stdout}"}}
`, 0o600)
	require.NoError(t, os.Remove(s.Dir+"/m2/etc/kubernetes/pki/front-proxy-ca.crt"))
	repair := s.Exits(t, 3, "certbook", "repair", "-i", s.Inventory, "-f", s.Site, "--yes", "--set", "renew_before=1d")
	require.Contains(t, repair, "is left out")
	require.FileExists(t, s.Dir+"/m2/etc/kubernetes/pki/front-proxy-ca.crt")
	require.NoFileExists(t, s.Dir+"/m2/srv/shipped")
}

func TestPlanGivesReasonsForForcedSteps(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, sandbox.ValidFor, func(string) {})
	nodetest.Put(t, s.Dir+"/p.yaml", `version: 1
name: p
plays:
- name: p
  hosts: m1
  steps:
  - {id: conf, action: gen-kubeconfig, with: {name: kubelet, force: true}}
  - {id: always, action: restart-service, with: {name: kubelet}}
  - {id: forced, action: restart-service, with: {name: haproxy, reads: [/etc/hosts], force: true}}
`, 0o600)
	plan := s.Ends(0, "plan", s.Dir+"/p.yaml")
	for _, reason := range []string{"kubelet.conf: forced\n", "kubelet: at every run", "haproxy: forced\n"} {
		require.Contains(t, plan, reason)
	}
}
