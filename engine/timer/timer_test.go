package timer_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"certbook/engine/timer"

	"github.com/stretchr/testify/require"
)

func example(dir string, run *commands, args ...string) timer.Timer {
	return timer.Timer{Run: run.run, Name: "certbook", Command: append([]string{"/usr/local/bin/certbook"}, args...), Calendar: "*-*-* 03:00:00", Delay: "2h", Dir: dir}
}

// commands records what was run, and fails from a certain command on.
type commands struct {
	lines []string
	fail  string
}

func (c *commands) run(_ context.Context, argv ...string) error {
	line := strings.Join(argv, " ")
	c.lines = append(c.lines, line)
	if c.fail != "" && strings.HasPrefix(line, c.fail) {
		return errors.New("exit status 1")
	}
	return nil
}

func TestInstallAndUninstall(t *testing.T) {
	var c commands
	unit := example(t.TempDir(), &c, "run", "--unattended")
	require.NoError(t, os.WriteFile(filepath.Join(unit.Dir, "another.timer"), []byte("[Timer]\n"), 0o644))
	require.False(t, timer.Installed(unit.Dir))
	require.NoError(t, unit.Install(t.Context()))
	require.True(t, timer.Installed(unit.Dir))
	require.Equal(t, []string{"mkdir -p -m 700 /var/lib/certbook", "systemctl daemon-reload", "systemctl enable --now certbook.timer"}, c.lines[2:])
	for _, name := range []string{"certbook.service", "certbook.timer"} {
		text, err := os.ReadFile(filepath.Join(unit.Dir, name))
		require.NoError(t, err)
		require.Contains(t, unit.String(), "# "+filepath.Join(unit.Dir, name)+"\n"+string(text))
	}
	require.NoError(t, unit.Install(t.Context()), "again, with other flags")

	c.lines = nil
	found, err := unit.Uninstall(t.Context())
	require.NoError(t, err)
	require.True(t, found)
	require.Equal(t, []string{"systemctl disable --now certbook.timer", "systemctl daemon-reload"}, c.lines)
	left, err := os.ReadDir(unit.Dir)
	require.NoError(t, err)
	require.Len(t, left, 1, "another.timer")
	require.False(t, timer.Installed(unit.Dir))
	found, err = unit.Uninstall(t.Context())
	require.NoError(t, err)
	require.False(t, found)
}

func TestLeavesOtherUnitsAlone(t *testing.T) {
	var c commands
	unit := example(t.TempDir(), &c)
	file := filepath.Join(unit.Dir, "certbook.service")
	require.NoError(t, os.WriteFile(file, []byte("[Service]\nExecStart=/bin/true\n"), 0o644))
	require.ErrorContains(t, unit.Install(t.Context()), file+" was not written by Certbook")
	_, err := unit.Uninstall(t.Context())
	require.ErrorContains(t, err, "was not written by Certbook")
	require.Empty(t, c.lines)
}

// TestFailingSystemd reports each of systemd's programs that fails, with what it says.
func TestFailingSystemd(t *testing.T) {
	c := commands{}
	unit := example(t.TempDir(), &c)
	for _, command := range []string{"mkdir", "systemctl daemon-reload", "systemctl enable"} {
		c.fail = command
		require.ErrorContains(t, unit.Install(t.Context()), "exit status 1", command)
	}
	for _, command := range []string{"systemctl disable", "systemctl daemon-reload"} {
		c.fail = command
		_, err := unit.Uninstall(t.Context())
		require.ErrorContains(t, err, "exit status 1", command)
	}
	c.fail = ""
	unit.Dir += "/none"
	require.ErrorIs(t, unit.Install(t.Context()), os.ErrNotExist)
	unit.Name = ""
	require.ErrorContains(t, unit.Install(t.Context()), "name")
	require.NoError(t, timer.Run(t.Context(), "true"))
	require.EqualError(t, timer.Run(t.Context(), "sh", "-c", "echo a; echo b; exit 3"), "sh -c echo a; echo b; exit 3: exit status 3: b")
}

// TestQuotes writes arguments so that systemd reads them as they are, see
// TestSystemdReadsTheArguments.
func TestQuotes(t *testing.T) {
	unit := example("/x", nil, "azAZ09-_./,:=@+", "", "two words", "~", "50%", "$HOME", `a"b\c`, "ü\n\x7f", "#x")
	require.Contains(t, unit.String(), `
ExecStart=/usr/local/bin/certbook azAZ09-_./,:=@+ "" "two words" "~" "50%%" "$$HOME" "a\"b\\c" "\xc3\xbc\x0a\x7f" "#x"
`)
}

// TestVariables passes a proxy on, whose password only root may read. systemd reads such a file as
// a shell does.
func TestVariables(t *testing.T) {
	const proxy = "http://ops:hunter2$\"\\`@x@proxy.example:3128"
	t.Setenv("HTTPS_PROXY", proxy)
	t.Setenv("SSH_AUTH_SOCK", "/agent")
	unit := example(t.TempDir(), &commands{})
	unit.Env = timer.Environment()
	require.NoError(t, unit.Install(t.Context()))
	file := filepath.Join(unit.Dir, "certbook.variables")
	require.Contains(t, unit.String(), "\nEnvironmentFile=-"+file+"\n")
	require.Contains(t, unit.String(), `HTTPS_PROXY="http://USER:PASSWORD@proxy.example:3128"`)
	require.NotRegexp(t, "hunter2|agent", unit.String())
	out, err := exec.Command("env", "-i", "sh", "-c", `. "$0"; printf %s "$HTTPS_PROXY"`, file).Output()
	require.NoError(t, err)
	require.Equal(t, proxy, string(out))
	info, err := os.Stat(file)
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o600), info.Mode())

	_, err = unit.Uninstall(t.Context())
	require.NoError(t, err)
	require.NoFileExists(t, file)
	require.NoError(t, unit.Install(t.Context()))
	unit.Env = nil
	require.NoError(t, unit.Install(t.Context()))
	require.NoFileExists(t, file)
	unit.Env = []string{"NO_PROXY=a\nB=c"}
	require.ErrorContains(t, unit.Check(), "control character")
}

func TestCheck(t *testing.T) {
	for want, change := range map[string]func(*timer.Timer){
		"name":                                  func(u *timer.Timer) { u.Name = "../x" },
		"not a time":                            func(u *timer.Timer) { u.Calendar = "daily\nExecStart=/bin/sh" },
		"not a time for systemd":                func(u *timer.Timer) { u.Delay = "" },
		"cannot start a program with this path": func(u *timer.Timer) { u.Command = []string{"/tmp/a b/certbook"} },
	} {
		unit := example(t.TempDir(), nil)
		require.NoError(t, unit.Check())
		change(&unit)
		require.ErrorContains(t, unit.Check(), want)
	}
}
