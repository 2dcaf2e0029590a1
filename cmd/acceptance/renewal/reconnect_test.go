//go:build full

package renewal_test

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"
	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

// farHosts are m1 and m2, each with a real sshd behind a cutter. Their commands share one directory with the test.
type farHosts struct {
	t       *testing.T
	dir     string
	servers map[string]*hosttest.Server
	cutters map[string]*cutter
}

// blockScript notes that it has started, and waits until the file "open" exists. It fails if another copy is running.
const blockScript = `exec 8>DIR/running; flock -n 8 || exit 9
echo >>DIR/starts
until [ -e DIR/open ]; do sleep 0.1; done
echo >>DIR/ends
`

// These are steps and hooks for the playbooks of the tests.
const (
	writesConf  = "{id: conf, action: write-file, with: {dest: 'DIR/conf-${host.name}', text: new}}"
	blocksQuery = "{id: block, action: run-command, with: {argv: [sh, DIR/block], read_only: true}}"
	blocksOrder = "{id: block, action: run-command, with: {argv: [sh, DIR/block], undo: ['true']}}"
	blocksSafe  = "{id: block, action: run-command, with: {argv: [sh, DIR/block], creates: DIR/ends, undo: ['true']}}"
	fails       = "{id: fail, action: run-command, with: {argv: ['false'], read_only: true}}"
)

func playOnM1(steps ...string) string { return "hosts: m1, steps: [" + strings.Join(steps, ", ") + "]" }

// newFarHosts starts the hosts, and writes a playbook with one play.
func newFarHosts(t *testing.T, reconnect, play string) farHosts {
	t.Helper()
	t.Parallel()
	f := farHosts{t, t.TempDir(), map[string]*hosttest.Server{}, map[string]*cutter{}}
	relayed := "version: 1\nssh: {user: root, known_hosts: [DIR/known], reconnect: " + reconnect + "}\nhosts:\n"
	direct := relayed
	for _, name := range []string{"m1", "m2"} {
		server := hosttest.SSHD(t, hosttest.SSHDOptions{HostKeys: []string{"ed25519"}})
		c := newCutter(t, fmt.Sprintf("127.0.0.1:%d", server.Port))
		f.servers[name], f.cutters[name] = server, c
		const entry = "  %s: {address: 127.0.0.1, ssh: {port: %d, identity: [%s]}}\n"
		relayed += fmt.Sprintf(entry, name, c.Addr().(*net.TCPAddr).Port, server.Identity)
		direct += fmt.Sprintf(entry, name, server.Port, server.Identity)
		key, err := os.ReadFile(server.Dir + "/host_ed25519.pub")
		require.NoError(t, err)
		f.write("known", f.read("known")+"[127.0.0.1]:* "+string(key))
	}
	f.write("inventory.yaml", relayed)
	f.write("direct.yaml", direct)
	f.write("block", blockScript)
	f.write("book.yaml", "{version: 1, name: book, plays: [{name: play, "+play+"}]}")
	return f
}

func (f farHosts) path(name string) string { return filepath.Join(f.dir, name) }

func (f farHosts) write(name, text string) {
	require.NoError(f.t, os.WriteFile(f.path(name), []byte(strings.ReplaceAll(text, "DIR", f.dir)), 0o600))
}

// read returns "" for a missing file.
func (f farHosts) read(name string) string {
	text, _ := os.ReadFile(f.path(name))
	return string(text)
}

func (f farHosts) start(args ...string) *clitest.Process {
	return clitest.Start(f.t, append(args, "--run-dir", f.path("runs"), "--ssh-config", "none")...)
}

func (f farHosts) run(flags ...string) *clitest.Process {
	return f.start(append([]string{"run", f.path("book.yaml"), "-i", f.path("inventory.yaml")}, flags...)...)
}

// awaitStart waits until blockScript has started so often.
func (f farHosts) awaitStart(run *clitest.Process, times int) {
	f.t.Helper()
	isDecided := func() bool { return len(f.read("starts")) >= times || run.Out.Ended.Load() }
	require.Eventually(f.t, isDecided, clitest.Patience, clitest.Tick)
	require.Len(f.t, f.read("starts"), times, run.Errors.String())
}

