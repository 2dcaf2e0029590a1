//go:build full

package pages_test

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"
	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
	"gopkg.in/yaml.v3"
)

// These tests run the shell steps of the workflow in docs/github/certbook.yaml on a sandbox. They play the part of
// GitHub's runner, and testdata/docker.sh that of Docker. TestImage in lab/e2e runs the same steps with the real image.

const (
	day               = 24 * time.Hour
	annotationWarning = "::warning::"
)

func TestWorkflowRenewsWhatIsDueAndOnlyWarnsOfACA(t *testing.T) {
	t.Parallel()
	var shortLivedCA string
	box := clitest.NewSandbox(t, 9*day, func(root string) {
		ca := filepath.Join(root, "etc/kubernetes/pki/front-proxy-ca")
		if shortLivedCA == "" {
			signed, err := exec.Command("openssl", "x509", "-in", ca+".crt", "-signkey", ca+".key", "-days", "299").Output()
			require.NoError(t, err)
			shortLivedCA = string(signed)
		}
		nodetest.Put(t, ca+".crt", shortLivedCA, 0o644)
	})
	r, before := newRunner(t, box), box.KubernetesFiles()

	plan := r.run("plan")
	require.True(t, r.asksForApproval())
	require.Contains(t, plan.summary, "renew 33 certificates")
	require.Equal(t, before, box.KubernetesFiles())

	renewal := r.run("renew")
	require.Contains(t, renewal.log, annotationWarning, "the run has ended with exit code 3")
	requireRenewed(t, box)

	nextNight := r.run("plan")
	require.False(t, r.asksForApproval())
	require.Contains(t, nextNight.log, annotationWarning)
	require.Contains(t, nextNight.summary, "extend-ca")
}

func TestWorkflowResumesACancelledRunAndThenHasNothingToDo(t *testing.T) {
	t.Parallel()
	box := clitest.NewSandbox(t, 9*day, func(string) {})
	r := newRunner(t, box)
	// This step holds the run after the first master, until its log shows that a signal has arrived.
	held := filepath.Join(r.home, "held")
	r.repository["inventory.yaml"] += "overlays: [hold.yaml]\n"
	r.repository["hold.yaml"] = `
version: 1
insert:
- at: after_host
  steps:
  - id: hold
    action: run-command
    on: controller
    with:
      argv: [sh, -c, 'touch "$0/held"; until grep -qs event.:.interrupted "$0"/certbook/runs/*/audit.jsonl; do sleep 0.1; done', '` + r.home + `']
      harmless: true
`
	r.run("plan")
	r.cancelWhen = func() bool {
		_, err := os.Stat(held)
		return err == nil
	}
	r.run("renew")
	require.False(t, r.containerRuns())
	require.False(t, clitest.OpenSSLAccepts(t, box.PKI("m3", "ca.crt"), box.PKI("m3", "apiserver.crt"), 100), "the run has stopped before m3")

	r.cancelWhen = nil
	summary := r.run("plan").summary
	require.Contains(t, summary, "Approve to resume it.")
	require.Contains(t, summary, "apiserver", "the certificates are checked, too")
	require.True(t, r.asksForApproval())
	require.Contains(t, r.run("renew").log, "resuming run")
	requireRenewed(t, box)

	nextNight := r.run("plan")
	require.False(t, r.asksForApproval())
	require.NotContains(t, nextNight.log, annotationWarning)
	require.Contains(t, nextNight.summary, "Nothing would change")
}

func TestWorkflowFailsIfCertificatesHaveExpired(t *testing.T) {
	t.Parallel()
	r := newRunner(t, clitest.NewSandbox(t, -day, func(string) {}))
	result, err := r.try("plan")
	require.Error(t, err)
	require.Contains(t, result.summary, "expired")
	require.False(t, r.asksForApproval())
}

