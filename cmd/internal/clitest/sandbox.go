package clitest

import (
	"context"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/certbook/sandbox"

	"github.com/stretchr/testify/require"
)

// StartSandbox starts the components of a sandbox, until the test ends.
func StartSandbox(t *testing.T, box *sandbox.Sandbox) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	ready, ended := make(chan struct{}), make(chan error, 1)
	go func() { ended <- box.Run(ctx, ready) }()
	t.Cleanup(func() { stop(); require.NoError(t, <-ended) })
	<-ready
}

// RunningSandbox starts a sandbox whose certificates are valid for that long.
func RunningSandbox(t *testing.T, validFor time.Duration) *sandbox.Sandbox {
	t.Helper()
	program, err := os.Executable()
	require.NoError(t, err)
	box, err := sandbox.New(filepath.Join(t.TempDir(), "sandbox"), program, validFor)
	require.NoError(t, err)
	StartSandbox(t, box)
	return box
}

// Sandbox is three simulated masters whose components run, with an inventory and a run directory.
type Sandbox struct {
	*testing.T
	Dir, Inventory, Runs string
}

// NewSandbox starts masters whose certificates last so long. prepare gets the root directory of each.
func NewSandbox(t *testing.T, validFor time.Duration, prepare func(root string)) Sandbox {
	t.Helper()
	program, err := os.Executable()
	require.NoError(t, err)
	s := Sandbox{T: t, Dir: filepath.Join(t.TempDir(), "sandbox"), Runs: t.TempDir()}
	box, err := sandbox.New(s.Dir, program, validFor)
	require.NoError(t, err)
	for _, host := range []string{"m1", "m2", "m3"} {
		require.NoError(t, os.RemoveAll(filepath.Join(s.Dir, host, "root")), "it has a problem of its own")
		prepare(filepath.Join(s.Dir, host))
	}
	StartSandbox(t, box)
	s.Inventory = box.Inventory()
	return s
}

// PKI returns the path of a file in the certificate directory of a master.
func (s Sandbox) PKI(master, name string) string {
	return filepath.Join(s.Dir, master, "etc/kubernetes/pki", name)
}

// KubernetesFiles returns the content of each file below /etc/kubernetes of all masters.
func (s Sandbox) KubernetesFiles() map[string]string {
	s.Helper()
	files := map[string]string{}
	for _, master := range SandboxMasters {
		require.NoError(s, filepath.WalkDir(filepath.Join(s.Dir, master, "etc/kubernetes"), func(name string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() {
				files[name] = nodetest.Text(s.T, name)
			}
			return err
		}))
	}
	return files
}

// Ends requires an exit code of a command for all masters, and returns its output.
func (s Sandbox) Ends(want int, args ...string) string {
	s.Helper()
	if args[0] == "run" {
		args = append(args, "--run-dir", s.Runs)
	}
	code, stdout, stderr := Certbook(s.T, append(args, "-i", s.Inventory)...)
	require.Equal(s, want, code)
	return stdout + stderr
}

// SandboxMasters are the hosts of a sandbox.
var SandboxMasters = []string{"m1", "m2", "m3"}

// OpenSSLAccepts reports whether openssl accepts a certificate with this CA after so many days.
func OpenSSLAccepts(t *testing.T, ca, certificate string, days int) bool {
	t.Helper()
	then := strconv.FormatInt(time.Now().AddDate(0, 0, days).Unix(), 10)
	out, err := exec.CommandContext(t.Context(), "openssl", "verify", "-attime", then, "-trusted", ca, certificate).CombinedOutput()
	if err != nil {
		require.Contains(t, string(out), "verification failed", "openssl did not get as far as a verdict: %v", err)
	}
	return err == nil
}
