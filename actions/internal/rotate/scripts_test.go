package rotate

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func runScript(t *testing.T, text string, args ...string) error {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "sh", append([]string{"-c", text, "sh"}, args...)...).CombinedOutput()
	t.Logf("%s", out)
	return err
}

func TestJoin(t *testing.T) {
	base := filepath.Join(t.TempDir(), "a")
	joined := func(config string) (string, error) {
		for suffix, text := range map[string]string{".crt": "C\n", ".key": "K\n", ".conf": config} {
			require.NoError(t, os.WriteFile(base+suffix, []byte(text), 0o600))
		}
		args := []string{base, base + ".conf", "T0xE"}
		if config == "" {
			args = args[:1]
		}
		err := runScript(t, joinScript, args...)
		text, _ := os.ReadFile(base + ".new") // the error says it
		return string(text), err
	}
	const other = "- user:\n    client-certificate-data: eA==\n    client-key-data: eQ==\n- user:\n"
	for config, want := range map[string]string{
		"": "C\nK\n",
		other + "    client-certificate-data: T0xE\n    client-key-data: eg==\n": other + "    client-certificate-data: Qwo=\n    client-key-data: Swo=\n",
		other + "    client-key-data: eg==\n    client-certificate-data: T0xE\n": other + "    client-key-data: Swo=\n    client-certificate-data: Qwo=\n",
	} {
		got, err := joined(config)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
	for _, config := range []string{other, other + "    client-certificate-data: T0xE\n"} {
		_, err := joined(config)
		require.Error(t, err)
	}
}
