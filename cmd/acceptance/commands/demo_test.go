package commands_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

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
