//go:build full

package rollbacks

import (
	"bufio"
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/engine/host/hosttest"
)

var (
	seeds   = flag.Int("seeds", 20, "how many seeds to try")
	first   = flag.Int("first", 1, "the first seed")
	program = flag.String("program", "", "the absolute path of the program to test; by default it is built")
)

// built returns the path of the program.
func built(t *testing.T) string {
	t.Helper()
	hosttest.Needs(t, "root")
	certbook := *program
	if certbook == "" {
		certbook = filepath.Join(t.TempDir(), "certbook")
		out, err := exec.Command("go", "build", "-o", certbook, "certbook/cmd/certbook").CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	return certbook
}

func TestRollbacks(t *testing.T) {
	certbook := built(t)
	for seed := *first; seed < *first+*seeds; seed++ {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			t.Parallel()
			newScene(t, certbook, seed).play()
		})
	}
}

// TestASecondRollbackRestartsTheService has a first rollback that must leave the service's file, because it is open.
func TestASecondRollbackRestartsTheService(t *testing.T) {
	const file = site + "/conf.d/open.cfg"
	s := newScene(t, built(t), 1)
	steps := []step{
		{"write", "write-file", arguments{"dest": file, "text": "run"}},
		{"restart", "restart-service", arguments{"name": "proxy", "wait": "100ms", "reads": []string{file}}},
	}
	s.writePlaybook(steps, false)
	_, code := s.run(steps, -1)
	require.Zero(t, code)
	open, err := os.OpenFile(s.root+file, os.O_WRONLY, 0)
	require.NoError(t, err)
	require.Contains(t, s.rollBack(), "stop that process, and repeat the rollback")
	require.NoError(t, open.Close())
	s.rollBack()
	require.NoFileExists(t, s.root+file)
	s.checkService()
}

// scene is a host and a controller, both below one root directory.
type scene struct {
	t        *testing.T
	rand     *rand.Rand
	certbook string
	root     string
	flags    []string // how the program reaches the host
	judge    *judge

	hasConflicts bool
}

// newScene draws the files of a seed. Every fifth host is behind a real sshd.
func newScene(t *testing.T, certbook string, seed int) *scene {
	s := &scene{t: t, rand: rand.New(rand.NewPCG(uint64(seed), 0)), certbook: certbook, root: t.TempDir()}
	s.hasConflicts = s.rand.IntN(3) == 0
	binds := map[string]string{}
	for _, dir := range []string{"/srv", "/var/lib/certbook", "/var/backups", "/usr/local/bin"} {
		binds[dir] = s.root + dir
		require.NoError(t, os.MkdirAll(s.root+dir, 0o755))
	}
	s.drawTree(site, directories, names)
	s.drawTree(saved, append([]string{"made"}, directories...), append([]string{"made/file"}, names...))
	s.drawTree(fetched, []string{"."}, fetchedNames[:2])
	require.NoError(t, os.Mkdir(s.root+"/srv/control", 0o755))
	s.write("/srv/control/source", s.text("source"))
	s.write("/srv/control/started", "1\n")
	for _, name := range []string{"pause", "sync", "systemctl"} {
		script, err := os.ReadFile("testdata/" + name + ".sh")
		require.NoError(t, err)
		s.write("/usr/local/bin/"+name, string(script))
	}
	s.flags = []string{"--root", s.root}
	if seed%5 == 0 {
		server := hosttest.SSHD(t, hosttest.SSHDOptions{Binds: binds, HostKeys: []string{"ed25519"}})
		s.write("/controller/inventory.yaml", fmt.Sprintf("version: 1\nssh: {user: root, port: %d, identity: [%s], known_hosts: [%s], connect_timeout: 1m}\n"+
			"hosts: {m1: {address: 127.0.0.1}}\n", server.Port, server.Identity, server.KnownHosts))
		s.flags = []string{"-i", "inventory.yaml"}
	}
	s.judge = newJudge(s.snapshot())
	return s
}

func (s *scene) write(name, text string) {
	require.NoError(s.t, os.WriteFile(s.root+name, []byte(text), 0o755))
}

func (s *scene) snapshot() snapshot { return takeSnapshot(s.t, s.root, site, saved, fetched) }

func (s *scene) command(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(s.t.Context(), s.certbook, append(args, "--yes", "--run-dir", "runs", "--ssh-config", "none")...)
	cmd.Dir = s.root + "/controller"
	cmd.Env = append(os.Environ(), "LC_ALL=C", "SSH_AUTH_SOCK=", "CERTBOOK_SANDBOX="+s.root)
	return cmd
}

// play runs the playbook of the scene, rolls it back, and judges the result.
func (s *scene) play() {
	steps := s.drawSteps()
	ending := pick(s.rand, []string{"fails", "is killed", "succeeds"})
	s.writePlaybook(steps, ending == "fails")
	killAt := -1
	if ending == "is killed" {
		killAt = 2 + s.rand.IntN(4*len(steps))
		s.write("/srv/control/pause-in-sync", "")
	}
	said, code := s.run(steps, killAt)
	require.NoError(s.t, os.RemoveAll(s.root+"/srv/control/pause-in-sync"))
	require.NotEqual(s.t, 2, code, "the playbook is refused")

	hasFailed := code == 1 || code == 5
	if !hasFailed {
		s.writeAsSomebodyElse()
		said = s.rollBack()
	}
	everywhere := takeSnapshot(s.t, s.root, site, "/var", "/controller")
	exceptions := s.judge.verdict(s.t, s.snapshot(), everywhere, withoutRoutine(said))
	if exceptions == 0 {
		s.checkService()
	}
	s.t.Logf("result: the run ended with %d, and changed %d entries; %d exceptions", code, len(s.judge.byRun), exceptions)
}

