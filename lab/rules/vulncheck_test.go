package rules_test

import (
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestVulnerabilityCheck runs the last stage of 'make security'. A shell function takes the place of the go command.
func TestVulnerabilityCheck(t *testing.T) {
	const script = `go() { [ "$3" != "$FAILING" ] || { echo "$OUTPUT"; return 1; }; }; . "./$0"`
	const fleet = "cmd/certbook-fleet"
	for name, c := range map[string]struct {
		failing, output, setting string
		wantCode                 int
		want                     string
	}{
		"no finding":       {want: fleet + "/go.mod has no known"},
		"finding":          {failing: ".", output: "Vulnerability #1", wantCode: 1, want: "./go.mod has known"},
		"finding in fleet": {failing: fleet, output: "Vulnerability #1", wantCode: 1, want: fleet + "/go.mod has known"},
		"no database":      {failing: ".", output: "no such host", wantCode: 1, want: "./go.mod could not be checked"},
		"turned off":       {failing: ".", setting: "off", want: "nothing was checked"},
	} {
		t.Run(name, func(t *testing.T) {
			cmd := exec.CommandContext(t.Context(), "sh", "-c", script, "lab/vulncheck.sh")
			cmd.Env = append(os.Environ(), "FAILING="+c.failing, "OUTPUT="+c.output, "VULNCHECK="+c.setting)
			out, err := cmd.CombinedOutput()
			require.Equal(t, c.wantCode, cmd.ProcessState.ExitCode(), "%v: %s", err, out)
			require.Contains(t, string(out), c.want)
			require.Contains(t, string(out), c.output)
		})
	}
}
