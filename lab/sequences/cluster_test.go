//go:build linux && full

package sequences

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/cmd/certbook/sandbox"
	"certbook/lab/sequences/internal/judge"
)

var masters = []string{"m1", "m2", "m3"}

// validFor is how long the certificates are valid at first. None is due, so that extend-ca and
// restore-ca do not spend their time on renewals; the generator renews with force.
const validFor = 200 * 24 * time.Hour

// killed stands for the exit code of a command that the test has killed.
const killed = -1

// cluster is a running sandbox, with the commands that have run on it.
type cluster struct {
	*testing.T
	box     *sandbox.Sandbox
	home    string // the controller's directory
	judge   *judge.Judge
	history []*step
	moved   map[string]string // where each moved file is now, by its old path
	off     string            // the master that is switched off, or ""
	service string            // the overlay that lists the certificate of a service, or ""

	readsStatements bool // The judge also reads the plan, the summary, the status and the metrics of each command.
}

// step is a command that has run.
type step struct {
	command  string
	playbook string   // of its run; the rollback of a rotation has the playbook of the rotation
	manual   bool     // The run has restart=none.
	pasted   bool     // The command is one that check has advised.
	run      string   // the ID; it is empty if the command has started no run
	started  []string // the playbooks of its runs
	runDir   string   // It is "" for the usual run directory.
	sudo     bool
	checked  []string // the masters that a check or a repair reads
	isCheck  bool
	plan     *judge.Plan
	progress []judge.Event
	status   string // the output of 'certbook status' afterwards
	exit     int
	output   string
	errors   string // standard error, without the progress
	op       *judge.Operation

	violations []string // those that the judge has seen while the command was running
}

func newCluster(t *testing.T) *cluster {
	t.Helper()
	emulator, err := os.Executable()
	require.NoError(t, err)
	c := &cluster{T: t, home: t.TempDir(), moved: map[string]string{}}
	c.box, err = sandbox.New(filepath.Join(c.home, "sandbox"), emulator, validFor)
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	ready := make(chan struct{})
	ended := make(chan error, 1)
	go func() { ended <- c.box.Run(ctx, ready) }()
	select {
	case <-ready:
	case err := <-ended:
		require.FailNow(t, "the sandbox has not started", "%v", err)
	}
	t.Cleanup(func() {
		c.bringDiskBack()
		stop()
		require.NoError(t, <-ended)
	})
	c.judge, err = judge.New(c.box.Dir, masters)
	require.NoError(t, err)
	return c
}

// do runs a command, and ends the test if it breaks a rule.
func (c *cluster) do(command string) {
	c.Helper()
	switch strings.TrimSpace(command) {
	case "advice":
		c.followAdvice()
		return
	case "repair":
		c.repair()
		return
	case "paste":
		c.pasteLastAdvice()
		return
	}
	s := &step{command: strings.TrimSpace(command)}
	c.record(s)
	words := strings.Fields(command)
	require.NotEmpty(c, words, "an empty command")
	if isEvent(s.command) {
		c.Logf("%d: %s", len(c.history), s.command)
		events[words[0]](c, words)
		require.NoError(c, c.judge.Accept())
		c.judge.ForgetProblems()
		return
	}
	killAfter := 0
	var flags []string
	for {
		switch words[0] {
		case "kill":
			killAfter = c.number(words[1])
			words = words[2:]
		case "window":
			flags = append(flags, "-f", c.closedWindow(words[1]))
			words = words[2:]
		case "frozen":
			flags = append(flags, "-f", c.freeze())
			words = words[1:]
		case "warned":
			flags = append(flags, "-f", c.warning())
			words = words[1:]
		case "sudo":
			require.Zero(c, os.Geteuid(), "only root can be the user of sudo")
			s.sudo = true
			words = words[1:]
		case "check":
			c.runCheck(s, words[1:])
			return
		case "stranger":
			c.repairWithStranger(s, words[1:])
			return
		case "once":
			c.repairOnce(s, killAfter, append(flags, words[2:]...))
			return
		case "elsewhere":
			s.runDir = "other-runs"
			words = words[1:]
		case "listed":
			flags = append(flags, "-f", c.service)
			words = words[1:]
		default:
			c.execute(s, killAfter, append(c.arguments(s, words), flags...))
			return
		}
	}
}

// record adds a step to the history, and saves the files that the masters have before it.
func (c *cluster) record(s *step) {
	c.history = append(c.history, s)
	c.backUp()
}