// takeAway cuts m1 off while blockScript runs.
func (f farHosts) takeAway(run *clitest.Process) (bringBack func()) {
	f.awaitStart(run, 1)
	address := f.cutters["m1"].redirect("")
	f.cutters["m1"].cut(reset)
	return func() {
		f.write("open", "")
		f.cutters["m1"].redirect(address)
	}
}

func TestReconnectRepeatsAfterTheFirstCopyHasEnded(t *testing.T) {
	t.Parallel()
	onM2 := strings.Replace(blocksSafe, "action:", "on: m2, action:", 1)
	for name, step := range map[string]string{"query": blocksQuery, "creates": blocksSafe, "on": onM2} {
		for _, how := range []cutKind{reset, unheard} {
			t.Run(name+" "+string(how), func(t *testing.T) {
				f := newFarHosts(t, "1m", playOnM1(writesConf, step))
				run := f.run("--yes")
				f.awaitStart(run, 1)
				f.cutters["m1"].cut(how)
				f.cutters["m2"].cut(how)
				f.awaitStart(run, 2)
				f.write("open", "")
				require.Zero(t, run.Ends(t))
				require.Len(t, f.read("ends"), 1)
				require.Regexp(t, `(?s)the connection to m1 was lost.*m1 is back`, run.Errors.String())
				require.Contains(t, run.Errors.String(), "for up to 60s") // The second host only gets the rest of that time.
				require.NotContains(t, run.Errors.String(), "lock lost")
			})
		}
	}
}

func TestAQueryThatTimesOutShowsItsLastOutput(t *testing.T) {
	f := newFarHosts(t, "1m", playOnM1(strings.Replace(blocksQuery, "action:", "timeout: 5s, action:", 1)))
	f.write("block", "echo blocked; exec sleep 300")
	run := f.run("--yes")
	require.Equal(t, 1, run.Ends(t))
	require.Contains(t, run.Errors.String(), "its last output: blocked")
}

func TestReconnectToAnIdleHost(t *testing.T) {
	f := newFarHosts(t, "1m", "hosts: all, serial: 1, steps: ["+writesConf+", "+blocksOrder+"]")
	run := f.run("--yes")
	f.awaitStart(run, 1)
	f.cutters["m2"].cut(unheard)
	f.write("open", "")
	require.Zero(t, run.Ends(t))
	require.Len(t, f.read("starts"), 2)
	require.Equal(t, "new", f.read("conf-m2"))
}

func TestReconnectDuringARollback(t *testing.T) {
	const edits = "{id: edit, action: run-command, with: {argv: [touch, DIR/made], creates: DIR/made, undo: [sh, DIR/block]}}"
	f := newFarHosts(t, "1m", playOnM1(writesConf, edits, fails))
	run := f.run("--yes")
	f.awaitStart(run, 1)
	f.cutters["m1"].cut(unheard)
	f.awaitStart(run, 2)
	f.write("open", "")
	require.Equal(t, 1, run.Ends(t))
	require.NoFileExists(t, f.path("conf-m1"))
}

func TestReconnectRepeatsTheUndoOfALaterRollback(t *testing.T) {
	f := newFarHosts(t, "1m", playOnM1("{id: order, action: run-command, with: {argv: ['true'], undo: [sh, DIR/block]}}"))
	require.Zero(t, f.run("--yes").Ends(t))
	runs, err := filepath.Glob(f.path("runs/[0-9]*"))
	require.NoError(t, err)
	rollback := f.start("rollback", filepath.Base(runs[0]), "--yes")
	f.awaitStart(rollback, 1)
	f.cutters["m1"].cut(reset)
	f.awaitStart(rollback, 2)
	f.write("open", "")
	require.Zero(t, rollback.Ends(t))
}

func TestReconnectIsNotNeededAfterAShortSilence(t *testing.T) {
	f := newFarHosts(t, "1m", playOnM1(writesConf, "{id: wait, action: wait-for, with: {argv: [sh, DIR/block], within: 10s}}"))
	run := f.run("--yes")
	f.awaitStart(run, 1)
	f.cutters["m1"].pauseAfter(0, 25*time.Second)
	f.write("open", "")
	require.Zero(t, run.Ends(t))
	require.NotContains(t, run.Errors.String(), "was lost")
}

