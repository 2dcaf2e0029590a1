//go:build e2e

package e2e_test

import (
	"errors"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/lab/cluster"
)

// TestForgottenMaster checks and renews from places that do not know the third master.
func TestForgottenMaster(t *testing.T) {
	on(t, cluster.Options{Life: true})
	leading(t)
	m1, m3 := lab.Nodes[0], lab.Nodes[2]
	all, err := os.ReadFile(lab.Path("inventory.yaml"))
	require.NoError(t, err)
	two := lab.Path("two-masters.yaml")
	require.NoError(t, os.WriteFile(two, regexp.MustCompile(`(?m)^ +m3: .*\n|, m3\b`).ReplaceAll(all, nil), 0o600))
	installCertbook(t, m1)
	onMaster := func(args string) string {
		return shell(t, m1, "certbook "+args+" --run-dir /var/lib/certbook/forgotten 2>&1 && echo exit 0 || echo exit $?")
	}

	code, said, stderr, _ := call(t, "check", "-i", two)
	require.Zero(t, code, said+stderr)
	require.Regexp(t, `^3 hosts: .*other masters, not checked: `+m3.Name+"\n$", said, "two masters and the worker are read")
	require.Equal(t, "exit 0", strings.TrimSpace(onMaster("run --unattended")))

	require.NoError(t, lab.Expire(t.Context(), 48*time.Hour, m3))
	const due = " was not checked, and its certificate "
	code, said, _, _ = call(t, "check", "-i", two)
	require.Equal(t, attention, code, said)
	require.Contains(t, said, m3.Name+due)
	for args, exit := range map[string]string{"run --unattended": "exit 4", "run --yes": "exit 3"} { // It has two days left.
		require.Regexp(t, "(?s)"+m3.Name+due+".*"+exit, onMaster(args))
	}

	installCertbook(t, m3)
	require.Contains(t, shell(t, m3, "certbook run --yes --run-dir /var/lib/certbook/forgotten"), "not checked")
	code, said, _, _ = call(t, "check", "-i", two)
	require.Zero(t, code, said)
}

// TestSilentWorker has sound masters, and a worker whose certificate has expired.
func TestSilentWorker(t *testing.T) {
	if testing.Short() {
		t.Skip("it needs a lab of its own: make e2e-all")
	}
	on(t, cluster.Options{Masters: 1, Worker: true})
	w, inventory := lab.Workers[0], lab.Path("inventory.yaml")
	ready := func(want string) {
		eventually(t, func() error {
			is, err := lab.Kubectl(t.Context(), "get", "node", w.Name, "-o", `jsonpath={.status.conditions[?(@.type=="Ready")].status}`)
			if err == nil && is != want {
				err = errors.New("Ready is " + is)
			}
			return err
		})
	}
	requireCheckPasses(t) // From now on, the status has the dates of the worker.
	shell(t, w, "systemctl stop ssh")
	firstCode, first, _, _ := call(t, "check", "-i", inventory, "--run-dir", t.TempDir())
	code, said, stderr, _ := call(t, "check", "-i", inventory)
	shell(t, w, "systemctl start ssh")
	require.Equal(t, attention, firstCode, first)
	require.Contains(t, first, "cannot check "+w.Host+", whose certificates have never been read")
	require.Zero(t, code, said+stderr)
	require.Equal(t, 1, strings.Count(said, "\n"), said)
	require.Contains(t, said, "workers, not checked: "+w.Host)

	require.NoError(t, lab.Expire(t.Context(), -time.Minute, w))
	require.NoError(t, lab.RestartAll(t.Context(), w))
	ready("Unknown")
	advice := "certbook run kubelets -i " + inventory
	code, said, stderr, _ = call(t, "check", "-i", inventory)
	const expired = 4 // Only check has an exit code for that.
	require.Equal(t, expired, code, said+stderr)
	require.Contains(t, said, w.Host+": kubelet-client has expired")
	require.Contains(t, said, advice+"\n")

	runs := t.TempDir()
	code, said, stderr, _ = call(t, "run", "--unattended", "--run-dir", runs, "-i", inventory)
	require.Equal(t, attention, code, said+stderr)
	require.Contains(t, said+stderr, w.Host+": kubelet-client has expired")
	require.Contains(t, said+stderr, advice+" --run-dir "+runs+"\n")

	paste(t, 0, advice)
	ready("True")
	code, said, _, _ = call(t, "check", "-i", inventory)
	require.Zero(t, code, said)
}