// execute runs certbook for the last step, and has the result judged.
func (c *cluster) execute(s *step, killAfter int, args []string) {
	c.Helper()
	if c.readsStatements && args[0] != "check" {
		s.plan = c.plan(s, args)
		args = append(slices.Clip(args), "--metrics", c.metricsFile())
	}
	c.certbook(s, killAfter, args)
	c.Logf("%d: %s (exit code %d, changed %t)%s", len(c.history), s.command, s.exit, c.check(s), s.complaint())
	if s.manual && s.exit != killed && s.op.Changed() {
		c.restart(masters...)
	}
}

// check asks the judge about a command that has just run, and reports whether its operation has changed anything.
func (c *cluster) check(s *step) bool {
	c.Helper()
	violations, err := c.judge.Check(s.op)
	require.NoError(c, err)
	if len(violations) == 0 {
		violations = s.violations
	}
	if c.readsStatements {
		violations = append(violations, c.checkStatements(s)...)
	}
	if strings.Contains(s.errors, "\ngoroutine ") {
		violations = append(violations, "certbook has crashed")
	}
	if len(violations) == 0 {
		return s.op.Changed()
	}
	said := s.output + s.errors
	if s.plan != nil {
		said += "\nIts plan:\n" + s.plan.Text
	}
	if s.status != "" {
		said += "\nThe status:\n" + s.status
	}
	c.Fatalf("command %d, with exit code %d, has broken the rules:\n%s\n\nIts output:\n%s\nTo replay it:\n%s",
		len(c.history), s.exit, summary(violations), said, c.replayCommand())
	return false
}

// replayCommand returns the command that runs the sequence so far again.
func (c *cluster) replayCommand() string {
	var commands []string
	for _, s := range c.history {
		if !s.pasted {
			commands = append(commands, s.command)
		}
	}
	return fmt.Sprintf("make search REPLAY='%s; repair'", strings.Join(commands, "; "))
}

// summary returns the first three violations of each rule.
func summary(violations []string) string {
	var lines []string
	count := map[string]int{}
	for _, violation := range violations {
		rule, _, _ := strings.Cut(violation, ":")
		if count[rule]++; count[rule] <= 3 {
			lines = append(lines, violation)
		}
	}
	return fmt.Sprintf("%s\n(%d in all)", strings.Join(lines, "\n"), len(violations))
}

// logLine matches the line with which every run names its log.
var logLine = regexp.MustCompile(`(?m)^audit log: .*$`)

// complaint returns the beginning of what a command has said about its failure, on a line of its own.
func (s *step) complaint() string {
	text := strings.Join(strings.Fields(logLine.ReplaceAllString(s.errors, "")), " ")
	if text == "" {
		return ""
	}
	return fmt.Sprintf("\n%.300s", text)
}

func (c *cluster) number(word string) int {
	n, err := strconv.Atoi(word)
	require.NoError(c, err)
	return n
}

// arguments returns certbook's arguments for a command, and notes in s to which operation its run will belong.
func (c *cluster) arguments(s *step, words []string) []string {
	require.GreaterOrEqual(c, len(words), 2, "incomplete command: %s", s.command)
	s.manual = slices.Contains(words, "restart=none")
	var args []string
	switch words[0] {
	case "run":
		s.playbook = words[1]
		s.op = &judge.Operation{Rotates: strings.HasPrefix(s.playbook, "rotate-")}
		args = []string{"run", s.playbook, "-i", c.box.Inventory(), "-f", shortWaits(c.T, s.playbook)}
	case "rollback":
		target := c.earlier(words[1])
		s.op = &judge.Operation{Rotates: target.op.Rotates, Undoes: target.op}
		s.runDir = target.runDir
		args = []string{"rollback", target.run}
		if target.op.Rotates { // Certbook repeats the run with stage=back, and with its overlay and variables.
			s.playbook = target.playbook
			s.manual = s.manual || target.manual
		} else {
			s.playbook = "rollback"
			args = append(args, "-f", shortWaits(c.T, s.playbook))
		}
	case "resume":
		target := c.earlier(words[1])
		s.playbook = target.playbook
		s.manual = target.manual
		s.op = target.op
		s.runDir = target.runDir
		args = []string{"resume", target.run}
	default:
		c.Fatalf("unknown command: %s", s.command)
	}
	for _, word := range words[2:] {
		if !strings.HasPrefix(word, "--") {
			args = append(args, "--set")
		}
		args = append(args, word)
	}
	return append(args, "--yes", "--progress", "json")
}

// earlier returns the command with a number, which must have started a run.
func (c *cluster) earlier(word string) *step {
	n := c.number(word)
	require.True(c, n >= 1 && n < len(c.history), "there is no command %d before this one", n)
	require.NotEmpty(c, c.history[n-1].run, "command %d has started no run", n)
	return c.history[n-1]
}