// writePlaybook writes the steps with a pause after each. A pause only reads, so it is no part of the run's changes.
func (s *scene) writePlaybook(drawn []step, fails bool) {
	var steps []step
	for _, next := range drawn {
		steps = append(steps, next, step{"after_" + next.ID, "run-command", arguments{"argv": []string{"sh", "-c", "pause between; true"}, "read_only": true}})
		s.t.Logf("%s: %s %v", next.ID, next.Action, next.With)
	}
	if fails {
		steps = append(steps, step{"late", "run-command", arguments{"argv": []string{"false"}, "read_only": true}})
	}
	playbook, err := json.Marshal(arguments{"version": 1, "name": "drawn", "plays": []arguments{{"name": "drawn", "hosts": "all", "steps": steps}}})
	require.NoError(s.t, err)
	s.write("/controller/drawn.yaml", string(playbook))
}

func (s *scene) pipe(name string) *os.File {
	require.NoError(s.t, syscall.Mkfifo(s.root+name, 0o600))
	f, err := os.OpenFile(s.root+name, os.O_RDWR, 0)
	require.NoError(s.t, err)
	s.t.Cleanup(func() { f.Close() })
	return f
}

// run runs the playbook, and lets the second writer work in its pauses. It kills the program at the pause with the
// number killAt, and then returns the exit code -1.
func (s *scene) run(steps []step, killAt int) (said string, code int) {
	reached, answer := s.pipe("/srv/control/reached"), s.pipe("/srv/control/answer")
	var out bytes.Buffer
	cmd := s.command(append([]string{"run", "drawn.yaml"}, s.flags...)...)
	cmd.Stdout, cmd.Stderr = &out, &out
	require.NoError(s.t, cmd.Start())
	ended := make(chan struct{})
	go func() {
		_ = cmd.Wait() // The exit code is read below.
		close(ended)
		fmt.Fprintln(reached, "end")
	}()
	lines := bufio.NewScanner(reached)
	for pause, done := 0, 0; lines.Scan() && lines.Text() != "end"; pause++ {
		point, caller, _ := strings.Cut(lines.Text(), " ")
		if pause == killAt {
			require.NoError(s.t, cmd.Process.Kill())
			<-ended
			fmt.Fprintln(answer, "stop")
			require.Eventually(s.t, func() bool { return hasEnded(caller) }, time.Minute, 10*time.Millisecond)
			s.judge.sawRun(s.snapshot(), point != "between" && steps[done].Action == "run-command")
			break
		}
		if point == "between" {
			s.t.Logf("step%d is done", done)
			done++
			s.judge.sawRun(s.snapshot(), false)
			s.writeAsSomebodyElse()
		}
		fmt.Fprintln(answer, "go")
	}
	<-ended
	s.t.Logf("$ certbook run\n%s", &out)
	return out.String(), cmd.ProcessState.ExitCode()
}

func hasEnded(pid string) bool {
	stat, err := os.ReadFile("/proc/" + pid + "/stat")
	return err != nil || bytes.Contains(stat, []byte(") Z "))
}

// rollBack rolls the run back. If that is refused because of a conflict, it follows the advice to force it.
func (s *scene) rollBack() string {
	runs, err := filepath.Glob(s.root + "/controller/runs/[0-9]*")
	require.NoError(s.t, err)
	require.NotEmpty(s.t, runs) // The IDs sort by time.
	try := func(flags ...string) string {
		out, err := s.command(append([]string{"rollback", filepath.Base(runs[0])}, flags...)...).CombinedOutput()
		s.t.Logf("$ certbook rollback %s: %v\n%s", flags, err, out)
		return string(out)
	}
	said := try()
	if strings.Contains(said, "use --force") {
		assert.Empty(s.t, differing(s.judge.latest.entries, s.snapshot().entries), "a refusal changes nothing")
		assert.True(s.t, s.judge.hasObstacle(), "the rollback is refused without a conflict")
		said = try("--force")
	}
	return said
}

// routine matches what Certbook says about all files that it changes. That does not count as naming an exception.
var routine = regexp.MustCompile(`(?m)^ +(\S+ +\S+ +(changing|changed)|restored|wrote) .*$|the rollback undoes what has changed while.*`)

func withoutRoutine(said string) string { return routine.ReplaceAllString(said, "") }

// checkService requires that a service that the run has restarted no longer has a text of the run.
func (s *scene) checkService() {
	loaded, err := os.ReadFile(s.root + "/srv/control/loaded")
	if os.IsNotExist(err) {
		return
	}
	require.NoError(s.t, err)
	assert.NotRegexp(s.t, "run|command|source", string(loaded), "the service still uses a file of the run")
}
