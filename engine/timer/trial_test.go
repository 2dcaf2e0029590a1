package timer

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// A drop-in may change the user of the trial. It must neither make the trial a real run, nor page somebody.
func TestTrialKeepsTheDropInsButNotTheirCommands(t *testing.T) {
	unit := Timer{Name: "prod", Dir: t.TempDir(), Command: []string{"/bin/certbook", "run", "--try"}}
	dropIns := filepath.Join(unit.Dir, "prod.service.d")
	require.NoError(t, os.Mkdir(dropIns, 0o700))
	const dropIn = "[Unit]\nOnFailure=page.service\n[Service]\nExecStart=\n ExecStart = /bin/real \\\n  --yes\nUser=ops"
	require.NoError(t, os.WriteFile(filepath.Join(dropIns, "override.conf"), []byte(dropIn), 0o600))

	text := unit.trialUnit("prod-trial")
	require.Contains(t, text, "\nExecStart=/bin/certbook run --try\n")
	require.Contains(t, text, "\nUser=ops\n")
	require.NotRegexp(t, `page|real|--yes|ExecStart=\n`, text)
}
