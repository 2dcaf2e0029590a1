package host_test

import (
	"context"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/engine"
	"certbook/engine/host"
)

func runAsPlaybook(ctx context.Context, t *testing.T, script string) string {
	t.Helper()
	h, err := host.Local(ctx, host.LocalOptions{})
	require.NoError(t, err)
	out, err := h.Exec(ctx, engine.Command{Argv: []string{"sh", "-c", script}, Stdin: []byte("\n"), Confined: true})
	require.NoError(t, err)
	return string(out.Stdout)
}

// watchSleep returns a function that reports whether a sleep is still running. The test ends that process.
func watchSleep(t *testing.T, printedID string) (isRunning func() bool) {
	t.Helper()
	pid, err := strconv.Atoi(strings.TrimSpace(printedID))
	require.NoError(t, err)
	isRunning = func() bool {
		line, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/cmdline")
		return strings.Contains(string(line), "sleep")
	}
	t.Cleanup(func() {
		if isRunning() {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
	})
	return isRunning
}

// The test runs itself as the controller, whose second command kills it.
func TestOnlyUnfinishedCommandsEndWithTheController(t *testing.T) {
	t.Parallel()
	if os.Getenv("IS_KILLED_CONTROLLER") != "" {
		runAsPlaybook(t.Context(), t, "sleep 90 >/dev/null 2>&1 & echo $! >finished")
		runAsPlaybook(t.Context(), t, "read -r _; sleep 90 & echo $! >unfinished; kill -s KILL $PPID; wait")
	}
	program, err := os.Executable()
	require.NoError(t, err)
	controller := exec.Command(program, "-test.run=^"+t.Name()+"$")
	controller.Dir = t.TempDir()
	controller.Env = append(os.Environ(), "IS_KILLED_CONTROLLER=1")
	require.ErrorContains(t, controller.Run(), "killed")

	isRunning := map[string]func() bool{}
	for _, name := range []string{"finished", "unfinished"} {
		id, err := os.ReadFile(controller.Dir + "/" + name)
		require.NoError(t, err)
		isRunning[name] = watchSleep(t, string(id))
	}
	require.Eventually(t, func() bool { return !isRunning["unfinished"]() }, 20*time.Second, 20*time.Millisecond)
	require.True(t, isRunning["finished"]())
}

func TestTimeoutSparesTheProcessOfAFinishedCommand(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second) // It ends while the output is still open.
	defer cancel()
	isRunning := watchSleep(t, runAsPlaybook(ctx, t, "sleep 90 & echo $!"))
	require.Error(t, ctx.Err())
	require.True(t, isRunning())
}
