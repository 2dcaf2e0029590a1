//go:build full

package renewal_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"
	"certbook/schema/advice"
)

const siteConfig = "{apiVersion: v1, kind: Config, resources: [a]}"

// withSiteConfig starts masters on which a flag of a component names /etc/site.yaml. It returns that file of m3.
func withSiteConfig(t *testing.T, validFor time.Duration, component, flag string) (clitest.Sandbox, string) {
	s := clitest.NewSandbox(t, validFor, func(root string) {
		manifest := root + "/etc/kubernetes/manifests/" + component + ".yaml"
		program := "    - " + component + "\n"
		require.Contains(t, nodetest.Text(t, manifest), program)
		nodetest.Put(t, manifest,
			strings.Replace(nodetest.Text(t, manifest), program, program+"    - "+flag+"=/etc/site.yaml\n", 1), 0o600)
		nodetest.Put(t, root+"/etc/site.yaml", siteConfig, 0o600)
	})
	return s, s.Dir + "/m3/etc/site.yaml"
}

func hookBeforeHost(t *testing.T, step string) string {
	file := filepath.Join(t.TempDir(), "hook.yaml")
	nodetest.Put(t, file, "{version: 1, name: hook, insert: [{at: before_host, steps: ["+step+"]}]}", 0o600)
	return file
}

func TestNoHostChangesIfOneWouldNotRestart(t *testing.T) {
	t.Parallel()
	s, config := withSiteConfig(t, 24*time.Hour, "kube-controller-manager", "--leader-migration-config")
	isRefused := func(args ...string) {
		t.Helper()
		before := s.KubernetesFiles()
		if args[0] != "rollback" {
			args = append(args, "-i", s.Inventory)
		}
		code, stdout, stderr := clitest.Certbook(t, append(args, "--run-dir", s.Runs)...)
		require.Equal(t, 1, code, args)
		require.Contains(t, stdout+stderr, "kube-controller-manager would not start again, because /etc/site.yaml",
			args)
		require.Equal(t, before, s.KubernetesFiles(), args)
	}
	saved := filepath.Join(t.TempDir(), "plan.json")
	s.Ends(0, "plan", "--out", saved)
	require.NoError(t, os.Remove(config))
	isRefused("run", "--expect", saved, "--yes")
	for _, playbook := range []string{"renew", "classic", "extend-ca", "rotate-ca", "rotate-sa-key"} {
		isRefused("plan", playbook)
		isRefused("run", playbook, "--yes")
	}
	isRefused("run", "--yes", "-f",
		hookBeforeHost(t, "{id: drain, action: run-command, with: {argv: [mkdir, /drained], harmless: true}}"))
	require.NoDirExists(t, s.Dir+"/m1/drained")
	require.NoDirExists(t, s.Dir+"/m1/var/backups/certbook")

	mayFix := hookBeforeHost(t, "{id: fix, action: run-command, with: {argv: ['true'], undo: ['true']}}")
	require.Contains(t, s.Ends(0, "plan", "-f", mayFix), "unless an earlier step fixes this")
	fixes := hookBeforeHost(t, "{id: fix, action: write-file, with: {dest: /etc/site.yaml, text: '"+siteConfig+"'}}")
	require.NotContains(t, s.Ends(0, "run", "--yes", "-f", fixes), "also applies")

	nodetest.Put(t, config, siteConfig+" # managed", 0o600)
	renewal := s.Ends(0, "run", "--yes", "--set", "force=true")
	require.Contains(t, renewal, "since its start: /etc/site.yaml")
	require.NoError(t, os.Remove(s.Dir+"/m2/etc/site.yaml"))
	isRefused("rollback", regexp.MustCompile(`\d{8}T\d{6}Z-\w+`).FindString(renewal), "--yes")
	s.Ends(0, "run", "--yes") // Nothing is due, so nothing restarts.
}

func TestRestartIsCheckedAgainInItsTurn(t *testing.T) {
	t.Parallel()
	s, _ := withSiteConfig(t, 24*time.Hour, "kube-controller-manager", "--leader-migration-config")
	before := s.KubernetesFiles()
	breaks := hookBeforeHost(t, "{id: breaks, action: write-file, with: {dest: /etc/site.yaml, text: '['}}")
	code, stdout, stderr := clitest.Certbook(t, "run", "--yes", "-f", breaks, "-i", s.Inventory, "--run-dir", s.Runs)
	require.NotZero(t, code)
	require.Contains(t, stdout+stderr, "is not valid YAML")
	require.Equal(t, before, s.KubernetesFiles())
}

