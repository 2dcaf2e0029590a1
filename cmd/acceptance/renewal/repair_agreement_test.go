//go:build full

package renewal_test

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"
	"certbook/playbooks/launch"
	"certbook/schema/advice"
)

// noRestarts makes the runs of these tests short. One API server of a sandbox would be due for a restart in nine days.
var noRestarts = []string{"restart=none", "verify_served=false", "renew_before=5d"}

// agreesOnce says yes to the first question only.
type agreesOnce struct {
	launch.Prompter
	questions int
}

func (p *agreesOnce) Confirm(context.Context, string) (bool, error) {
	p.questions++
	return p.questions == 1, nil
}

// TestRepairOfWhatWasNotShown has a CA that turns out to be due only after the first step.
func TestRepairOfWhatWasNotShown(t *testing.T) {
	s := clitest.NewSandbox(t, 200*24*time.Hour, func(string) {})
	t.Setenv("KUBECONFIG", filepath.Join(t.TempDir(), "config"))
	ca := s.PKI("m1", "front-proxy-ca.crt")
	lasting := nodetest.Text(t, ca)
	due, err := exec.Command("openssl", "x509", "-in", ca, "-key", s.PKI("m1", "front-proxy-ca.key"), "-days", "2").Output()
	require.NoError(t, err)
	install := func(text string) {
		for _, master := range clitest.SandboxMasters {
			nodetest.Put(t, s.PKI(master, "front-proxy-ca.crt"), text, 0o644)
		}
	}
	repair := func(o launch.Options) (*launch.Repaired, error) {
		install(lasting)
		require.NoError(t, os.Remove(s.PKI("m2", "front-proxy-client.crt")))
		o.Inventory, o.RunDir, o.Sandbox, o.Set = s.Inventory, s.Runs, s.Dir, noRestarts
		start := func(ctx context.Context, _ *launch.Job, step advice.Step, work launch.Work) (*launch.Result, error) {
			result, err := work(ctx, launch.Control{})
			if step.Advice.Runs(advice.Renew) {
				install(string(due))
			}
			return result, err
		}
		repaired, err := launch.New(o).Repair(t.Context(), launch.RepairControl{Start: start})
		require.Equal(t, launch.Waiting, repaired.Outcome, err)
		require.Len(t, repaired.Steps, 1)
		require.FileExists(t, s.PKI("m2", "front-proxy-client.crt"))
		require.Equal(t, string(due), nodetest.Text(t, ca))
		require.Equal(t, []string{"front-proxy-ca"}, repaired.Check.Report.Route[0].Cost.Keys)
		return repaired, err
	}

	repaired, err := repair(launch.Options{Yes: true})
	require.NoError(t, err)
	require.Contains(t, repaired.Reason, "--yes does not cover it")

	person := &agreesOnce{}
	repaired, err = repair(launch.Options{Prompter: person})
	require.ErrorIs(t, err, launch.ErrDeclined)
	require.Equal(t, 2, person.questions)
	require.Equal(t, []string{"m2"}, repaired.Steps[0].Cost.Hosts)

	// A dry run says what the step is, and the channel hears of a repair that nobody has agreed to.
	files := s.KubernetesFiles()
	args := []string{"repair", "-i", s.Inventory, "--run-dir", s.Runs, "--set", noRestarts[1], "--set", noRestarts[2]}
	code, stdout, stderr := clitest.Certbook(t, append(args, "--dry-run", "--yes", "-o", "json")...)
	require.Equal(t, 3, code)
	require.Contains(t, stderr, "It changes the CA front-proxy-ca.")
	var document map[string]any
	require.NoError(t, json.Unmarshal([]byte(stdout), &document))
	require.NoError(t, clitest.ValidateDocument(document))
	require.Equal(t, "due", document["outcome"])

	sent, channels := clitest.NotifyChannel(t)
	code, _, _ = clitest.Certbook(t, append(args, "--notify", channels)...)
	require.Equal(t, 2, code)
	require.Contains(t, nodetest.Text(t, sent), "front-proxy-ca")
	require.Equal(t, files, s.KubernetesFiles())
}

// TestRepairCleansUp has a forced renewal that was killed after it had drained m1.
func TestRepairCleansUp(t *testing.T) {
	s := clitest.NewSandbox(t, 200*24*time.Hour, func(string) {})
	t.Setenv("KUBECONFIG", filepath.Join(t.TempDir(), "config"))
	site := filepath.Join(t.TempDir(), "site.yaml")
	nodetest.Put(t, site, `version: 1
name: site
insert:
  - at: before_host
    steps: [{id: drain, action: run-command, with: {argv: [touch, drained], harmless: true}}]
  - at: always_after_host
    steps: [{id: uncordon, action: run-command, with: {argv: [rm, drained], harmless: true}}]
`, 0o600)
	flags := []string{"--run-dir", s.Runs, "--yes", "--set", noRestarts[0], "--set", noRestarts[1], "--set", noRestarts[2]}
	renew := []string{"kill", "step-started m1/kubelet_conf", "run", "-i", s.Inventory, "-f", site, "--set", "force=true"}
	out, err := exec.Command("certbook-cut", append(renew, flags...)...).CombinedOutput()
	require.ErrorContains(t, err, "killed", "%s", out)
	drained := filepath.Join(s.Dir, "m1/drained")
	require.FileExists(t, drained)
	files := s.KubernetesFiles()

	s.Ends(3, append([]string{"repair", "--limit", "!m1"}, flags...)...)
	require.FileExists(t, drained, "m1 is left out")

	require.Contains(t, s.Ends(0, append([]string{"repair"}, flags...)...), "It runs the steps that were missed: m1/uncordon.")
	require.NoFileExists(t, drained)
	require.Equal(t, files, s.KubernetesFiles(), "m2 and m3 need no renewal")
	require.NotContains(t, s.Ends(0, "locks"), "left")
}

// TestRepairPlansAgainIfRecoveryIsNoLongerNeeded has a control plane that comes back between the check and the run.
func TestRepairPlansAgainIfRecoveryIsNoLongerNeeded(t *testing.T) {
	e := newEmergency(t)
	lost := filepath.Join(e.dir, "m2/etc/kubernetes/pki/front-proxy-client.crt")
	start := func(ctx context.Context, _ *launch.Job, step advice.Step, work launch.Work) (*launch.Result, error) {
		if step.Advice.Runs(advice.Recover) {
			code, output := e.certbook("repair", "--yes")
			require.Zero(t, code, output)
			require.NoError(t, os.Remove(lost))
		}
		return work(ctx, launch.Control{})
	}
	o := launch.Options{Yes: true}
	o.Inventory, o.RunDir, o.Sandbox = e.inventory, filepath.Join(e.dir, "runs"), e.dir
	repaired, err := launch.New(o).Repair(t.Context(), launch.RepairControl{Start: start})
	require.NoError(t, err)
	require.Equal(t, launch.Changed, repaired.Outcome)
	require.Len(t, repaired.Steps, 2)
	require.Equal(t, launch.Failed, repaired.Steps[0].Result.Outcome)
	require.True(t, repaired.Steps[1].Advice.Runs(advice.Renew))
	require.FileExists(t, lost)
}