func TestReconnectAsksWhereAResumeWould(t *testing.T) {
	const daemon = "{id: daemon, action: run-command, with: {argv: [sh, DIR/daemon], undo: ['true']}}"
	f := newFarHosts(t, "1m", playOnM1(daemon, blocksOrder))
	f.write("daemon", `setsid timeout 300 sh -c 'until [ -e DIR/ends ]; do sleep 0.1; done; echo >DIR/alive' >/dev/null 2>&1 &`)
	run := f.run("--yes")
	f.awaitStart(run, 1)
	f.cutters["m1"].cut(unheard)
	require.Equal(t, 5, run.Ends(t))
	require.Regexp(t, `(?s)--done m1/block.*--again m1/block`, run.Errors.String())
	require.NoError(t, exec.Command("flock", "-n", f.path("running"), "true").Run(), "the command has ended")
	require.NotZero(t, f.run("--unattended").Ends(t))
	require.Len(t, f.read("starts"), 1)

	resumed := f.start("resume", "--yes", "--again", "m1/block")
	f.awaitStart(resumed, 2)
	f.write("open", "")
	require.Zero(t, resumed.Ends(t))
	require.Eventually(t, func() bool { return f.read("alive") != "" }, time.Minute, clitest.Tick, "the daemon stays")
}

func TestReconnectDoesNotLoop(t *testing.T) {
	t.Parallel()
	for tries, step := range map[int]string{2: blocksSafe, 5: blocksQuery} {
		t.Run(fmt.Sprint(tries), func(t *testing.T) {
			f := newFarHosts(t, "1m", playOnM1(writesConf, step))
			run := f.run("--yes")
			for try := 1; try <= tries; try++ {
				f.awaitStart(run, try)
				f.cutters["m1"].cut(reset)
			}
			require.Equal(t, 5, run.Ends(t))
			require.Len(t, f.read("starts"), tries)
			require.Equal(t, step == blocksSafe, strings.Contains(run.Errors.String(), "--again m1/block"))
		})
	}
}

func TestReconnectStopsAfterASecondController(t *testing.T) {
	f := newFarHosts(t, "5m", playOnM1(writesConf, blocksQuery, fails))
	f.write("other.yaml", "{version: 1, name: other, plays: [{name: play, "+playOnM1(strings.Replace(writesConf, "new", "other", 1))+"}]}")
	run := f.run("--yes")
	bringBack := f.takeAway(run)
	other := clitest.Start(t, "run", f.path("other.yaml"), "-i", f.path("direct.yaml"), "--yes", "--break-lock",
		"--run-dir", t.TempDir(), "--ssh-config", "none")
	require.Zero(t, other.Ends(t))

	bringBack()
	require.Equal(t, 5, run.Ends(t))
	require.Contains(t, run.Errors.String(), "another run may have worked there")
	require.NotContains(t, run.Errors.String(), "certbook resume", "it would trust the file that the other run has replaced")
	require.Len(t, f.read("starts"), 1)
	require.Equal(t, "other", f.read("conf-m1"))
}

func TestReconnectRefusesAnotherMachine(t *testing.T) {
	f := newFarHosts(t, "1h", playOnM1(writesConf, blocksQuery))
	run := f.run("--yes")
	f.takeAway(run)
	f.cutters["m1"].redirect(fmt.Sprintf("127.0.0.1:%d", f.servers["m2"].Port)) // Its key is trusted, too.
	require.Equal(t, 5, run.Ends(t))
	require.Contains(t, run.Errors.String(), "THE HOST KEY HAS CHANGED")
}

func TestReconnectWaitsAsLongAsItsStepUntilCtrlC(t *testing.T) {
	f := newFarHosts(t, "1s", playOnM1(writesConf, "{id: wait, action: wait-for, with: {argv: [sh, DIR/block], within: 50m}}"))
	run := f.run("--yes")
	f.takeAway(run)
	run.Errors.Waits(t, "for up to 50m")
	run.Interrupts(t, syscall.SIGINT)
	require.NotZero(t, run.Ends(t))
	require.Contains(t, run.Errors.String(), "the wait for it was interrupted")
}