// TestARefusalIsOverruledWithItsAdvice has another encryption config on each of two masters, so each needs its own ID.
func TestARefusalIsOverruledWithItsAdvice(t *testing.T) {
	t.Parallel()
	s, config := withSiteConfig(t, 24*time.Hour, "kube-apiserver", "--encryption-provider-config")
	nodetest.Put(t, config, siteConfig+" # of m3", 0o600)
	require.NoError(t, os.Chmod(s.Dir+"/m2/etc/site.yaml", 0o400))
	before := s.KubernetesFiles()

	require.NotContains(t, s.Ends(1, "plan", "--set", "restart_all=true"), "certbook run", "a plan advises no run")
	refused := s.Ends(1, "run", "--yes", "--set", "restart_all=true")
	require.Regexp(t, `export the Secrets .*;\n  if you are sure .* --set 'restart_anyway=`, refused)
	require.Equal(t, before, s.KubernetesFiles())
	advised := regexp.MustCompile(`overrule the refusal: certbook (.*)`).FindStringSubmatch(refused)
	require.NotNil(t, advised, refused)
	code, stdout, _ := clitest.Certbook(t, append(advice.Words(advised[1]).List(), "--yes")...)
	require.Zero(t, code)
	require.NotEqual(t, before, s.KubernetesFiles())

	ids := regexp.MustCompile(`kube-apiserver-[0-9a-f]{16}`).FindAllString(advised[1], -1)
	require.Len(t, ids, 2)
	run := regexp.MustCompile(`\d{8}T\d{6}Z-\w+`).FindString(stdout)
	_, log, _ := clitest.Certbook(t, "audit", "show", run, "--run-dir", s.Runs)
	_, status, _ := clitest.Certbook(t, "status", "--run-dir", s.Runs)
	require.NotContains(t, status, "--set restart_anyway", "no timer may inherit what was meant for one run")
	for _, id := range ids {
		require.Contains(t, log, id+" in restart_anyway overrules this refusal: the encryption config")
	}

	// The IDs can stay in the inventory, and work with a playbook that does not declare the variable.
	nodetest.Put(t, s.Inventory,
		nodetest.Text(t, s.Inventory)+"\nvars: {restart_anyway: ["+strings.Join(ids, ", ")+"]}\n", 0o600)
	own := filepath.Join(t.TempDir(), "own.yaml")
	nodetest.Put(t, own, `{version: 1, name: own, plays: [{name: own, hosts: m3, steps: [
  {id: renew, action: renew-certs, with: {names: [apiserver], force: true}},
  {id: restart, action: restart-container, with: {components: [kube-apiserver], all: true}}]}]}`, 0o600)
	require.NoError(t, os.Chmod(config, 0o400))
	require.Contains(t, s.Ends(0, "plan", own), "overrules this refusal")
	nodetest.Put(t, config, siteConfig+" # with another key", 0o600)
	require.Contains(t, s.Ends(1, "run", own, "--yes"), "lacks the ID")
}

func TestOverrulingLeavesOutTheHostsThatAreDone(t *testing.T) {
	t.Parallel()
	s, config := withSiteConfig(t, 24*time.Hour, "kube-controller-manager", "--leader-migration-config")
	require.NoError(t, os.Remove(config))
	own := filepath.Join(t.TempDir(), "own.yaml")
	nodetest.Put(t, own, `{version: 1, name: own, plays: [{name: own, hosts: masters, serial: 1, on_failure: isolate, steps: [
  {id: restart, action: restart-container, with: {components: [kube-controller-manager], force: true}},
  {id: count, action: run-command, with: {argv: [sh, -c, "echo ${host.name} >>`+s.Dir+`/count"]}}]}]}`, 0o600)

	advised := regexp.MustCompile(`begins at the first step: certbook (.*)`).FindStringSubmatch(s.Ends(5, "run", own, "--unattended"))
	require.NotNil(t, advised)
	require.Equal(t, "m1\nm2\n", nodetest.Text(t, s.Dir+"/count"))
	code, stdout, stderr := clitest.Certbook(t, append(advice.Words(advised[1]).List(), "--yes")...)
	require.Zero(t, code)
	require.NotContains(t, stdout+stderr, "is unfinished")
	require.Equal(t, "m1\nm2\nm3\n", nodetest.Text(t, s.Dir+"/count"))
}

// TestRepairNamesAllBeforeARestartByHand has an API server that is left to the user, and that would not start.
func TestRepairNamesAllBeforeARestartByHand(t *testing.T) {
	t.Parallel()
	s, config := withSiteConfig(t, -time.Hour, "kube-apiserver", "--encryption-provider-config")
	nodetest.Put(t, config, "a: [", 0o600)
	_, stdout, stderr := clitest.Certbook(t, "repair", "--yes", "--set", "restart_all=true", "-i", s.Inventory, "--run-dir", s.Runs)
	require.Regexp(t, "(?s)is not valid YAML.*put a working /etc/site.yaml back.*restart kube-apiserver yourself", stdout+stderr)
}

func TestRepairRestartsWhatServesNobody(t *testing.T) {
	t.Parallel()
	s, config := withSiteConfig(t, -time.Hour, "kube-controller-manager", "--leader-migration-config")
	require.NoError(t, os.Remove(config))
	require.Contains(t, s.Ends(0, "repair", "--yes", "--run-dir", s.Runs), "would not start again")
}