// certbook runs the program under test. Unless killAfter is 0, it kills the program when that many files are written.
func (c *cluster) certbook(s *step, killAfter int, args []string) {
	if s.runDir != "" && !slices.Contains(args, "--run-dir") {
		args = append(slices.Clip(args), "--run-dir", c.runDirOf(s))
	}
	cmd := exec.CommandContext(c.Context(), program(c.T), args...)
	cmd.Dir = c.home
	cmd.Env = []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + c.home, "CERTBOOK_SANDBOX=" + c.box.Dir,
		"CERTBOOK_RUN_DIR=" + filepath.Join(c.home, "runs"),
		"GOMAXPROCS=1", "GOGC=400", "GODEBUG=tlsmlkem=0", // These three only save CPU time.
	}
	if s.sudo {
		cmd.Env = append(cmd.Env, "SUDO_USER=nobody", "SUDO_UID=65534", "SUDO_GID=65534", "SUDO_COMMAND=certbook")
	}
	var stdout, stderr strings.Builder
	cmd.Stdout = &stdout
	progress, err := cmd.StderrPipe()
	require.NoError(c, err)
	require.NoError(c, cmd.Start())
	written, judged := 0, 0
	lines := bufio.NewScanner(progress)
	for lines.Buffer(nil, 16<<20); lines.Scan(); {
		var event judge.Event
		if json.Unmarshal(lines.Bytes(), &event) != nil {
			fmt.Fprintln(&stderr, lines.Text())
			continue
		}
		s.progress = append(s.progress, event)
		switch event.Event {
		case "run-started":
			s.run = event.Run
			s.started = append(s.started, event.Origin.Playbook)
		case "step-changed", "step-failed":
			if judged < written && len(s.violations) == 0 {
				judged = written
				s.violations, err = c.judge.CheckMeanwhile()
				require.NoError(c, err)
			}
		case "file-written":
			if written++; written == killAfter {
				_ = cmd.Process.Kill() // It may have ended by itself.
			}
		}
	}
	require.NoError(c, lines.Err())
	_ = cmd.Wait() // The exit code says how it has ended.
	s.exit = cmd.ProcessState.ExitCode()
	s.output = stdout.String()
	s.errors = stderr.String()
	if s.exit == killed {
		require.Eventually(c, c.mastersAreIdle, 5*time.Minute, 50*time.Millisecond, "scripts of the killed run go on")
	}
	// The lease that a killed run has left would hold for five minutes. The test does not wait for that.
	if s.exit == killed {
		require.NoError(c, os.RemoveAll(filepath.Join(c.box.Dir, "lease.json")))
	}
}

// mastersAreIdle reports whether all commands on the masters have ended. They run in a master's root directory.
func (c *cluster) mastersAreIdle() bool {
	links, _ := filepath.Glob("/proc/[0-9]*/cwd") // The pattern is valid.
	return !slices.ContainsFunc(links, func(link string) bool {
		dir, _ := os.Readlink(link) // The process may have ended, or belong to another user.
		return strings.HasPrefix(dir, c.box.Dir+"/")
	})
}

// restart restarts the kubelets and all containers of some masters, as a user does after a run with restart=none.
func (c *cluster) restart(hosts ...string) {
	for _, master := range hosts {
		if master == c.off {
			continue
		}
		c.onMaster(master, "systemctl", "restart", "kubelet")
		old := c.containers(master)
		c.onMaster(master, "crictl", append([]string{"stop", "-t", "60"}, old...)...)
		require.Eventually(c, func() bool {
			now := c.containers(master)
			return len(now) == len(old) && !slices.ContainsFunc(now, func(id string) bool { return slices.Contains(old, id) })
		}, 5*time.Minute, 50*time.Millisecond)
	}
}

type container struct {
	ID       string
	Metadata struct{ Name string }
}

// running returns the containers of a master. It reads the file that the sandbox's crictl prints, which saves a process.
func (c *cluster) running(master string) []container {
	text, err := os.ReadFile(filepath.Join(c.root(master), "run/demo/crictl-ps.json")) // It is replaced, and never missing.
	require.NoError(c, err)
	var list struct{ Containers []container }
	require.NoError(c, json.Unmarshal(text, &list))
	return list.Containers
}

func (c *cluster) containers(master string) []string {
	var ids []string
	for _, container := range c.running(master) {
		ids = append(ids, container.ID)
	}
	return ids
}

// onMaster runs one of the sandbox's emulated programs.
func (c *cluster) onMaster(master, name string, args ...string) {
	root := filepath.Join(c.box.Dir, master)
	cmd := exec.CommandContext(c.Context(), filepath.Join(root, "usr/bin", name), args...)
	cmd.Env = []string{"CERTBOOK_ROOT=" + root}
	out, err := cmd.CombinedOutput()
	require.NoError(c, err, "%s", out)
}
