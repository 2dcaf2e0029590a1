//go:build e2e

package e2e_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/engine"
	"certbook/lab/cluster"
)

// installCertbook copies the program to a master.
func installCertbook(t *testing.T, n cluster.Node) {
	t.Helper()
	program, err := os.Open(certbook)
	require.NoError(t, err)
	defer program.Close()
	_, err = lab.Pipe(t.Context(), n, program, "sh", "-c", "cat >/usr/local/bin/certbook && chmod 755 /usr/local/bin/certbook")
	require.NoError(t, err)
}

// work is when a run was changing a master.
type work struct {
	host       string
	began, end time.Time
}

// worked returns the runs in the run directory of a master that changed something.
func worked(t *testing.T, n cluster.Node) []work {
	t.Helper()
	var list []work
	for line := range strings.Lines(shell(t, n, "cat /var/lib/certbook/runs/*/audit.jsonl 2>/dev/null || :")) {
		var e engine.Event
		require.NoError(t, json.Unmarshal([]byte(line), &e))
		switch {
		case e.Kind == engine.RunStarted:
			list = append(list, work{host: n.Host})
		case e.Kind == engine.StepIntent && list[len(list)-1].began.IsZero():
			list[len(list)-1].began = e.Time
		case e.Kind == engine.RunFinished:
			list[len(list)-1].end = e.Time
		}
	}
	return slices.DeleteFunc(list, func(w work) bool { return w.began.IsZero() })
}

// fire makes the timer of a master believe that it last started three days ago, so that it catches
// up at once.
func fire(t *testing.T, n cluster.Node) {
	t.Helper()
	shell(t, n, "systemctl stop certbook.timer; touch -d '3 days ago' /var/lib/systemd/timers/stamp-certbook.timer; systemctl start certbook.timer")
}

// TestTimers has a timer on each master. All of them start at the same time, and only one run at a
// time changes the cluster. The next time they find nothing to do and leave nothing behind.
func TestTimers(t *testing.T) {
	reset(t)
	// With less than ten days left, the first timer would rightly fail for the two masters that it leaves unrenewed.
	require.NoError(t, lab.Expire(t.Context(), 20*24*time.Hour, lab.Nodes...))
	before := serials(t)
	for _, n := range lab.Nodes {
		installCertbook(t, n)
		shell(t, n, "install -d -o ops /home/ops/.kube; install -o ops -m 600 /etc/kubernetes/admin.conf /home/ops/.kube/config")
		shell(t, n, "rm -rf /var/lib/certbook/runs; runuser -u ops -- sudo certbook install-timer --delay 1s --metrics /var/lib/certbook/certbook.prom")
		t.Log(shell(t, n, "systemctl list-timers certbook.timer; systemd-analyze verify certbook.service certbook.timer"))
	}
	for _, n := range lab.Nodes {
		fire(t, n)
	}
	ended := func(n cluster.Node, after int) error {
		state := shell(t, n, "systemctl show -p ActiveState,Result,ExecMainStatus,ExecMainExitTimestampMonotonic certbook.service")
		if strings.Contains(state, "ActiveState=failed") {
			t.Fatal(n.Host, shell(t, n, "journalctl -u certbook.service --no-pager"))
		}
		if !strings.Contains(state, "ActiveState=inactive") || strings.Contains(state, "ExecMainExitTimestampMonotonic=0\n") || len(worked(t, n)) < after {
			return errors.New(n.Host + ": " + state)
		}
		return nil
	}
	for _, n := range lab.Nodes {
		within(t, 20*time.Minute, func() error { return ended(n, 1) })
		t.Log(shell(t, n, "journalctl -u certbook.service --no-pager"))
		require.Contains(t, shell(t, n, "systemctl show -p Result certbook.service"), "Result=success")
		shell(t, n, "cmp /etc/kubernetes/admin.conf /home/ops/.kube/config") // The timer's restrictions must let it ask sudo.
	}
	requireServed(t, before)
	requireWorks(t)
	var all []work
	for _, n := range lab.Nodes {
		all = append(all, worked(t, n)...)
	}
	slices.SortFunc(all, func(a, b work) int { return cmp.Compare(a.began.UnixNano(), b.began.UnixNano()) })
	require.Len(t, all, len(lab.Nodes))
	for i := 1; i < len(all); i++ {
		require.False(t, all[i].began.Before(all[i-1].end), "two masters were changed at once: %v", all)
	}

	runs := func(n cluster.Node) string {
		return shell(t, n, "ls /var/lib/certbook/runs; ls /var/lib/certbook/runs/plans 2>/dev/null || :")
	}
	for _, n := range lab.Nodes {
		left := runs(n)
		since := shell(t, n, "date +'%F %T'")
		fire(t, n)
		eventually(t, func() error {
			if out := shell(t, n, "journalctl -u certbook.service --no-pager --since '"+strings.TrimSpace(since)+"'"); !strings.Contains(out, "Finished ") {
				return errors.New(n.Host + " has not started again: " + out)
			}
			return nil
		})
		require.Equal(t, left, runs(n))
		require.Contains(t, shell(t, n, "cat /var/lib/certbook/certbook.prom"), "certbook_check_success 1\n")
		shell(t, n, "certbook uninstall-timer; ! systemctl cat certbook.timer")
	}
}