// TestRepairLeavesAWorkingProcessRunning has the sandbox prove by the ages of its processes which ones were restarted.
func TestRepairLeavesAWorkingProcessRunning(t *testing.T) {
	t.Parallel()
	s, config := withSiteConfig(t, 24*time.Hour, "kube-controller-manager", "--leader-migration-config")
	require.NoError(t, os.Remove(config))
	repair := []string{"repair", "--yes", "--run-dir", s.Runs}
	first := s.Ends(3, repair...)
	require.Contains(t, first, "m3: kube-controller-manager is not restarted")
	require.Equal(t, 1, strings.Count(first, "==>"), first)
	require.NotContains(t, first, "has not helped")
	require.True(t, clitest.OpenSSLAccepts(t, s.PKI("m3", "ca.crt"), s.PKI("m3", "apiserver.crt"), 300))
	require.Contains(t, s.Ends(3, "check"), "old certificate in use on m3: kube-controller-manager\n")

	flag := regexp.MustCompile(`--set '(restart_anyway=.*?)'`).FindStringSubmatch(first)
	require.NotNil(t, flag, first)
	require.Contains(t, s.Ends(0, append(repair, "--set", flag[1])...), "overrules this refusal")
	s.Ends(0, "check")
}

// TestRepairLeavesAnAPIServerThatHasRecovered has expired API servers, which reload their new certificates.
func TestRepairLeavesAnAPIServerThatHasRecovered(t *testing.T) {
	t.Parallel()
	s, config := withSiteConfig(t, -time.Hour, "kube-apiserver", "--authorization-config")
	require.NoError(t, os.Remove(config))
	repair := s.Ends(3, "repair", "--yes", "--set", "restart_all=true", "--run-dir", s.Runs)
	require.Contains(t, repair, "m3: kube-apiserver is not restarted")
	s.Ends(0, "check")
}

// TestPlanFailsWhereTheRunWould breaks each query of a run in turn.
func TestPlanFailsWhereTheRunWould(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 24*time.Hour, func(root string) {
		for _, program := range []string{"systemctl", "crictl", "kubeadm", "kubectl"} {
			nodetest.Put(t, root+"/usr/local/bin/"+program, `#!/bin/sh
for verb; do case $verb in -* | */*) ;; *) break ;; esac; done
echo "`+program+` $verb" >>'`+root+`/calls'
if grep -qsx "`+program+` $verb" '`+root+`/broken'; then echo too old >&2; exit 1; fi
exec '`+root+`/usr/bin/`+program+`' "$@"
`, 0o755)
		}
	})
	dependent := filepath.Join(t.TempDir(), "dependent.yaml")
	nodetest.Put(t, dependent, `{version: 1, name: dependent, plays: [{name: p, hosts: masters, serial: 1, steps: [
  {id: file, action: write-file, with: {dest: /etc/note, text: "${run.id}"}},
  {id: kubelet, action: restart-service, when: steps.file.changed, with: {name: kubelet}},
  {id: pods, action: restart-container, when: steps.file.changed, with: {components: [kube-scheduler], force: true}},
  {id: renew, action: renew-certs, with: {names: [admin.conf], force: true}}]}]}`, 0o600)
	fails := func(args ...string) bool {
		code, _, _ := clitest.Certbook(t, append(args, "--limit", "m1", "-i", s.Inventory, "--run-dir", s.Runs)...)
		return code != 0 && code != 3 // 3 only asks for attention.
	}
	for _, playbook := range [][]string{{"renew", "--set", "force=true"}, {dependent}} {
		plan, run := append([]string{"plan"}, playbook...), append([]string{"run", "--yes"}, playbook...)
		nodetest.Put(t, s.Dir+"/m1/broken", "", 0o600)
		require.False(t, fails(run...))
		queries := slices.Compact(slices.Sorted(strings.Lines(nodetest.Text(t, s.Dir+"/m1/calls"))))
		isChange := func(call string) bool {
			return slices.Contains([]string{"restart", "daemon-reload", "stop", "certs", "init"},
				strings.Fields(call)[1])
		}
		require.Contains(t, queries, "systemctl show\n")
		for _, query := range slices.DeleteFunc(queries, isChange) {
			nodetest.Put(t, s.Dir+"/m1/broken", query, 0o600)
			require.Equal(t, fails(plan...), fails(run...), "%s: %s", playbook[0], query)
		}
	}
}

func TestPlanNamesAnUnusableProgram(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 24*time.Hour, func(string) {})
	query := hookBeforeHost(t, "{id: note, action: write-file, with: {dest: /etc/note, text: a}}, "+
		"{id: ask, action: run-command, with: {argv: [no-such-program], read_only: true}}")
	require.Contains(t, s.Ends(1, "plan", "-f", query, "--run-queries", "--run-dir", s.Runs), "no-such-program")
	nodetest.Put(t, s.Dir+"/m2/usr/local/bin/flock", "#!/bin/sh\nexit 127\n", 0o755)
	require.Contains(t, s.Ends(1, "plan"), "flock cannot start on the host")
}
