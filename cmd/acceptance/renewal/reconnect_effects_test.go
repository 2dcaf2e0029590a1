//go:build full

package renewal_test

import (
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"
	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

// countingSystemctl has the unit vpn, and adds a line to the file "restarts" for each restart.
const countingSystemctl = `#!/bin/sh
case $* in *vpn) ;; *) exec /bin/systemctl "$@" ;; esac
case $1 in
restart) sleep 0.1; awk '{ printf "%.f\n", $1 * 1000000 }' /proc/uptime >>DIR/restarts ;;
show)
	printf '%s\n' LoadState=loaded ActiveState=active SubState=exited Type=oneshot RemainAfterExit=yes
	awk '{ at = $1 } END { print "InvocationID=i" NR; print "ExecMainStartTimestampMonotonic=" (NR ? at : 1) }' DIR/restarts
esac
`

// These steps count their effects. Each follows a change of the file, so a later run does not repeat it.
const (
	ordersOnce   = "{id: order, action: run-command, when: steps.conf.changed, with: {argv: [sh, -c, 'echo >>DIR/orders'], undo: ['true']}}"
	joinsOnce    = "{id: join, action: run-command, when: steps.conf.changed, with: {argv: [sh, -c, 'echo >>DIR/joins'], creates: DIR/joins}}"
	restartsOnce = "{id: restart, action: restart-service, with: {name: vpn, reads: [DIR/conf-m1], daemon_reload: false}}"
	restartsSick = "{id: restart, action: restart-service, with: {name: vpn, reads: [DIR/conf-m1], daemon_reload: false, health_url: 'http://127.0.0.1:1/', wait: 1s}}"
	asksFirst    = "{id: ask, action: confirm, when: steps.conf.changed, with: {message: 'Go on?', unattended: pass}}"
	activates    = "{id: activate, action: run-command, when: steps.conf.changed, with: {argv: [sh, -c, 'echo >>DIR/active']}}"
)

// newCountingHost starts m1 for a playbook that writes a file, and then has these steps.
func newCountingHost(t *testing.T, reconnect string, steps []string) (farHosts, *cutter) {
	f := farHosts{t: t, dir: t.TempDir()}
	f.installSystemctl()
	server := hosttest.SSHD(t, hosttest.SSHDOptions{HostKeys: []string{"ed25519"}, Binds: map[string]string{"/usr/local/bin": f.dir}})
	c := newCutter(t, fmt.Sprintf("127.0.0.1:%d", server.Port))
	key, err := os.ReadFile(server.Dir + "/host_ed25519.pub")
	require.NoError(t, err)
	f.write("known", "[127.0.0.1]:* "+string(key))
	f.write("inventory.yaml", fmt.Sprintf("{version: 1, hosts: {m1: {address: 127.0.0.1}}, ssh: {user: root, known_hosts: [DIR/known], "+
		"reconnect: %s, port: %d, identity: [%s]}}", reconnect, c.Addr().(*net.TCPAddr).Port, server.Identity))
	play := playOnM1(slices.Concat([]string{writesConf}, steps, []string{activates})...)
	f.write("book.yaml", "{version: 1, name: book, plays: [{name: play, on_failure: stop, "+play+"}]}")
	return f, c
}

// withEffects adds a command and a restart to the renewal of a machine. f counts them.
func withEffects(t *testing.T, m clitest.Machine) (_ clitest.Machine, f farHosts) {
	f = farHosts{t: t, dir: m.Tree.Path("/usr/local/bin")}
	f.installSystemctl()
	f.write("effects.yaml", `{version: 1, name: effects, insert: [{at: after_host, steps: [
  {id: order, action: run-command, with: {argv: [sh, -c, 'echo >>DIR/orders'], harmless: true}},
  {id: vpn, action: restart-service, with: {name: vpn, reads: [/etc/kubernetes/admin.conf], daemon_reload: false}}]}]}`)
	m.Flags = append(m.Flags, "-f", f.path("effects.yaml"))
	return m, f
}

func (f farHosts) installSystemctl() {
	f.write("restarts", "")
	f.write("systemctl", countingSystemctl)
	require.NoError(f.t, os.Chmod(f.path("systemctl"), 0o700))
}

// runAtTerminal agrees to the plan, and answers no to a confirm step. It calls a function before each of these answers.
func (f farHosts) runAtTerminal(beforeYes, beforeNo func()) (code int, output string) {
	console, shown := clitest.OpenTerminal(f.t), &clitest.Output{}
	go func() { _, _ = io.Copy(shown, console.Keyboard) }() // It ends when the terminal is closed.
	run := clitest.Prepare(f.t, "run", f.path("book.yaml"), "-i", f.path("inventory.yaml"), "--run-dir", f.path("runs"), "--ssh-config", "none")
	run.Stdin = console.TTY
	run.Starts(f.t)
	isAsked := func(question string) bool {
		isShown := func() bool { return strings.Contains(run.Errors.String()+run.Out.String()+shown.String(), question) }
		require.Eventually(f.t, func() bool { return isShown() || run.Out.Ended.Load() }, 5*time.Minute, clitest.Tick)
		return isShown()
	}
	require.True(f.t, isAsked("Run this plan"), run.Errors.String())
	beforeYes()
	console.Types(f.t, "yes\n")
	if isAsked("Go on? [yes/no") {
		beforeNo()
		console.Types(f.t, "no\n")
	}
	return run.Ends(f.t), run.Errors.String()
}

func (f farHosts) effects() map[string]int {
	counts := map[string]int{}
	for _, name := range []string{"orders", "joins", "restarts", "active"} {
		counts[name] = strings.Count(f.read(name), "\n")
	}
	return counts
}

// atTheQuestion is the only point at which no bytes pass.
const atTheQuestion = -1

// TestReconnectChangesNothingButTheTime cuts short playbooks whenever one side of the connection begins to speak, and
// compares them with their uninterrupted run. The host returns at once, or only for the next unattended run.
func TestReconnectChangesNothingButTheTime(t *testing.T) {
	t.Parallel()
	for name, steps := range map[string][]string{
		"success": {joinsOnce, restartsOnce},
		"no":      {ordersOnce, asksFirst},
		"failure": {restartsSick},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, c := newCountingHost(t, "1m", steps)
			code, output := f.runAtTerminal(c.countAnew, func() {})
			want := uninterrupted{steps, code, f.effects()}
			require.Equal(t, name == "success", code == 0, output)
			require.Equal(t, name == "success", want.effects["active"] == 1)

			for i, at := range append([]int{atTheQuestion}, c.points()...) {
				isInSample := i%25 == 0 || os.Getenv("FAULTS") == "all"
				if !isInSample || at == atTheQuestion && name != "no" {
					continue
				}
				how := []cutKind{reset, unheard}
				t.Run(fmt.Sprintf("%d back", i), func(t *testing.T) { want.requireAfterCut(t, at, how[i/2%2], false) })
				t.Run(fmt.Sprintf("%d away", i), func(t *testing.T) { want.requireAfterCut(t, at, how[1-i/2%2], true) })
			}
		})
	}
}

