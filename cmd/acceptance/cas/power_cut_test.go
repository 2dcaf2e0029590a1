//go:build full

package cas_test

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// poweredSite is a sandbox in which m1 and the controller can lose power. Their directories are on separate disks,
// because a journal would write the changes of one directory along with those of another.
type poweredSite struct {
	clitest.Customized
	kubernetes *disk
	disks      []*disk
}

func newPoweredSite(t *testing.T) poweredSite {
	t.Helper()
	s := poweredSite{Customized: clitest.NewCustomized(t)}
	for _, dir := range []string{s.Dir + "/m1/etc/kubernetes", s.Dir + "/m1/var/lib/certbook", s.Dir + "/m1/var/backups", string(s.Runs())} {
		s.disks = append(s.disks, newDisk(t, dir))
	}
	s.kubernetes = s.disks[0]
	return s
}

// mayBeLost matches the files that a cut may change: the log loses its last events that announce no change, and the
// list of commands is only about processes.
var mayBeLost = regexp.MustCompile(`/audit\.jsonl$|/certbook/commands-[^/]*$`)

// cut takes the power away, and requires that every disk comes back as it was.
func (s poweredSite) cut(t *testing.T, when string) {
	t.Helper()
	for _, d := range s.disks {
		before := d.entries(t)
		d.losePower(t)
		after := d.entries(t)
		isExempt := func(name, _ string) bool { return mayBeLost.MatchString(name) }
		maps.DeleteFunc(before, isExempt)
		maps.DeleteFunc(after, isExempt)
		require.Equal(t, before, after, "a cut at %s", when)
	}
	require.NoError(t, os.RemoveAll(s.Dir+"/m1/run/certbook"))
}

// runWithCuts cuts the power right before the log gets each of some events, and resumes the run. It cuts it once more
// after the run has ended with code.
func (s poweredSite) runWithCuts(t *testing.T, code int, args []string, events ...string) {
	t.Helper()
	for _, event := range events {
		s.Exits(t, -1, append([]string{"certbook-cut", "kill", event}, args...)...)
		s.cut(t, event)
		if args[0] != "rollback" { // A rollback is continued by repeating it.
			args = []string{"resume", "--yes"}
		}
	}
	s.Exits(t, code, append([]string{"certbook"}, args...)...)
	s.cut(t, "the end of "+args[0])
}

// TestPowerCut loses all unwritten data whenever the log is about to call a step done. Killing a process cannot show
// that, because the kernel still writes its files.
func TestPowerCut(t *testing.T) {
	t.Run("renewal and rollback", func(t *testing.T) {
		s := newPoweredSite(t)
		original := s.kubernetes.entries(t)
		s.runWithCuts(t, 0, []string{"run", "--yes", "-i", s.Inventory, "--limit", "m1", "--set", "restart=manifest"},
			"step-changed m1/backup_kubernetes", "step-changed m1/renew", "step-changed m1/restart")
		pki := s.Dir + "/m1" + clitest.PKIDir
		require.True(t, clitest.OpenSSLAccepts(t, pki+"ca.crt", pki+"apiserver.crt", 300))

		first := filepath.Base(filepath.Dir(s.Runs().Logs()[0]))
		s.runWithCuts(t, 0, []string{"rollback", "--yes", first}, "step-changed m1/undo")
		require.Equal(t, original, s.kubernetes.entries(t))
	})
	t.Run("rotation", func(t *testing.T) {
		s := newPoweredSite(t)
		caFile := s.Dir + "/m1" + clitest.PKIDir + "ca.crt"
		old := nodetest.Text(t, caFile)
		rotate := []string{"run", "rotate-ca", "--yes", "-i", s.Inventory, "--set"}
		s.runWithCuts(t, clitest.AttentionCode, append(rotate, "stage=sign"),
			"step-changed m1/new_keys", "step-changed m1/trust_files", "step-changed m1/sign_files")
		// The kubelets' certificates are due, so even the last stage asks for attention.
		s.runWithCuts(t, clitest.AttentionCode, append(rotate, "stage=drop"), "step-changed m1/forget")
		require.Len(t, blocks(nodetest.Text(t, caFile)), 1)
		require.NotEqual(t, old, nodetest.Text(t, caFile))
	})
}

// TestEmptyKeysOfARotation has what release 0.13.0 has left after a power cut: m1 trusts new CAs whose keys are empty.
func TestEmptyKeysOfARotation(t *testing.T) {
	t.Parallel()
	s := clitest.NewCustomized(t)
	caFile := s.Dir + "/m1" + clitest.PKIDir + "ca.crt"
	old := nodetest.Text(t, caFile)
	rotate := []string{"run", "rotate-ca", "--yes", "-i", s.Inventory, "--set"}
	s.Exits(t, -1, append([]string{"certbook-cut", "kill", "step-started m1/trust_files"}, append(rotate, "stage=trust")...)...)
	newKeys, err := filepath.Glob(s.Dir + "/m1/var/lib/certbook/rotation/*.key")
	require.NoError(t, err)
	require.NotEmpty(t, newKeys)
	s.Exits(t, -1, "certbook-cut", "kill", "step-changed m1/trust_files", "resume", "--yes")
	for _, key := range newKeys {
		require.NoError(t, os.Truncate(key, 0))
	}

	require.Contains(t, s.Exits(t, 1, append([]string{"certbook"}, append(rotate, "stage=sign", "--break-lock")...)...), "back out")
	// It asks for attention because the kubelets' certificates are due.
	s.Exits(t, clitest.AttentionCode, append([]string{"certbook"}, append(rotate, "stage=back", "--break-lock")...)...)
	require.Equal(t, strings.TrimSpace(old), strings.TrimSpace(nodetest.Text(t, caFile)))
	for _, key := range newKeys {
		require.NoFileExists(t, key)
	}
}