func TestWorkflowFailsIfTheWindowClosesBeforeTheApproval(t *testing.T) {
	t.Parallel()
	r := newRunner(t, clitest.NewSandbox(t, 20*day, func(string) {}))
	// A saved plan only fits its own documents, so a file on the runner stands in for the clock.
	closed := filepath.Join(r.home, "closed")
	r.repository["inventory.yaml"] += "overlays: [window.yaml]\n"
	r.repository["window.yaml"] = `
version: 1
insert:
- at: before_run
  steps:
  - id: clock
    action: run-command
    on: controller
    with: {argv: [sh, -c, 'cat "$0" || true', '` + closed + `'], read_only: true}
  - {id: window, action: postpone, when: steps.clock.stdout != "", with: {reason: the window is closed}}
`
	abandoned := filepath.Join(r.home, "certbook/plan-0.json")
	nodetest.Put(t, abandoned, "{}", 0o600)
	require.NoError(t, os.Chtimes(abandoned, time.Time{}, time.Now().Add(-40*day)))
	r.run("plan")
	require.True(t, r.asksForApproval())
	require.NoFileExists(t, abandoned)

	nodetest.Put(t, closed, "closed", 0o600)
	renewal, err := r.try("renew")
	require.Error(t, err)
	require.Contains(t, renewal.log, "::error::The renewal was postponed.")
}

// A job only gets the secrets of an environment if it names one.
func TestEachJobOfTheWorkflowHasAnEnvironment(t *testing.T) {
	jobs := readWorkflow(t).Jobs
	require.Len(t, jobs, 2)
	require.Equal(t, "check", jobs["plan"].Environment)
	require.Equal(t, "production", jobs["renew"].Environment)
}

func requireRenewed(t *testing.T, box clitest.Sandbox) {
	t.Helper()
	for _, master := range clitest.SandboxMasters {
		require.True(t, clitest.OpenSSLAccepts(t, box.PKI(master, "ca.crt"), box.PKI(master, "apiserver.crt"), 100), master)
	}
}

type workflow struct {
	Defaults struct{ Run struct{ Shell string } }
	Env      map[string]string
	Jobs     map[string]workflowJob
}

type workflowJob struct {
	If, Environment string
	Outputs         map[string]string
	Steps           []workflowStep
}

type workflowStep struct {
	ID, If, Uses, Run string
	Env               map[string]string
}

func readWorkflow(t *testing.T) (w workflow) {
	t.Helper()
	require.NoError(t, yaml.Unmarshal([]byte(gitHubWorkflow(t)), &w))
	return w
}

// runner is a self-hosted runner. Its home directory lasts, and each checkout wipes its workspace.
type runner struct {
	t *testing.T
	workflow
	repository                  map[string]string // the text of each file
	home, workspace, containers string
	programs                    string            // a directory with docker
	values                      map[string]string // of expressions, such as needs.plan.outputs.due
	cancelWhen                  func() bool       // If it is set, somebody cancels the job as soon as it returns true.
}

type jobResult struct{ log, summary string }

func newRunner(t *testing.T, box clitest.Sandbox) *runner {
	t.Helper()
	hosttest.Needs(t, "jq")
	r := &runner{t: t, workflow: readWorkflow(t), home: t.TempDir(), workspace: t.TempDir(), containers: t.TempDir(), programs: t.TempDir()}
	r.repository = map[string]string{"inventory.yaml": nodetest.Text(t, box.Inventory), "known_hosts": ""}
	r.values = map[string]string{"secrets.SSH_KEY": "the sandbox needs no key"}
	docker, err := filepath.Abs("testdata/docker.sh")
	require.NoError(t, err)
	require.NoError(t, os.Symlink(docker, filepath.Join(r.programs, "docker")))
	t.Cleanup(func() {
		stop := exec.Command(docker, "stop", "-t", "60", "certbook")
		stop.Env = append(os.Environ(), "CONTAINERS="+r.containers)
		_ = stop.Run() // It fails unless a failed test has left the container running.
	})
	return r
}

// asksForApproval evaluates the condition of the job renew, which has only names and the operator ||.
func (r *runner) asksForApproval() bool {
	for name := range strings.SplitSeq(r.Jobs["renew"].If, " || ") {
		require.Contains(r.t, r.values, name)
		if r.values[name] != "" {
			return true
		}
	}
	return false
}

func (r *runner) containerRuns() bool {
	return exec.Command("flock", "-n", filepath.Join(r.containers, "certbook"), "true").Run() != nil
}

