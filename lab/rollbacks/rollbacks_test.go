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
	"slices"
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
	hosttest.Needs(t, "root", "setfacl", "setfattr")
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
			if seed%20 == 0 {
				newRenewal(t, certbook, seed).play()
				return
			}
			newDrawnScene(t, certbook, seed).play()
		})
	}
}

// TestRareSeeds has situations that fewer than one seed in fifty draws.
func TestRareSeeds(t *testing.T) {
	certbook := built(t)
	for name, seed := range map[string]int{
		"a file is written by two names, and one of them changes": 123,
		"a killed command renames a key that is left out":         184,
		"a killed command removes somebody's new file":            191,
		"somebody edits a written file before a killed command":   208,
		"somebody gives a written file its old mode again":        324,
		"somebody edits a file that a killed run has prepared":    614,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			newDrawnScene(t, certbook, seed).play()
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
	s.ending = succeeds
	s.writePlaybook(steps)
	_, code := s.start()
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
	sandbox  string
	watched  []string // the directories that the judge sees
	flags    []string // how the program reaches the host
	playbook []string // the arguments that name it
	steps    []step
	judge    *judge

	ending       ending
	killAt       int // the number of the pause
	isRenewal    bool
	resumes      bool
	hasConflicts bool

	commandHasRun    bool // The command of the present step has made its changes.
	hasKilledCommand bool
	uninterrupted    func() snapshot
}

// ending is how the first run ends.
type ending int

const (
	succeeds ending = iota
	fails
	isKilled
)

// newEmptyScene draws the course of a seed, and makes the files with which the test controls a run.
func newEmptyScene(t *testing.T, certbook string, seed int, root string) *scene {
	s := &scene{t: t, rand: rand.New(rand.NewPCG(uint64(seed), 0)), certbook: certbook, root: root, sandbox: root}
	s.ending = pick(s.rand, []ending{succeeds, fails, isKilled})
	s.resumes = s.ending != succeeds && s.rand.IntN(2) == 0
	s.hasConflicts = s.rand.IntN(2) == 0
	for _, dir := range []string{"/srv/control", "/controller"} {
		require.NoError(t, os.MkdirAll(root+dir, 0o755))
	}
	return s
}

// newDrawnScene is newScene with a drawn playbook.
func newDrawnScene(t *testing.T, certbook string, seed int) *scene {
	s := newScene(t, certbook, seed)
	s.writePlaybook(s.drawSteps())
	s.killAt = 2 + s.rand.IntN(4*len(s.steps))
	s.uninterrupted = func() snapshot {
		twin := newDrawnScene(t, certbook, seed)
		twin.ending = succeeds
		twin.start()
		return twin.snapshot()
	}
	return s
}

// newScene draws the files of a seed. Every fifth host is behind a real sshd.
func newScene(t *testing.T, certbook string, seed int) *scene {
	s := newEmptyScene(t, certbook, seed, t.TempDir())
	s.watched = []string{site, saved, fetched}
	binds := map[string]string{}
	for _, dir := range []string{"/srv", "/var/lib/certbook", "/var/backups", "/usr/local/bin"} {
		binds[dir] = s.root + dir
		require.NoError(t, os.MkdirAll(s.root+dir, 0o755))
	}
	s.drawTree(site, directories, names)
	s.drawTree(saved, append([]string{"made"}, directories...), append([]string{"made/file"}, names...))
	s.drawTree(fetched, []string{"."}, fetchedNames[:2])
	s.write(leftOutKey, s.text("key"))
	s.write("/srv/control/source", s.text("source"))
	s.write("/srv/control/started", "1\n")
	for _, name := range []string{"pause", "sync", "systemctl"} {
		script, err := os.ReadFile("testdata/" + name + ".sh")
		require.NoError(t, err)
		s.write("/usr/local/bin/"+name, string(script))
	}
	require.NoError(t, os.Mkdir(s.root+"/.sandbox", 0o755)) // Its systemctl is not that of this machine.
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

func (s *scene) snapshot() snapshot { return takeSnapshot(s.t, s.root, s.watched...) }

// everywhere also has the copies on the host and on the controller.
func (s *scene) everywhere() snapshot {
	return takeSnapshot(s.t, s.root,
		append([]string{"/var/lib/certbook", "/var/backups", "/controller"}, s.watched...)...)
}

func (s *scene) command(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(s.t.Context(), s.certbook, append(args, "--yes", "--run-dir", "runs", "--ssh-config", "none")...)
	cmd.Dir = s.root + "/controller"
	cmd.Env = append(os.Environ(), "LC_ALL=C", "SSH_AUTH_SOCK=", "CERTBOOK_SANDBOX="+s.sandbox)
	return cmd
}

// writePlaybook writes the steps with a pause after each. A pause only reads, so it is no part of the run's changes.
func (s *scene) writePlaybook(drawn []step) {
	s.steps, s.playbook = drawn, []string{"drawn.yaml"}
	var steps []step
	for _, next := range drawn {
		steps = append(steps, next, step{"after_" + next.ID, "run-command", arguments{"argv": []string{"sh", "-c", "pause between; true"}, "read_only": true}})
		s.t.Logf("%s: %s %v", next.ID, next.Action, next.With)
	}
	late := []string{"sh", "-c", `test ! -e "$CERTBOOK_ROOT"/srv/control/fail`}
	steps = append(steps, step{"late", "run-command", arguments{"argv": late, "read_only": true}})
	playbook, err := json.Marshal(arguments{"version": 1, "name": "drawn", "plays": []arguments{{"name": "drawn", "hosts": "all", "steps": steps}}})
	require.NoError(s.t, err)
	s.write("/controller/drawn.yaml", string(playbook))
}

func (s *scene) pipe(name string) *os.File {
	require.NoError(s.t, os.RemoveAll(s.root+name))
	require.NoError(s.t, syscall.Mkfifo(s.root+name, 0o600))
	f, err := os.OpenFile(s.root+name, os.O_RDWR, 0)
	require.NoError(s.t, err)
	s.t.Cleanup(func() { f.Close() })
	return f
}

// start runs the playbook up to the ending of the scene.
func (s *scene) start() (said string, code int) {
	killAt := -1
	switch s.ending {
	case fails:
		s.write("/srv/control/fail", "")
	case isKilled:
		killAt = s.killAt
		s.write("/srv/control/pause-in-sync", "")
	case succeeds:
	}
	said, code = s.run(killAt, slices.Concat([]string{"run"}, s.playbook, s.flags)...)
	require.NotEqual(s.t, 2, code, "the playbook is refused")
	require.NoError(s.t, os.RemoveAll(s.root+"/srv/control/fail"))
	require.NoError(s.t, os.RemoveAll(s.root+"/srv/control/pause-in-sync"))
	return said, code
}

// run runs the program, and lets the second writer work in its pauses. It kills the program at the pause with the
// number killAt, and then returns the exit code -1.
func (s *scene) run(killAt int, args ...string) (said string, code int) {
	reached, answer := s.pipe("/srv/control/reached"), s.pipe("/srv/control/answer")
	var out bytes.Buffer
	cmd := s.command(args...)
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
		s.commandHasRun = point == "command" || s.commandHasRun && point != "between"
		if pause == killAt {
			s.judge.sawKill(s.snapshot())
			require.NoError(s.t, cmd.Process.Kill())
			<-ended
			fmt.Fprintln(answer, "stop")
			require.Eventually(s.t, func() bool { return hasEnded(caller) }, time.Minute, 10*time.Millisecond)
			s.hasKilledCommand = point != "between" && s.steps[done].Action == "run-command"
			s.judge.sawRun(s.snapshot(), s.hasKilledCommand)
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
	s.t.Logf("$ certbook %s\n%s", args, &out)
	return out.String(), cmd.ProcessState.ExitCode()
}

func hasEnded(pid string) bool {
	stat, err := os.ReadFile("/proc/" + pid + "/stat")
	return err != nil || bytes.Contains(stat, []byte(") Z "))
}

// routine matches what Certbook says about all files that it changes. That does not count as naming an exception.
var routine = regexp.MustCompile(
	`(?m)^ +(\S+ +\S+ +(changing|changed)|restored|wrote) .*$|the rollback undoes what has changed .*`)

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
