//go:build full

package timer_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"certbook/engine/host/hosttest"
	"certbook/engine/timer"

	"github.com/stretchr/testify/require"
)

// TestTimesOnOldSystemd lets the real systemd judge times, with only the verbs that systemd-analyze
// has on RHEL 7. Nothing is written for a bad one.
func TestTimesOnOldSystemd(t *testing.T) {
	hosttest.Needs(t, "systemd-analyze")
	old := func(ctx context.Context, argv ...string) error {
		if argv[0] != "systemd-analyze" {
			return nil
		}
		if !slices.Contains([]string{"time", "blame", "critical-chain", "plot", "dot", "dump", "set-log-level", "verify"}, argv[1]) {
			return errors.New("unknown operation")
		}
		return timer.Run(ctx, argv...)
	}
	for _, c := range []struct{ calendar, delay, want string }{
		{"Sat 02:00", "1h 30min", ""}, {timer.Calendar, "0", ""},
		{"25:00", "2h", `--calendar "25:00": systemd does not understand it`}, {`daily\`, "2h", "--calendar"}, {"daily", "soon", `--delay "soon"`},
	} {
		unit := example(t.TempDir(), nil)
		unit.Run, unit.Calendar, unit.Delay = old, c.calendar, c.delay
		if err := unit.Install(t.Context()); c.want == "" {
			require.NoError(t, err)
		} else {
			require.ErrorContains(t, err, c.want)
		}
		require.Equal(t, c.want == "", timer.Installed(unit.Dir))
	}
	unit := example(t.TempDir(), &commands{fail: "systemd-analyze"})
	require.NoError(t, unit.Install(t.Context()), "no value is to blame if systemd-analyze refuses all")
	require.Contains(t, unit.String(), "\nWorkingDirectory=/", "RHEL 7 ignores a path that begins with a dash")
}

// units writes the units of a timer where any user can read them, for systemd's own tools.
func units(t *testing.T, args ...string) string {
	t.Helper()
	hosttest.Needs(t, "systemd-analyze", "setpriv")
	dir, err := os.MkdirTemp("", "units")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(dir)) })
	require.NoError(t, os.Chmod(dir, 0o755))
	unit := example(dir, &commands{}, args...)
	unit.Command[0] = "/bin/true" // systemd checks that it exists
	require.NoError(t, unit.Install(t.Context()))
	return dir
}

// TestSystemdAcceptsTheUnits lets systemd judge them: it finds no mistake, and how much of the
// machine is open to the service stays below a limit.
func TestSystemdAcceptsTheUnits(t *testing.T) {
	dir := units(t, "run", "--unattended")
	out, err := exec.Command("systemd-analyze", "verify", filepath.Join(dir, "certbook.service"), filepath.Join(dir, "certbook.timer")).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Empty(t, string(out))
	out, err = exec.Command("systemd-analyze", "security", "--offline=true", "--threshold=50", filepath.Join(dir, "certbook.service")).CombinedOutput()
	require.NoError(t, err, "%s", out)
}

// TestSystemdReadsTheArguments has systemd read the unit, which prints each argument in quotes
// of its own.
func TestSystemdReadsTheArguments(t *testing.T) {
	dir := units(t, "plain", "", "two words", "50%", "%h", "$HOME", "${HOME}", `a"b'c\d`, ";", "line\nbreak", "größe", "#x", `\`, "*", "~")
	cmd := exec.Command("/lib/systemd/systemd", "--test", "--system", "--unit=certbook.service")
	cmd.Env = []string{"SYSTEMD_UNIT_PATH=" + dir + ":", "XDG_RUNTIME_DIR=/tmp", "PATH=/usr/bin:/bin"}
	if os.Geteuid() == 0 { // which this test of systemd's refuses
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
	}
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out[max(0, len(out)-2000):])
	_, line, found := strings.Cut(string(out), "Command Line: /bin/true plain ")
	require.True(t, found)
	line, _, _ = strings.Cut(line, "\n")
	// systemd replaces $$ by $ when it starts the program
	require.Equal(t, `"" "two words" 50% %h "\$\$HOME" "\$\${HOME}" "a\"b'c\\d" ";" "line\nbreak" größe #x "\\" "*" ~`, line)
}
