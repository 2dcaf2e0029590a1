//go:build full

package host

import (
	"bufio"
	"os/exec"
	"strconv"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestParentsAreEndedFirst has a chain of shells outside the group of the command. Each would go on
// if its child got the signal before it.
func TestParentsAreEndedFirst(t *testing.T) {
	const chain = `printf '%s ' $$; if [ "$1" = 0 ]; then echo; read -r _; else sh -c "$0" "$0" $(($1 - 1)); fi; :`
	mark := t.Name() + strconv.Itoa(syscall.Getpid())
	cmd := exec.Command("sh", "-c", chain, chain, "12")
	cmd.Env = append(environment(), markName+"="+mark)
	in, err := cmd.StdinPipe()
	require.NoError(t, err)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _, _ = in.Close(), cmd.Wait() })
	started, err := bufio.NewReader(out).ReadString('\n')
	require.NoError(t, err)
	for _, awk := range awks(t) { // each has its own order of an array
		const end = `awk() { "$0" "$@"; }; kill() { echo "$* "; exit; }; end "$1" GROUP`
		signals, err := exec.Command("sh", "-c", endFunctions()+end, awk, mark).Output()
		require.NoError(t, err)
		require.Equal(t, "-s TERM -- -GROUP "+started, string(signals), awk)
	}
}
