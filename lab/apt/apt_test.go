//go:build full

package apt

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/engine/host/hosttest"
)

// emptyApt points the real apt-get at a directory in which the package "present" is installed.
// It has no sources, so apt-get downloads nothing and does not change this machine.
func emptyApt(t *testing.T) (dir string) {
	t.Helper()
	hosttest.Needs(t, "apt-get")
	dir = t.TempDir()
	for _, name := range []string{
		"etc/apt/apt.conf.d", "etc/apt/preferences.d", "etc/apt/sources.list.d",
		"var/lib/apt/lists/partial", "var/lib/dpkg", "var/cache/apt/archives/partial", "var/log/apt",
	} {
		require.NoError(t, os.MkdirAll(filepath.Join(dir, name), 0o755))
	}
	status := filepath.Join(dir, "var/lib/dpkg/status")
	const installed = "Package: present\nStatus: install ok installed\nArchitecture: all\nVersion: 1\n"
	require.NoError(t, os.WriteFile(status, []byte(installed), 0o644))
	config := fmt.Sprintf("Dir %q;\nDir::State::status %q;\nDir::Bin::dpkg \"/bin/true\";\n", dir, status)
	require.NoError(t, os.WriteFile(dir+"/apt.conf", []byte(config), 0o644))
	t.Setenv("APT_CONFIG", dir+"/apt.conf")
	return dir
}

// lock takes a lock in the way that apt does. Closing the file releases it.
func lock(t *testing.T, name string) *os.File {
	t.Helper()
	file, err := os.Create(name)
	require.NoError(t, err)
	t.Cleanup(func() { file.Close() })
	require.NoError(t, syscall.FcntlFlock(file.Fd(), syscall.F_SETLK, &syscall.Flock_t{Type: syscall.F_WRLCK}))
	return file
}

func TestInstallWaitsForEachLock(t *testing.T) {
	for _, name := range []string{"var/lib/apt/lists/lock", "var/lib/dpkg/lock-frontend", "var/cache/apt/archives/lock"} {
		t.Run(name, func(t *testing.T) {
			held := lock(t, filepath.Join(emptyApt(t), name))
			reader, writer := io.Pipe()
			ended := make(chan error, 1)
			go func() {
				ended <- Install(t.Context(), writer, "present")
				writer.Close()
			}()
			waited := false
			for lines := bufio.NewScanner(reader); lines.Scan(); {
				t.Log(lines.Text())
				if strings.HasPrefix(lines.Text(), "waiting for apt: Could not get lock "+held.Name()) {
					waited = true
					require.NoError(t, held.Close())
				}
			}
			require.NoError(t, <-ended)
			require.True(t, waited)
		})
	}
}

func TestInstallGivesUpOnALockThatStays(t *testing.T) {
	lock(t, emptyApt(t)+"/var/lib/apt/lists/lock")
	t.Setenv("APT_WAIT", "0")
	var progress strings.Builder
	require.Error(t, Install(t.Context(), &progress, "present"))
	require.Contains(t, progress.String(), "apt is still locked")
}

func TestInstallReportsOtherErrorsAtOnce(t *testing.T) {
	emptyApt(t)
	var progress strings.Builder
	require.Error(t, Install(t.Context(), &progress, "absent"))
	require.Contains(t, progress.String(), "Unable to locate package absent")
	require.NotContains(t, progress.String(), "waiting")
}
