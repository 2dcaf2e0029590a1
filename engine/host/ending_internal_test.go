package host

import (
	"bytes"
	"os/exec"
	"strconv"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/engine/script"
)

func endFunctions() string { return script.Read(scripts, "end.sh") }

// TestCommandThatCannotBeEnded lacks the rights to end the command.
func TestCommandThatCannotBeEnded(t *testing.T) {
	t.Parallel()
	cmd := exec.Command("sleep", "600")
	cmd.Env = []string{markName + "=" + t.Name()}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	pid := strconv.Itoa(cmd.Process.Pid)
	var said bytes.Buffer
	end := exec.Command("sh", "-c", "kill() { :; }\n"+endFunctions()+`end "$1" "$2" 4>&2`, "sh", t.Name(), pid)
	end.Stderr = &said
	require.NoError(t, end.Run())
	err := addSurvivors(errCancelled, said.Bytes())
	require.ErrorIs(t, err, errCancelled)
	require.EqualError(t, err, "cancelled; could not end these processes, which are still running: sleep ("+pid+")")
	require.Equal(t, errCancelled, addSurvivors(errCancelled, []byte("what the command said\n")))
}

// TestNumberOfAnother uses the process ID of a process that has exited. Users can cause
// this by starting processes until all IDs were used.
func TestNumberOfAnother(t *testing.T) {
	text := endFunctions() + `
family() { printf '%s/1\n' "$other"; }
setsid sleep 600 & group=$!
sleep 600 & other=$!
end mark "$group" 4>&2
wait "$group"
kill "$other" || echo "another process was ended"
`
	said, err := exec.Command("sh", "-c", text).Output()
	require.NoError(t, err)
	require.Empty(t, string(said))
}