// firstAdvice returns the first run that an output recommends.
func firstAdvice(t *testing.T, output string) string {
	t.Helper()
	command := regexp.MustCompile(`(?m)^ +certbook run .*$`).FindString(output)
	require.NotEmpty(t, command, output)
	return command
}

// paste runs an advised command in a shell, requires its exit code, and returns what it prints.
func paste(t *testing.T, want int, command string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-c", command+" --yes --run-dir runs")
	cmd.Dir, cmd.Env = t.TempDir(), append(os.Environ(), "SSH_AUTH_SOCK=", "PATH="+dir+":"+os.Getenv("PATH"))
	out, err := cmd.CombinedOutput()
	require.Equal(t, want, cmd.ProcessState.ExitCode(), "%s: %v\n%s", command, err, out)
	return string(out)
}

// TestDamageOnRunningMasters has damage whose cure must pass the gates and restarts of a real cluster.
func TestDamageOnRunningMasters(t *testing.T) {
	if testing.Short() {
		t.Skip("make e2e-all; cmd/acceptance has all kinds of damage, on files")
	}
	reset(t)
	const again = "cd /etc/kubernetes/pki; openssl req -x509 -newkey rsa:2048 -nodes -days 3650 "
	everywhere := func(ca, name string) {
		files := shell(t, lab.Nodes[0], again+"-subj /CN="+name+" -keyout "+ca+".key -out "+ca+".crt 2>/dev/null; tar -c "+ca+".key "+ca+".crt | base64")
		for _, n := range lab.Nodes[1:] {
			_, err := lab.Pipe(t.Context(), n, strings.NewReader(files), "sh", "-c", "base64 -d | tar -xm -C /etc/kubernetes/pki")
			require.NoError(t, err)
		}
	}
	m2 := func(script string) func() { return func() { shell(t, lab.Nodes[1], script) } }
	removePKI := func(masters ...cluster.Node) func() {
		return func() {
			for _, n := range masters {
				shell(t, n, "rm -r /etc/kubernetes/pki")
			}
		}
	}
	for _, c := range []struct {
		name      string
		damage    func()
		remaining string // The first advised run leaves this finding, and advises a second run for it.
	}{
		{name: "kubeconfigs lost", damage: m2("cd /etc/kubernetes; rm admin.conf; : >scheduler.conf")},
		{name: "sa.key written", damage: m2("touch /etc/kubernetes/pki/sa.key")},
		{name: "another front-proxy-ca", damage: m2(again + "-subj /CN=front-proxy-ca -keyout front-proxy-ca.key -out front-proxy-ca.crt")},
		{name: "etcd-ca made again", damage: func() { everywhere("etcd/ca", "etcd-ca") }},
		{name: "ca made again", damage: func() { everywhere("ca", "kubernetes") }, remaining: "cluster-info has another or an expired CA"},
		{name: "pki removed", damage: removePKI(lab.Nodes[1])},
		{name: "pki removed twice", damage: removePKI(lab.Nodes[1], lab.Nodes[2])},
	} {
		ok := t.Run(c.name, func(t *testing.T) {
			c.damage()
			code, said, _, _ := call(t, "check", "-i", lab.Path("inventory.yaml"))
			t.Log(said)
			require.Contains(t, []int{attention, 4}, code)
			if c.remaining != "" {
				said = paste(t, attention, firstAdvice(t, said))
				require.Contains(t, said, c.remaining)
			}
			paste(t, 0, firstAdvice(t, said))
			for _, n := range lab.Nodes {
				shell(t, n, "kubectl --kubeconfig /etc/kubernetes/admin.conf --server https://"+n.Address+":6443 get --raw /api/v1/nodes/"+n.Name+"/proxy/healthz")
			}
			code, said, _, _ = call(t, "check", "-i", lab.Path("inventory.yaml"))
			require.Zero(t, code, said)
		})
		if !ok {
			reset(t)
		}
	}
}
