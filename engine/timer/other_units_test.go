package timer_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"certbook/engine/timer"

	"github.com/stretchr/testify/require"
)

// belowRoot returns a timer for a machine in a directory, and a function that writes a file there.
func belowRoot(t *testing.T, name string) (unit timer.Timer, put func(file, text string)) {
	root := t.TempDir()
	unit = example(root+timer.Dir, &commands{})
	unit.Name = name
	require.NoError(t, os.MkdirAll(unit.Dir, 0o755))
	return unit, func(file, text string) {
		require.NoError(t, os.MkdirAll(filepath.Dir(root+file), 0o755))
		require.NoError(t, os.WriteFile(root+file, []byte(text), 0o644))
	}
}

func TestNameOfAnotherUnitIsRefused(t *testing.T) {
	for _, file := range []string{
		"/usr/lib/systemd/system/etcd.service", "/lib/systemd/system/etcd.service", "/usr/local/lib/systemd/system/etcd.timer",
		"/run/systemd/system/etcd.service", "/run/systemd/generator.late/etcd.service", "/run/systemd/transient/etcd.timer",
	} {
		unit, put := belowRoot(t, "etcd")
		put(file, "[Unit]\nDescription=etcd\n")
		require.ErrorContains(t, unit.Install(t.Context()), file+", and is not Certbook's")
		written, err := os.ReadDir(unit.Dir)
		require.NoError(t, err)
		require.Empty(t, written)

		unit.Name = "certbook-etcd"
		require.NoError(t, unit.Install(t.Context()))
	}
}

func TestTimerWithTheNameOfAnotherUnitCanBeReplacedAndRemoved(t *testing.T) {
	unit, put := belowRoot(t, "etcd")
	require.NoError(t, unit.Install(t.Context()))
	put("/usr/lib/systemd/system/etcd.service", "[Service]\n")
	require.NoError(t, unit.Install(t.Context()))
	found, err := unit.Uninstall(t.Context())
	require.NoError(t, err)
	require.True(t, found)
	require.Error(t, unit.Install(t.Context()))
}

// TestUnitsOfCertbooksPackageMayBeHidden writes them without the first line, as cmd/dist does.
func TestUnitsOfCertbooksPackageMayBeHidden(t *testing.T) {
	unit, put := belowRoot(t, "certbook")
	for file, text := range unit.Units() {
		_, text, _ = strings.Cut(text, "\n")
		put("/usr/lib/systemd/system/"+filepath.Base(file), text)
	}
	require.NoError(t, unit.Install(t.Context()))
}
