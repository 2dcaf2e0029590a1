package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"certbook/engine/timer"

	"github.com/stretchr/testify/require"
)

func TestSecondTimerNamesWhatIsLost(t *testing.T) {
	dir := t.TempDir()
	timerWith := func(calendar string, arguments ...string) timer.Timer {
		command := append([]string{"/bin/certbook", "run", "--unattended"}, arguments...)
		return timer.Timer{Name: "prod", Dir: dir, Command: command, Calendar: calendar, Delay: timer.Delay}
	}
	notices := func(unit timer.Timer) string {
		var text strings.Builder
		warnOfReplacedTimer(&text, unit)
		return text.String()
	}
	first := timerWith("Sat 02:00", "--notify=/n.yaml", "--set=note=5% a", "renew")
	require.Empty(t, notices(first), "there is no timer yet")
	for file, text := range first.Units() {
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	}
	require.Empty(t, notices(timerWith("Sat 02:00", "--metrics=/m", "--notify=/n.yaml", "--set=note=5% a", "renew")))

	require.NoError(t, os.WriteFile(filepath.Join(dir, "prod.variables"), []byte("HTTPS_PROXY=\"http://a:secret@b\"\nNO_PROXY=\"c\"\n"), 0o600))
	second := timerWith(timer.Calendar, "--metrics=/m", "--set=note=5% a", "renew")
	second.Env = []string{"NO_PROXY=c"}
	require.Equal(t, "warning: this replaces prod.timer, and the new timer lacks: --notify=/n.yaml '--calendar=Sat 02:00' HTTPS_PROXY\n"+
		"to keep them, add your new flags to the old command: "+
		"/bin/certbook install-timer --name=prod --notify=/n.yaml '--set=note=5% a' renew '--calendar=Sat 02:00'\n", notices(second))
}
