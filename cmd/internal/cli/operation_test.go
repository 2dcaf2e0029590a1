//go:build full

package cli

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/engine"
	"certbook/engine/audit"
	"certbook/playbooks/launch"

	"github.com/stretchr/testify/require"
)

// told returns what programs and servers were told since the last call.
func (s customized) told(t *testing.T) []string {
	t.Helper()
	data, _ := os.ReadFile(s.dir + "/calls") // there is none without calls
	require.NoError(t, os.RemoveAll(s.dir+"/calls"))
	return strings.Split(strings.TrimSpace(string(data)), "\n")
}

func (s customized) rollBack(t *testing.T, before map[string]string) {
	t.Helper()
	logs := s.runs().Logs()
	s.exits(t, 0, "certbook", "rollback", "--yes", logs[len(logs)-1])
	require.Empty(t, s.changedSince(t, before), "the rollback undoes all attempts")
}

// TestHalfRenewedCluster plans the rest of a renewal of two masters, and tries to undo it while etcd
// is not healthy.
func TestHalfRenewedCluster(t *testing.T) {
	t.Parallel()
	s := newCustomized(t)
	s.exits(t, 130, "certbook-cut", "stop", "step-changed m1/renew", "run", "-i", s.inventory, "--limit", "m1,m2", "--yes")
	job, err := launch.New(launch.Options{RunDir: string(s.runs()), Connection: launch.Connection{Sandbox: s.dir}}).Resume(t.Context(), "")
	require.NoError(t, err)
	var events []string
	_, err = job.Plan(t.Context(), launch.Control{Events: func(e engine.Event) { events = append(events, place(e)) }})
	require.NoError(t, err)
	require.Subset(t, events, []string{"step-skipped m1/renew", "step-planned m1/restart", "step-planned m2/renew", "step-planned m2/restart"})

	sick := httptest.NewServer(http.NotFoundHandler())
	defer sick.Close()
	etcd := s.dir + "/m1/etc/kubernetes/manifests/etcd.yaml"
	nodetest.Put(t, etcd, strings.Replace(nodetest.Text(t, etcd), "--listen-metrics-urls=", "--listen-metrics-urls="+sick.URL+",", 1), 0o600)
	renewed := s.files(t)
	nodetest.Put(t, s.site, "version: 1\nname: site\nsteps: [{id: rollback_gate, retry: null}]\n", 0o600)
	out := s.exits(t, 1, "certbook", "rollback", "--yes", "-f", s.site, s.runs().Logs()[0])
	require.Contains(t, out, "m1: rollback_gate: ")
	require.Contains(t, out, "--set health_gate=false")
	require.Empty(t, s.changedSince(t, renewed))

	_, err = job.Run(t.Context(), launch.Control{})
	require.ErrorContains(t, err, "has worked on the same operation meanwhile")
}

// TestExamplesKilled runs the shipped overlays together, and rolls that back. Then it kills the same
// run, and resumes it: files, commands and requests must be the same. One operation is killed before
// each of its steps in turn, and one at a few other places. With FAULTS=all, each step and each change
// that is not logged as done also gets an operation of its own.
func TestExamplesKilled(t *testing.T) {
	t.Parallel()
	t.Run("all but hsm", func(t *testing.T) {
		t.Parallel()
		s := withAllExamples(t)
		s.sweep(t, []string{"--limit", "m1,other", "--exchange", s.dir + "/copies", "--set", "ignore_window=true"},
			"step-started m1/kubelet_conf", "step-changed m1/return")
	})
	t.Run("hsm", func(t *testing.T) {
		t.Parallel()
		s, _ := withHSM(t)
		nodetest.Put(t, s.dir+"/hsm/pin", "1234", 0o600)
		s.sweep(t, []string{"--limit", "m1"}, "step-changed m1/sign", "step-changed m1/install")
	})
}

