package renewal_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/actions/certs/overview"
	"certbook/cmd/certbook/sandbox"
	"certbook/cmd/internal/clitest"
	"certbook/schema/advice"
)

// emergency is a sandbox whose certificates have expired, and a user whose kubeconfig is a copy of its admin.conf.
type emergency struct {
	*testing.T
	dir, inventory, kubeconfig string
}

func newEmergency(t *testing.T) emergency {
	program, err := os.Executable()
	require.NoError(t, err)
	dir := filepath.Join(t.TempDir(), "sandbox")
	box, err := sandbox.New(dir, program, -26*time.Hour)
	require.NoError(t, err)
	clitest.StartSandbox(t, box)
	e := emergency{t, dir, box.Inventory(), filepath.Join(t.TempDir(), "config")}
	admin, err := os.ReadFile(filepath.Join(dir, "m1/etc/kubernetes/admin.conf"))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(e.kubeconfig, admin, 0o600))
	t.Setenv("KUBECONFIG", e.kubeconfig)
	return e
}

func (e emergency) certbook(args ...string) (code int, output string) {
	code, stdout, stderr := clitest.Certbook(e.T, append(args, "-i", e.inventory, "--run-dir", filepath.Join(e.dir, "runs"))...)
	return code, stdout + stderr
}

func (e emergency) requireNoRun() {
	logs, err := filepath.Glob(filepath.Join(e.dir, "runs", "*", "audit.jsonl"))
	require.NoError(e, err)
	require.Empty(e, logs, "no run has begun")
}

// checkDocument is the output of 'certbook check -o json'.
type checkDocument struct {
	Verdict string
	Hosts   []overview.HostCheck
	Route   []advice.Step
}

// check returns the codes of all findings, and the route.
func (e emergency) check() (codes []string, document checkDocument) {
	_, output := e.certbook("check", "-o", "json")
	require.NoError(e, json.NewDecoder(strings.NewReader(output)).Decode(&document), output)
	for _, h := range document.Hosts {
		for _, f := range h.Findings {
			codes = append(codes, f.Code)
		}
	}
	return codes, document
}

// TestRepair has an operator who has moved the manifests of one master away, after everything has expired.
func TestRepair(t *testing.T) {
	e := newEmergency(t)
	conf := filepath.Join(e.dir, "m2/etc/kubernetes")
	manifests, err := filepath.Glob(filepath.Join(conf, "manifests/*.yaml"))
	require.NoError(t, err)
	for _, manifest := range manifests {
		require.NoError(t, os.Rename(manifest, filepath.Join(conf, filepath.Base(manifest))))
	}
	codes, checked := e.check()
	require.Subset(t, codes, []string{"certificate-expired", "manifest-missing", "own-kubeconfig"})

	code, output := e.certbook("repair", "--yes")
	require.Equal(t, 4, code, output)
	require.Contains(t, output, "cp -p /etc/kubernetes/etcd.yaml /etc/kubernetes/manifests/etcd.yaml")
	require.NotContains(t, output, "certbook run recover", "that command would fail if it was pasted now")
	e.requireNoRun()

	paste := strings.ReplaceAll(checked.Route[0].Advice.Text, "/etc/kubernetes", conf)
	require.NoError(t, exec.Command("sh", "-c", paste).Run())
	code, output = e.certbook("repair")
	require.Equal(t, 2, code, "without a terminal, nobody can be asked: %s", output)
	code, output = e.certbook("repair", "--yes", "--set", "force=true")
	require.Equal(t, 2, code, output)

	old, err := os.ReadFile(e.kubeconfig)
	require.NoError(t, err)
	code, output = e.certbook("repair", "--yes")
	require.Zero(t, code, output)
	require.LessOrEqual(t, strings.Count(output, "\n"), 40, output)
	codes, checked = e.check()
	require.Empty(t, codes)
	require.Equal(t, "fine", checked.Verdict)

	runs, err := os.ReadDir(filepath.Join(e.dir, "runs"))
	require.NoError(t, err)
	code, output = e.certbook("repair", "--yes")
	require.Zero(t, code, output)
	again, err := os.ReadDir(filepath.Join(e.dir, "runs"))
	require.NoError(t, err)
	require.Len(t, again, len(runs), "a healthy cluster needs no run")

	// Only the user's copy is old now.
	require.NoError(t, os.WriteFile(e.kubeconfig, old, 0o600))
	code, output = e.certbook("check")
	require.Equal(t, 3, code, output)
	code, output = e.certbook("repair", "--yes")
	require.Zero(t, code, output)
	require.NotContains(t, output, "certbook run")
	codes, _ = e.check()
	require.Empty(t, codes)
}
