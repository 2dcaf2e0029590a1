//go:build linux && full

// The sandbox makes thousands of handshakes, which need no protection against quantum computers.
//go:debug tlsmlkem=0

package sequences

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"certbook/cmd/certbook/sandbox"

	"github.com/stretchr/testify/require"
	"gopkg.in/yaml.v3"
)

var (
	programFlag = flag.String("program", "", "absolute path of the certbook to test (default: build it from this source)")
	restarts    = flag.Int("restarts", 80, "percentage of sequences in which Certbook restarts the components; the others have restart=none")
	wait        = flag.Duration("wait", 15*time.Second, "how long a run waits for an unhealthy component; raise it on a busy machine")
)

// scratch is a directory for the files that all sequences share.
var scratch string

func TestMain(m *testing.M) {
	if len(os.Args) > 2 && os.Args[1] == "demo-emulate" { // The sandbox runs this program for what it emulates.
		os.Exit(sandbox.Emulate(os.Args[2], os.Args[3:], os.Stdin, os.Stdout, os.Stderr))
	}
	var err error
	if scratch, err = os.MkdirTemp("", "certbook-sequences-"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	defer os.RemoveAll(scratch)
	m.Run()
}

// TestLimitThenTheRest is the sequence that operators go through most often.
func TestLimitThenTheRest(t *testing.T) {
	c := newCluster(t)
	c.readsStatements = true
	c.do("age m1,m2 pki/front-proxy-client.crt")
	c.do("warned run renew --limit=m1")
	c.do("check")
	c.do("paste")
	c.do("check")
	require.Zero(t, c.history[len(c.history)-1].exit)
}

var build = sync.OnceValues(func() ([]byte, error) {
	return exec.Command("go", "build", "-ldflags=-w", "-o", scratch, "certbook/cmd/certbook").CombinedOutput()
})

// program returns the path of the program under test.
func program(t *testing.T) string {
	if *programFlag != "" {
		return *programFlag
	}
	out, err := build()
	require.NoError(t, err, "%s", out)
	return filepath.Join(scratch, "certbook")
}

// patience has the parts of an overlay that make the steps of an action give up soon. A master
// that lacks a file does not get well by waiting, and the playbooks would wait for minutes.
var patience = map[string]string{
	"health-gate":          "retry: {attempts: 2, delay: 500ms}",
	"verify-certs":         "retry: {attempts: 2, delay: 500ms}",
	"wait-ready":           "with: {within: WAIT}",
	"restart-container":    "with: {wait: WAIT}",
	"restart-service":      "with: {wait: WAIT}",
	"renew-kubelet-server": "with: {wait: WAIT}",
}

// overlays is held while an overlay is written.
var overlays sync.Mutex

// shortWaits returns an overlay that applies patience to all steps of a playbook.
func shortWaits(t *testing.T, playbook string) string {
	overlays.Lock()
	defer overlays.Unlock()
	file := filepath.Join(scratch, playbook+".yaml")
	if _, err := os.Stat(file); err == nil {
		return file
	}
	text, err := exec.CommandContext(t.Context(), program(t), "playbooks", playbook).Output()
	require.NoError(t, err, "certbook playbooks %s", playbook)
	var parsed struct {
		Plays []struct {
			Steps []struct{ ID, Action string }
		}
	}
	require.NoError(t, yaml.Unmarshal(text, &parsed))
	var changes []string
	for _, play := range parsed.Plays {
		for _, step := range play.Steps {
			if change, ok := patience[step.Action]; ok {
				changes = append(changes, fmt.Sprintf("{id: %s, %s}", step.ID, strings.ReplaceAll(change, "WAIT", wait.String())))
			}
		}
	}
	overlay := fmt.Sprintf("version: 1\nname: short-waits\nsteps: [%s]\n", strings.Join(changes, ", "))
	require.NoError(t, os.WriteFile(file, []byte(overlay), 0o600))
	return file
}