func TestReconnectInTheCheckOfATimer(t *testing.T) {
	f := newFarHosts(t, "1m", playOnM1(blocksQuery, writesConf))
	f.write("block", "echo >>DIR/starts; until [ -e DIR/open ]; do sleep 0.1; done")
	run := f.run("--unattended")
	f.awaitStart(run, 1)
	f.cutters["m1"].cut(reset)
	f.write("open", "")
	require.Zero(t, run.Ends(t))
	require.Equal(t, "new", f.read("conf-m1"))
}

func TestReconnectGivesUpAndATimerResumes(t *testing.T) {
	const gate = `{id: frozen, action: run-command, on: controller, with: {argv: [cat, DIR/frozen], read_only: true, log_output: true}},
  {id: gate, action: assert, with: {that: '${steps.frozen.stdout == ""}', message: frozen, attention: true}}`
	const mutes = "{id: mute, action: run-command, on: controller, with: {argv: [sh, -c, 'echo >>DIR/mutes'], harmless: true}}"
	const finally = `, finally: [
  {id: enable, action: run-command, on: controller, with: {argv: [touch, DIR/enabled], harmless: true}},
  {id: tell, action: run-command, on: controller, on_error: warn, with: {argv: [touch, DIR/told], harmless: true}}]`
	blocksRun := strings.Replace(blocksQuery, "action:", "when: '!run.dry', action:", 1)
	f := newFarHosts(t, "1s", playOnM1(gate, writesConf, mutes, blocksRun)+finally)
	f.write("frozen", "")
	run := f.run("--unattended")
	bringBack := f.takeAway(run)
	require.Equal(t, 5, run.Ends(t))
	require.FileExists(t, f.path("told"))
	require.Contains(t, run.Out.String(), "failed at step block")
	require.Contains(t, run.Errors.String(), "enable on controller: it waits for the resume")

	bringBack()
	f.write("frozen", "yes")
	f.run("--unattended").Ends(t)
	require.NoFileExists(t, f.path("enabled"))

	f.write("frozen", "")
	require.Zero(t, f.run("--unattended").Ends(t))
	require.FileExists(t, f.path("enabled"))
	require.Len(t, f.read("mutes"), 2)
}

// TestReconnectBetweenAKeyAndItsCertificate cuts a renewal off after it has renamed only the first of its new files.
func TestReconnectBetweenAKeyAndItsCertificate(t *testing.T) {
	t.Parallel()
	m, c := behind(t, clitest.Remote(t, clitest.DueMaster(t, "1.34.3")))
	torn := filepath.Join(t.TempDir(), "torn")
	slowMove := `#!/bin/sh
[ "$3" = /etc/kubernetes/pki/ ] && [ ! -e TORN ] || exec /bin/mv "$@"
/bin/mv "$5" "$3" && touch TORN && sleep 300
`
	require.NoError(t, os.WriteFile(m.Tree.Path("/usr/local/bin/mv"), []byte(strings.ReplaceAll(slowMove, "TORN", torn)), 0o755))
	go func() {
		for ; t.Context().Err() == nil; time.Sleep(clitest.Tick) {
			if _, err := os.Stat(torn); err == nil {
				c.cut(unheard)
				return
			}
		}
	}()
	requireSurvives(t, m)
}