// TestCronJob renews all masters from a pod on one of them, by the documented manifest.
func TestCronJob(t *testing.T) {
	if testing.Short() {
		t.Skip("a renewal by another way: make e2e-all")
	}
	reset(t)
	require.NoError(t, lab.Expire(t.Context(), 24*time.Hour, lab.Nodes...))
	before := serials(t)
	n := lab.Nodes[0]
	installCertbook(t, n)
	shell(t, n, "mkdir -p /etc/certbook; mkdir -p -m 700 /root/.ssh")
	t.Cleanup(func() {
		_, err := lab.Shell(context.WithoutCancel(t.Context()), n, "rm -r /etc/certbook /root/.ssh")
		require.NoError(t, err)
	})
	hosts, names := "", []string{}
	for _, m := range lab.Nodes {
		hosts += fmt.Sprintf("  %s: {address: %s}\n", m.Host, m.Address)
		names = append(names, m.Host)
	}
	put := func(name string, text []byte) {
		_, err := lab.Pipe(t.Context(), n, bytes.NewReader(text), "sh", "-c", `umask 077; cat >"$1"`, "sh", name)
		require.NoError(t, err)
	}
	put("/etc/certbook/inventory.yaml", fmt.Appendf(nil, "version: 1\nssh: {user: ops}\nhosts:\n%sgroups:\n  masters: {hosts: [%s]}\n", hosts, strings.Join(names, ", ")))
	for name, source := range map[string]string{"/root/.ssh/id_ed25519": lab.KeyFile(), "/root/.ssh/known_hosts": lab.KnownHosts()} {
		text, err := os.ReadFile(source)
		require.NoError(t, err)
		put(name, text)
	}

	manifest, err := os.ReadFile("../../docs/kubernetes/certbook-cronjob.yaml")
	require.NoError(t, err)
	images, err := lab.Kubectl(t.Context(), "get", "node", n.Name, "-o", "jsonpath={.status.images[*].names[*]}")
	require.NoError(t, err)
	require.Contains(t, strings.Fields(images), lab.Image("pause"), "where the manifest says to look for it")
	text := strings.NewReplacer("NODE_NAME", n.Name, "PAUSE_IMAGE", lab.Image("pause")).Replace(string(manifest))
	file := filepath.Join(t.TempDir(), "cronjob.yaml")
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	kubectl := func(args ...string) (string, error) {
		return lab.Kubectl(t.Context(), append(args, "-n", "kube-system")...)
	}
	_, err = kubectl("apply", "--validate=strict", "-f", file)
	require.NoError(t, err)
	_, err = kubectl("create", "job", "certbook-now", "--from=cronjob/certbook")
	require.NoError(t, err)
	within(t, 10*time.Minute, func() error { // the API may be away for a moment
		out, err := kubectl("get", "job", "certbook-now", "-o", "jsonpath={.status.succeeded}{.status.failed}", "--request-timeout=5s")
		if err == nil && out == "" {
			err = errors.New("the job has not ended")
		}
		return err
	})
	eventually(t, func() error { // the API server has a new certificate for the kubelets, and closes the old connections
		log, err := kubectl("logs", "job/certbook-now")
		t.Log(log)
		return err
	})
	out, err := kubectl("get", "job", "certbook-now", "-o", "jsonpath={.status.succeeded}")
	require.NoError(t, err)
	require.Equal(t, "1", out)
	requireServed(t, before)
	requireWorks(t)
}
