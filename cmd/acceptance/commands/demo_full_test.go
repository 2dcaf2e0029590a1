//go:build full

package commands_test

import (
	"encoding/base64"
	"encoding/pem"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"
	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

// TestDemoNoexec refuses a directory in which the emulated commands could not hide the real ones.
func TestDemoNoexec(t *testing.T) {
	t.Parallel()
	hosttest.Needs(t, "root", "unshare", "mount")
	outside, err := os.Readlink("/proc/self/ns/mnt")
	require.NoError(t, err)
	const script = `[ "$(readlink /proc/self/ns/mnt)" != "$1" ] && mount -t tmpfs -o noexec tests "$2" && TMPDIR=$2 exec certbook demo`
	out, err := exec.CommandContext(t.Context(), "unshare", "-m", "--propagation", "private", "sh", "-c", script, "sh", outside, t.TempDir()).CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(out), "runs no programs (noexec); choose another directory with --keep")
}

// TestDemoInterrupted stops the demo with Ctrl-C during the renewal.
func TestDemoInterrupted(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "sandbox")
	d := clitest.Prepare(t, "demo", "--keep", dir)
	d.Env = append(os.Environ(), "CERTBOOK_PROGRESS=plain")
	d.Starts(t)
	d.Errors.Waits(t, "  m1  renew                  changing")
	require.NotEmpty(t, processes(t, dir), "this test looks at the right processes")
	// Not its process group: a command that is just being started is in that for a
	// moment, and would end before it has begun.
	require.NoError(t, d.Process.Signal(syscall.SIGINT))
	require.Equal(t, 130, d.Ends(t))
	require.Regexp(t, `  m1  renew                  changed`, d.Errors.String())
	require.Regexp(t, `certbook: interrupted\nnext: finish the run: `, d.Errors.String())
	require.Regexp(t, `(?m)^m1: (partly changed|renewed, .*)\nm2, m3: not started$`, d.Out.String())
	require.NotContains(t, d.Out.String(), "# All certificates are valid for a year.")
	code, out, _ := clitest.Certbook(t, "audit", "verify", "--run-dir", filepath.Join(dir, "runs"))
	require.Zero(t, code)
	require.Contains(t, out, " of renew: interrupted\n")
	require.Empty(t, processes(t, dir))
}

// TestDemo runs the demo like a user.
func TestDemo(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "sandbox")
	began := time.Now()
	var before []string // keys of the sandbox while it is fresh
	d := clitest.Start(t, "demo", "--keep", dir)
	d.Out.Waits(t, "# The certificates expire soon, so the exit code is 3.\n")
	before = privateKeys(t, dir)
	require.Zero(t, d.Ends(t))
	t.Logf("the demo took %s", time.Since(began).Round(time.Second))
	require.NotEmpty(t, before)

	rest := d.Out.String()
	call := "CERTBOOK_SANDBOX=" + dir + " certbook "
	for _, text := range []string{
		"\n# The certificates expire soon, so the exit code is 3.\n$ " + call + "check -i ", "3 masters: 34 certificates expire in 8 days (", "\nDUE  in 8 days (", " on m1, m2, m3: apiserver, ", "\n  certbook run -i ",
		"\n# What would a renewal change?\n$ " + call + "plan -i ", "3 masters, one after the other: back up /etc/kubernetes, renew 33 certificates, ",
		"  renew    apiserver, ", "  restart  kube-apiserver (m3): its in-memory certificate expires ",
		"\n# Renew one master at a time, and verify that the new certificates are in use.\n$ " + call + "run renew --yes ", ": ok, 3 hosts in ", "\n  renewed    33 certificates, valid until ", "\n             kube-apiserver on m3, down for at most ", "\n  next       renewal is due on ",
		"\n# The certificates that the ports serve, read without certbook.\n", "etcd peer",
		"\n# All certificates are valid for a year.\n$ " + call + "check -i ", "3 masters: all 66 certificates are valid and in use; the first expires in ",
		"\n# The log of the run was not tampered with.\n$ " + call + "audit verify ", " of renew: ok\nhead ",
		"\n# A second run changes nothing.", "\n$ " + call + "run renew --yes ", ": ok, nothing to change on 3 hosts\n",
		"\nDone: the three masters have new certificates ", "\n  certbook demo --try ",
	} {
		_, after, found := strings.Cut(rest, text)
		require.Truef(t, found, "no %q in its place", text)
		rest = after
	}
	shown := d.Out.String() + d.Errors.String()
	require.NotContains(t, shown, "Needs attention")
	require.Less(t, strings.Count(shown, "\n"), 100, "it fits a few screens")
	require.DirExists(t, filepath.Join(dir, "runs/plans"), "the log of the plan is not among those of the machine")
	_, good, _ := strings.Cut(d.Out.String(), "# All certificates are valid for a year.")
	require.NotContains(t, good, "DUE ")

	printed := exec.Command("sh", "-c", regexp.MustCompile(`(?m)^\$ (.* check -i .*)$`).FindStringSubmatch(good)[1]+" --all")
	printed.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, clitest.SandboxEnv+"=") })
	again, _ := printed.CombinedOutput() // the servers are gone, so that it fails
	require.Regexp(t, `m1 +apiserver +OK `, string(again), "what was printed works later")

	runs, err := filepath.Glob(filepath.Join(dir, "runs", "[0-9]*"))
	require.NoError(t, err)
	require.Len(t, runs, 2)
	for _, run := range runs {
		code, out, _ := clitest.Certbook(t, "audit", "verify", run)
		require.Zero(t, code)
		require.Contains(t, out, " of renew: ok\n")
	}
	lease, err := os.ReadFile(filepath.Join(dir, "lease.json"))
	require.NoError(t, err)
	require.Contains(t, string(lease), `"spec":{}`, "the cluster's lock was given back")
	logs := clitest.AllContent(t, filepath.Join(dir, "runs")) + d.Out.String() + d.Errors.String()
	require.NotContains(t, logs, "cannot lock the cluster")
	for _, line := range append(before, privateKeys(t, dir)...) {
		require.NotContains(t, logs, line)
	}
	require.Empty(t, processes(t, dir))
}

// privateKeys returns one line from the middle of each private key below dir, including
// those in kubeconfigs, both encoded and decoded.
func privateKeys(t *testing.T, dir string) []string {
	t.Helper()
	var lines []string
	add := func(data []byte) {
		for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
			if strings.HasSuffix(block.Type, "PRIVATE KEY") {
				text := base64.StdEncoding.EncodeToString(block.Bytes)
				lines = append(lines, text[:60], text[64:120]) // two lines of PEM
			}
		}
	}
	inYAML := regexp.MustCompile(`client-key-data: (\S+)`)
	for _, master := range []string{"m1", "m2", "m3"} {
		require.NoError(t, filepath.WalkDir(filepath.Join(dir, master), func(file string, d fs.DirEntry, err error) error {
			if os.IsNotExist(err) || err == nil && !d.Type().IsRegular() {
				return nil
			}
			if err != nil {
				return err
			}
			data, err := os.ReadFile(file)
			if err != nil {
				return nil // it has gone: a process's state
			}
			add(data)
			for _, m := range inYAML.FindAllSubmatch(data, -1) {
				key, err := base64.StdEncoding.DecodeString(string(m[1]))
				require.NoError(t, err)
				add(key)
				lines = append(lines, string(m[1][100:200]))
			}
			return nil
		}))
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}
