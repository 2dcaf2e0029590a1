//go:build full

package commands_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"certbook/cmd/certbook/sandbox"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestReadmeUsesTheIDsOfRenew makes sure that an id from the README also works in an overlay for the built-in playbook.
func TestReadmeUsesTheIDsOfRenew(t *testing.T) {
	t.Parallel()
	readme, err := os.ReadFile("../../../README.md")
	require.NoError(t, err)
	_, text, _ := strings.Cut(string(readme), "# mine.yaml\n")
	text, _, _ = strings.Cut(text, "```")
	code, renew, stderr := clitest.Certbook(t, "playbooks", "renew")
	require.Zero(t, code, stderr)

	id := regexp.MustCompile(`\bid: \w+`)
	ids := id.FindAllString(text, -1)
	require.NotEmpty(t, ids)
	require.Subset(t, id.FindAllString(renew, -1), ids)
}

// TestReadmePlaybook runs the playbook and the overlay of README.md on the masters of the demo.
func TestReadmePlaybook(t *testing.T) {
	t.Parallel()
	readme, err := os.ReadFile("../../../README.md")
	require.NoError(t, err)
	_, text, _ := strings.Cut(string(readme), "# mine.yaml\n")
	text, _, _ = strings.Cut(text, "```")
	book := filepath.Join(t.TempDir(), "mine.yaml")
	require.NoError(t, os.WriteFile(book, []byte(text), 0o600))
	_, text, _ = strings.Cut(string(readme), "# site.yaml\n")
	text, _, _ = strings.Cut(text, "```")
	overlay := filepath.Join(t.TempDir(), "site.yaml")
	require.NoError(t, os.WriteFile(overlay, []byte(text), 0o600))
	program, err := os.Executable()
	require.NoError(t, err)
	box, err := sandbox.New(filepath.Join(t.TempDir(), "sandbox"), program, sandbox.ValidFor)
	require.NoError(t, err)
	clitest.StartSandbox(t, box)
	require.DirExists(t, filepath.Join(box.Dir, "m1/root"))
	before, err := box.Served(t.Context())
	require.NoError(t, err)

	flags := []string{book, "-f", overlay, "--run-dir", t.TempDir(), "-i", box.Inventory()}
	code, stdout, stderr := clitest.Certbook(t, append([]string{"plan"}, flags...)...)
	require.Zero(t, code, stderr)
	require.Contains(t, stdout, "missing, and so is the directory /root/.kube")
	code, stdout, stderr = clitest.Certbook(t, append([]string{"run", "--yes"}, flags...)...)
	require.Zero(t, code, stdout+stderr)

	after, err := box.Served(t.Context())
	require.NoError(t, err)
	for i, port := range after {
		require.NotEqual(t, before[i].Serial, port.Serial, "%s of %s", port.Port, port.Master)
	}
	code, stdout, stderr = clitest.Certbook(t, "check", "-i", box.Inventory())
	require.Zero(t, code, "nothing is due any more\n%s", stdout+stderr)
	for _, master := range []string{"m1", "m2", "m3"} {
		admin, err := os.ReadFile(filepath.Join(box.Dir, master, "etc/kubernetes/admin.conf"))
		require.NoError(t, err)
		copied, err := os.ReadFile(filepath.Join(box.Dir, master, "root/.kube/config"))
		require.NoError(t, err)
		require.Equal(t, admin, copied, master)

		backups, err := filepath.Glob(filepath.Join(box.Dir, master, "srv/backups/production/*/etc@kubernetes/pki"))
		require.NoError(t, err)
		require.Len(t, backups, 1, master)
		require.FileExists(t, filepath.Join(backups[0], "apiserver.key"))
		for _, key := range []string{"ca.key", "etcd/ca.key", "front-proxy-ca.key", "sa.key"} {
			require.NoFileExists(t, filepath.Join(backups[0], key))
		}
	}
}
