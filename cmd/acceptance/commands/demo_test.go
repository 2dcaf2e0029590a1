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

	"github.com/stretchr/testify/require"
)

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

// TestDemoTry checks the masters of a sandbox as a user would, while they run.
func TestDemoTry(t *testing.T) {
	t.Parallel()
	demoTry(t, "--try", 3, "3 masters: 34 certificates expire in 8 days (")
	demoTry(t, "--expired", 2, "3 masters: 33 certificates expired 26 hours ago (") // The repair has no terminal on which to ask.
}

func demoTry(t *testing.T, flag string, code int, text string) {
	t.Helper()
	d := clitest.Start(t, "demo", flag)
	d.Out.Waits(t, "Ctrl-C stops them.\n")
	lines := regexp.MustCompile(`(?m)^  (export CERTBOOK_SANDBOX=(\S+) .*)\n  certbook (.*)$`).FindStringSubmatch(d.Out.String())
	check := exec.Command("sh", "-c", lines[1]+"; exec "+d.Path+" "+lines[3])
	check.Env = d.Env
	out, _ := check.CombinedOutput()
	require.Contains(t, string(out), text)
	require.Equal(t, code, check.ProcessState.ExitCode())
	require.NoError(t, d.Process.Signal(syscall.SIGINT))
	require.Zero(t, d.Ends(t))
	require.Empty(t, processes(t, lines[2]))
	require.NoDirExists(t, lines[2])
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

// processes returns the command lines of processes that use files below dir.
func processes(t *testing.T, dir string) []string {
	t.Helper()
	files, err := filepath.Glob("/proc/[0-9]*/cmdline")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	var list []string
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err == nil && strings.Contains(string(data), dir) {
			list = append(list, strings.ReplaceAll(string(data), "\x00", " "))
		}
	}
	return list
}
