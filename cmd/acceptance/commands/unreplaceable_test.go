//go:build full

package commands_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestPlanFailsForAFileThatCannotBeReplaced lets the run judge each plan.
func TestPlanFailsForAFileThatCannotBeReplaced(t *testing.T) {
	steps := map[string]string{
		"write":   "action: write-file, with: {dest: /srv/file, text: new}",
		"link":    "action: write-file, with: {dest: /link, text: new}",
		"copy":    "action: copy-file, with: {src: /backup/file, dest: /srv/file}",
		"fetch":   "action: copy-file, with: {src: /backup/file, dest: ROOT/srv/file, to: controller}",
		"restore": "action: restore-dir, with: {src: /backup, dest: /srv}",
	}
	for obstacle, c := range map[string]struct{ command, says string }{
		"none":        {"true", ""},
		"immutable":   {"chattr +i srv/file", "srv/file: immutable by chattr"},
		"append-only": {"chattr +a srv", "srv: immutable by chattr"},
		"read-only":   {"mount --bind -o ro srv srv", "srv is not writable"},
		"mounted":     {"mount --bind srv/file srv/file", "srv/file: it is a mount point"},
	} {
		for name, step := range steps {
			t.Run(obstacle+"/"+name, func(t *testing.T) {
				root, runs := t.TempDir(), t.TempDir()
				clitest.MountTmpfs(t, root, "size=1m")
				t.Cleanup(func() { _ = syscall.Unmount(root+"/srv/file", 0) })
				t.Cleanup(func() { _ = syscall.Unmount(root+"/srv", 0) })
				const files = "mkdir srv backup; echo old >srv/file; echo new >backup/file; ln -s srv/file link; "
				prepare := exec.Command("sh", "-ec", files+c.command)
				prepare.Dir = root
				out, err := prepare.CombinedOutput()
				require.NoError(t, err, "%s", out)
				book := filepath.Join(t.TempDir(), "mine.yaml")
				text := "{version: 1, name: mine, plays: [{name: one, hosts: all, steps: [{id: a, " + step + "}]}]}"
				require.NoError(t, os.WriteFile(book, []byte(strings.ReplaceAll(text, "ROOT", root)), 0o600))

				planned, _, stderr := clitest.Certbook(t, "plan", book, "--root", root, "--run-dir", runs)
				require.Contains(t, stderr, c.says)
				require.Equal(t, c.says == "", planned == 0, stderr)
				ran, _, stderr := clitest.Certbook(t, "run", book, "--root", root, "--run-dir", runs, "--yes")
				require.Equal(t, planned == 0, ran == 0, stderr)
			})
		}
	}
}

func TestImmutableCertificateOfTheKubelet(t *testing.T) {
	s := clitest.NewSandbox(t, 9*24*time.Hour, func(string) {})
	pair := s.Dir + "/m1/var/lib/kubelet/pki/kubelet"
	chattr := func(mode string) { require.NoError(t, exec.Command("chattr", mode, pair+".crt", pair+".key").Run()) }
	chattr("+i")
	defer chattr("-i")
	fix := "chattr -i -a " + pair + ".crt " + pair + ".key"
	require.Contains(t, s.Ends(1, "plan"), fix)
	require.Contains(t, s.Ends(1, "run", "--yes"), fix)
}

func TestFullRunDirectoryOnlyStopsAMasterThatChanges(t *testing.T) {
	s := clitest.NewSandbox(t, 9*24*time.Hour, func(string) {})
	s.Ends(0, "run", "--yes", "--limit", "m1")
	clitest.MountTmpfs(t, s.Dir+"/m1/run/certbook", "size=4k")
	const full = "/run has only 1 MiB free"
	require.Contains(t, s.Ends(1, "run", "--yes", "--set", "force=true"), "m1: preflight: "+full)
	require.Contains(t, s.Ends(0, "run", "--yes"), full)
	require.True(t, clitest.OpenSSLAccepts(t, s.PKI("m2", "ca.crt"), s.PKI("m2", "apiserver.crt"), 300))
}
