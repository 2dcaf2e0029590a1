package timer

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestInstallers(t *testing.T) {
	dir := t.TempDir()
	for name, installer := range map[string]string{"a": "ann", "by-root": "", "odd": `CORP\bob`} {
		for file, text := range (Timer{Name: name, Dir: dir, Command: []string{"/certbook"}, Installer: installer}).Units() {
			require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
		}
	}
	require.NoError(t, os.WriteFile(dir+"/foreign.timer", []byte("[Unit]\nX-InstalledBy=\"eve\"\n"), 0o644))
	require.Equal(t, []string{"ann", `CORP\bob`}, Installers(dir))
}