// run runs a job that must not fail.
func (r *runner) run(name string) jobResult {
	r.t.Helper()
	result, err := r.try(name)
	require.NoError(r.t, err)
	return result
}

// try runs the steps of a job until one fails, and records the job's outputs.
func (r *runner) try(name string) (result jobResult, err error) {
	job, temp := r.Jobs[name], r.t.TempDir()
	summary := filepath.Join(temp, "summary")
	nodetest.Put(r.t, summary, "", 0o600)
	for _, step := range job.Steps {
		require.Contains(r.t, []string{"", "cancelled()"}, step.If)
		isLeftOut := step.If == "cancelled()" && r.cancelWhen == nil
		switch {
		case err != nil || isLeftOut:
		case step.Uses != "":
			require.Equal(r.t, "actions/checkout@v4", step.Uses)
			r.checkOut()
		default:
			var log string
			log, err = r.shell(step, temp)
			result.log += log
		}
	}
	for output, expression := range job.Outputs {
		r.values["needs."+name+".outputs."+output] = r.expand(expression)
	}
	result.summary = nodetest.Text(r.t, summary)
	r.t.Logf("job %s:\n%s\n%s", name, result.log, result.summary)
	return result, err
}

func (r *runner) checkOut() {
	require.NoError(r.t, os.RemoveAll(r.workspace))
	for name, text := range r.repository {
		nodetest.Put(r.t, filepath.Join(r.workspace, name), text, 0o644)
	}
}

// shell runs the script of a step, and records its outputs. temp is the temporary directory of the job.
func (r *runner) shell(step workflowStep, temp string) (log string, err error) {
	outputs := filepath.Join(temp, "outputs")
	nodetest.Put(r.t, outputs, "", 0o600)
	// With a pipe, Wait would also wait for a container that has outlived the step.
	logFile, err := os.CreateTemp(temp, "log")
	require.NoError(r.t, err)
	defer logFile.Close()

	require.Equal(r.t, "bash", r.Defaults.Run.Shell, "GitHub sets pipefail only if the shell is named")
	cmd := exec.Command("bash", "-eo", "pipefail", "-c", step.Run)
	cmd.Dir, cmd.Stdout, cmd.Stderr = r.workspace, logFile, logFile
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Env = append(os.Environ(), "PATH="+r.programs+":"+os.Getenv("PATH"), "HOME="+r.home, "CONTAINERS="+r.containers,
		"RUNNER_TEMP="+temp, "GITHUB_RUN_ID=1", "GITHUB_OUTPUT="+outputs, "GITHUB_STEP_SUMMARY="+filepath.Join(temp, "summary"))
	for _, env := range []map[string]string{r.Env, step.Env} {
		for name, value := range env {
			cmd.Env = append(cmd.Env, name+"="+r.expand(value))
		}
	}
	require.NoError(r.t, cmd.Start())
	if r.cancelWhen != nil && step.If == "" {
		r.cancel(cmd)
	} else {
		err = cmd.Wait()
	}

	// An output that the step has not written is empty.
	maps.DeleteFunc(r.values, func(name, _ string) bool { return strings.HasPrefix(name, "steps.") })
	for line := range strings.Lines(nodetest.Text(r.t, outputs)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		r.values["steps."+step.ID+".outputs."+name] = value
	}
	return nodetest.Text(r.t, logFile.Name()), err
}

// cancel ends a step as GitHub does: it signals only the shell, which passes nothing on, and then kills the shell's
// processes. The container is not one of them.
func (r *runner) cancel(shell *exec.Cmd) {
	require.Eventually(r.t, r.cancelWhen, clitest.Patience, clitest.Tick)
	require.NoError(r.t, shell.Process.Signal(syscall.SIGINT))
	require.NoError(r.t, syscall.Kill(-shell.Process.Pid, syscall.SIGKILL))
	require.Error(r.t, shell.Wait())
	require.True(r.t, r.containerRuns())
}

var workflowExpression = regexp.MustCompile(`\$\{\{ \S+ \}\}`)

// expand replaces each ${{ NAME }} by its value.
func (r *runner) expand(text string) string {
	return workflowExpression.ReplaceAllStringFunc(text, func(expression string) string {
		return r.values[strings.Fields(expression)[1]]
	})
}