func TestReconnectRefusesACloneOfTheHost(t *testing.T) {
	f := newFarHosts(t, "1h", "hosts: all, serial: 1, steps: ["+writesConf+", "+blocksQuery+"]")
	key, err := os.ReadFile(f.servers["m1"].Dir + "/host_ed25519")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(f.servers["m2"].Dir+"/host_ed25519", key, 0o600)) // sshd reads it for each connection.
	require.NoError(t, os.Remove(f.servers["m2"].Dir+"/host_ed25519.pub"))
	own, other := f.servers["m1"].Identity, f.servers["m2"].Identity
	f.write("inventory.yaml", strings.NewReplacer(own, own+", "+other, other, own+", "+other).Replace(f.read("inventory.yaml")))
	run := f.run("--yes")
	f.awaitStart(run, 1)
	ofM1 := f.cutters["m1"].redirect(fmt.Sprintf("127.0.0.1:%d", f.servers["m2"].Port))
	f.cutters["m2"].redirect(ofM1)
	f.cutters["m2"].cut(reset)
	f.cutters["m1"].cut(reset)
	require.Equal(t, 5, run.Ends(t))
	require.Contains(t, run.Errors.String(), "the address of m1 now leads to another machine, m2")

	f.write("open", "")
	resumed := f.start("resume", "--yes")
	require.NotZero(t, resumed.Ends(t))
	require.Contains(t, resumed.Errors.String(), "now leads to another machine")
	require.Len(t, f.read("starts"), 1)
}

func TestReconnectAdvisesAResumeAfterALostDrain(t *testing.T) {
	f := newFarHosts(t, "1s", playOnM1("{place: before_host}", writesConf)+", finally: [{place: always_after_host}]")
	f.write("drain.yaml", `{version: 1, insert: [
  {at: before_host, steps: [{id: drain, action: run-command, with: {argv: [sh, DIR/block], harmless: true}}]},
  {at: always_after_host, steps: [{id: uncordon, action: run-command, with: {argv: [touch, DIR/uncordoned], harmless: true}}]}]}`)
	run := f.run("--yes", "-f", f.path("drain.yaml"))
	bringBack := f.takeAway(run)
	require.Equal(t, 1, run.Ends(t))
	require.Contains(t, run.Errors.String(), "finish the run: certbook resume")
	require.NotContains(t, run.Errors.String(), "certbook run")

	bringBack()
	require.Zero(t, f.start("resume", "--yes").Ends(t))
	require.FileExists(t, f.path("uncordoned"))
}

func TestRollbackTakesOverALockWithAnotherNameForItsHost(t *testing.T) {
	f := newFarHosts(t, "1s", playOnM1(writesConf))
	require.Zero(t, f.run("--yes").Ends(t))
	f.write("theirs.yaml", strings.Replace(f.read("direct.yaml"), "m1:", "node1:", 1))
	f.write("other.yaml", "{version: 1, name: other, plays: [{name: play, hosts: node1, steps: ["+blocksQuery+", "+writesConf+"]}]}")
	other := clitest.Start(t, "run", f.path("other.yaml"), "-i", f.path("theirs.yaml"), "--yes", "--run-dir", t.TempDir(), "--ssh-config", "none")
	f.awaitStart(other, 1)
	other.Interrupts(t, syscall.SIGKILL)
	other.Ends(t)

	runs, err := filepath.Glob(f.path("runs/2*"))
	require.NoError(t, err)
	rollback := f.start("rollback", filepath.Base(runs[0]), "--yes")
	require.Zero(t, rollback.Ends(t), rollback.Errors.String())
	require.Contains(t, rollback.Errors.String(), "lock taken over")
	require.NoFileExists(t, f.path("conf-m1"))
}

func TestReconnectKeepsTheJumpHost(t *testing.T) {
	f := newFarHosts(t, "1m", playOnM1(writesConf, blocksQuery))
	jump, own := f.servers["m2"], f.servers["m1"].Identity
	f.write("inventory.yaml", strings.Replace(f.read("inventory.yaml"), own+"]", fmt.Sprintf("%s, %s], jump: ['root@127.0.0.1:%d']", own, jump.Identity, jump.Port), 1))
	logins := func() int {
		log, err := os.ReadFile(jump.Log)
		require.NoError(t, err)
		return strings.Count(string(log), "Accepted publickey")
	}
	run := f.run("--yes")
	f.awaitStart(run, 1)
	before := logins()
	require.Positive(t, before)
	f.cutters["m1"].cut(reset)
	f.awaitStart(run, 2)
	require.Equal(t, before, logins())
	f.write("open", "")
	require.Zero(t, run.Ends(t))
}
