package cli

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestSudoPasswordAsSaved: a byte of the file's encoding in the password could lock the account.
func TestSudoPasswordAsSaved(t *testing.T) {
	for form, data := range map[string]string{
		"no line end": "é 1 ",
		"Notepad":     "\ufeffé 1 \r\n",
		"PowerShell":  "\xff\xfe\xe9\x00 \x001\x00 \x00\r\x00\n\x00",
	} {
		o := connection{sudoPassword: filepath.Join(t.TempDir(), "password")}
		o.Forks = 1
		require.NoError(t, os.WriteFile(o.sudoPassword, []byte(data), 0o600))
		require.NoError(t, o.check())
		require.Equal(t, "é 1 ", o.password, form)
	}
}
