//go:build full

package commands_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"
	"certbook/schema/advice"

	"github.com/stretchr/testify/require"
)

func TestParkedManifestIsOnlyNamedIfItIsThere(t *testing.T) {
	t.Parallel()
	// The mv of m1 moves nothing away, and that of m2 moves nothing back.
	refuses := map[string]string{"m1": "*/manifests/*/parked/*", "m2": "*/parked/*/manifests/*"}
	s := clitest.NewSandbox(t, 200*nodetest.Day, func(root string) {
		if pattern := refuses[filepath.Base(root)]; pattern != "" {
			nodetest.Put(t, root+"/usr/local/bin/mv", "#!/bin/sh\ncase $* in "+pattern+") exit 1 ;; esac\nexec /bin/mv \"$@\"\n", 0o755)
		}
	})
	for _, master := range []string{"m1", "m2", "m3"} { // The schedulers must restart, because their file is newer than they are.
		require.NoError(t, os.Chtimes(filepath.Join(s.Dir, master, "etc/kubernetes/scheduler.conf"), time.Now(), time.Now()))
	}
	playbook := filepath.Join(t.TempDir(), "restart.yaml")
	nodetest.Put(t, playbook, `version: 1
name: restart
plays:
  - name: restart
    hosts: masters
    on_failure: stop
    steps:
      - {id: restart, action: restart-container, with: {components: [kube-scheduler], method: manifest}}
      - {id: fail, action: assert, with: {that: false}}
`, 0o600)
	const parked = "a manifest that was moved away is on "
	for _, master := range []string{"m1", "m3"} {
		require.NotContains(t, s.Ends(5, "run", playbook, "--yes", "--limit", master), parked, master)
	}
	summary := s.Ends(5, "run", playbook, "--yes", "--limit", "m2")
	folder := regexp.MustCompile(parked + `m2 in (\S+)`).FindStringSubmatch(summary)
	require.NotNil(t, folder)
	require.FileExists(t, filepath.Join(s.Dir, "m2", folder[1], "etc@kubernetes@manifests@kube-scheduler.yaml"))
}

// The timer must treat the cluster as the run did, but must not renew everything every night.
func TestTimerHintRepeatsTheRun(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 200*nodetest.Day, func(string) {})
	code, text := clitest.CertbookOnTerminal(t, "run", "-i", s.Inventory, "--run-dir", s.Runs, "--cluster", "prod", "--yes", "--limit", "m1",
		"--set", "force=true", "--set", "names=[front-proxy-client]", "--set", "renew_before=60d")
	require.Zero(t, code)
	_, hint, found := strings.Cut(text, "to renew automatically from now on:\n  certbook ")
	require.True(t, found)
	hint, _, _ = strings.Cut(hint, "\n")
	require.Equal(t, []string{"install-timer", "-i", s.Inventory, "--set", "renew_before=60d", "--cluster", "prod", "--run-dir", s.Runs},
		advice.Words(hint).List())
}