func (s customized) sweep(t *testing.T, flags []string, few ...string) {
	args := append([]string{"run", "--yes", "-i", s.inventory}, flags...)
	for _, name := range s.examples {
		args = append(args, "-f", "../../../playbooks/examples/"+name+"/overlay.yaml")
	}
	args = append(args, "-f", s.site)
	before := s.files(t)
	operate := func(t *testing.T, kills []string) (changed, told []string) {
		next := args
		for _, at := range kills {
			s.exits(t, -1, append([]string{"certbook-cut", "kill", at}, next...)...)
			next = []string{"resume", "--yes"}
		}
		s.exits(t, 0, append([]string{"certbook"}, next...)...)
		s.exits(t, 0, "certbook", "check", "-i", s.inventory, "--limit", "m1")
		changed, told = s.changedSince(t, before), s.told(t)
		told = slices.Concat(told[:1], slices.DeleteFunc(told[1:], func(call string) bool { return strings.HasPrefix(call, "change ") })) // a gate
		if slices.ContainsFunc(kills, func(at string) bool { return strings.HasPrefix(at, "step-changed") }) {
			told = slices.Compact(told) // a harmless command is repeated if it was cut off
		}
		s.rollBack(t, before)
		for _, dir := range []string{"/copies", "/requests"} {
			require.NoError(t, os.RemoveAll(s.dir+dir))
		}
		return changed, append(told, s.told(t)...)
	}
	wantChanged, wantTold := operate(t, nil)
	require.Contains(t, wantChanged, s.dir+"/m1/etc/kubernetes/pki/apiserver.crt")
	t.Log(wantTold)
	operations := map[string][]string{"a few": few}
	require.NoError(t, audit.Read(s.runs().Logs()[0], func(r audit.Record) error {
		e := r.Event
		if e.Host != "m1" && e.Host != "other" {
			return nil
		}
		if e.Kind == engine.StepStarted {
			operations["every step"] = append(operations["every step"], place(e))
		}
		waited := e.Action == "wait-ready" // which depends on the machine's speed
		if os.Getenv("FAULTS") == "all" && (e.Kind == engine.StepStarted || e.Kind == engine.StepChanged && !waited) {
			operations[strings.ReplaceAll(place(e), "/", " ")] = []string{place(e)}
		}
		return nil
	}))
	for _, name := range slices.Sorted(maps.Keys(operations)) {
		t.Run(name, func(t *testing.T) {
			kills := operations[name]
			changed, told := operate(t, kills)
			require.Equal(t, wantChanged, changed)
			require.Equal(t, wantTold, told)
		})
		require.Empty(t, s.changedSince(t, before), "the next operation needs the old files")
	}
}

// withAllExamples returns a sandbox with all that the overlays need, and a host that is no master.
func withAllExamples(t *testing.T) customized {
	t.Helper()
	s := newCustomized(t)
	overlays, err := filepath.Glob("../../../playbooks/examples/*/overlay.yaml")
	require.NoError(t, err)
	for _, file := range overlays {
		if name := filepath.Base(filepath.Dir(file)); name != "hsm" {
			s.examples = append(s.examples, name)
		}
	}
	s.program(t, "kubectl", `
case "$2 $4 $5" in
drain* | uncordon*) note "$2 $3" ;;
*" etcd-m1 --") note snapshot ;;
*" diff --server-side") [ "$(cat)" = "$(cat "$dir/secret")" ] ;;
*" apply --server-side") note apply; cat >"$dir/secret" ;;
*" get --ignore-not-found") cat "$dir/secret" ;;
*" patch --local") for last; do :; done; cat "$last" ;;
*" replace -f") note restore; cat >"$dir/secret" ;;
*) exec "${0%/local/bin/*}/bin/kubectl" "$@" ;;
esac`)
	s.program(t, "systemctl", backupUnit)
	s.program(t, "pin", `note "pin $1"`)
	m1, other := s.dir+"/m1", s.dir+"/other"
	nodetest.Put(t, other+"/usr/bin/getent", nodetest.Text(t, m1+"/usr/bin/getent"), 0o755)
	for _, name := range []string{"systemctl", "crictl", "kubectl"} {
		nodetest.Put(t, other+"/usr/bin/"+name, "#!/bin/sh\nexit 127\n", 0o755)
	}
	for file, text := range map[string]string{
		s.dir + "/secret": "old",
		s.dir + "/unit":   "1",
		other + "/etc/prometheus/etcd-client.crt":      "old",
		m1 + "/root/.kube/config":                      nodetest.Text(t, m1+"/etc/kubernetes/admin.conf"),
		other + "/root/.kube/config":                   nodetest.Text(t, m1+"/etc/kubernetes/admin.conf"),
		m1 + "/etc/kubernetes/manifests/kube-vip.yaml": kubeVIP,
		s.inventory: strings.Replace(nodetest.Text(t, s.inventory), "groups:\n",
			"  other: {connection: local, root: "+other+"}\ngroups:\n  admins: {hosts: [other]}\n  monitoring: {hosts: [other]}\n", 1),
		s.site: fmt.Sprintf(`version: 1
name: site
vars: {webhook: %s/T0KEN, alertmanager: %[1]q, haproxy: %[1]q, servicenow: %[1]q, change: CHG2, copies: %s/copies, admins: [root], kubeconfig_users: [root]}
insert: [{after: verify, steps: [{id: reload, action: run-command, when: steps.renew.changed, with: {argv: [pin, new], harmless: true}}]}]
`, s.server, s.dir),
	} {
		nodetest.Put(t, file, text, 0o600)
	}
	require.Eventually(t, func() bool { return exec.Command("grep", "-rqs", "kube-vip", m1+"/run/demo/containers").Run() == nil }, time.Minute, 50*time.Millisecond)
	return s
}