// uninterrupted is how the run of some steps ends without a cut.
type uninterrupted struct {
	steps   []string
	code    int
	effects map[string]int
}

func (want uninterrupted) requireAfterCut(t *testing.T, at int, how cutKind, staysAway bool) {
	t.Parallel()
	f, c := newCountingHost(t, map[bool]string{false: "1m", true: "0s"}[staysAway], want.steps)
	code, output := f.runAtTerminal(func() {
		if c.countAnew(); at != atTheQuestion {
			c.after(at, how)
		}
	}, func() {
		if at == atTheQuestion {
			c.cut(how)
		}
	})
	c.countAnew()
	if hasNotBegun := code != 0 && f.read("conf-m1") == ""; hasNotBegun {
		require.False(t, strings.Contains(output, "is back"), output)
		return
	}
	asksUser := strings.Contains(output, "--again")
	if !staysAway && !asksUser {
		require.Equal(t, want.code, code, output)
	}
	if want.code != 0 {
		require.NotZero(t, code, output)
	}

	c.cut(reset) // By now, the host has given up on the old connection too.
	timer := f.run("--unattended")
	timer.Ends(t)
	output += timer.Errors.String()
	waitsForPerson := asksUser || staysAway && slices.Contains(want.steps, asksFirst)
	for name, count := range f.effects() {
		require.LessOrEqual(t, count, want.effects[name], "%s\n%s", name, output)
		require.True(t, count == want.effects[name] || waitsForPerson, "%s is missing\n%s", name, output)
	}
}
