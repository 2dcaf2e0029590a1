//go:build full

package renewal_test

import (
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

func (f farHosts) isBlockRunning() bool {
	return exec.Command("flock", "-n", f.path("running"), "true").Run() != nil
}

func TestResumeDoesNotKillACommandThatIsCalledDone(t *testing.T) {
	t.Parallel()
	onM2 := strings.Replace(blocksOrder, "action:", "on: m2, action:", 1)
	for machine, step := range map[string]string{"m1": blocksOrder, "m2": onM2} {
		t.Run(machine, func(t *testing.T) {
			f := newFarHosts(t, "0s", playOnM1(step, writesConf))
			run := f.run("--yes")
			f.awaitStart(run, 1)
			f.cutters[machine].cut(unheard)
			require.Equal(t, 5, run.Ends(t))

			refused := f.start("resume", "--yes", "--done", "m1/block")
			require.NotZero(t, refused.Ends(t))
			require.Contains(t, refused.Errors.String(), "still running on "+machine)
			require.True(t, f.isBlockRunning())
			require.NoFileExists(t, f.path("conf-m1"))

			kill := regexp.MustCompile(`sudo (kill -s TERM -- -\d+)`).FindStringSubmatch(refused.Errors.String())
			require.NotNil(t, kill, refused.Errors.String())
			require.NoError(t, exec.Command("sh", "-c", kill[1]).Run())
			require.Eventually(t, func() bool { return !f.isBlockRunning() }, clitest.Patience, clitest.Tick)
			require.Zero(t, f.start("resume", "--yes", "--done", "m1/block").Ends(t))
			require.Len(t, f.read("starts"), 1)
			require.Equal(t, "new", f.read("conf-m1"))
		})
	}
}

// awaitNotedEnd waits until the note of m1 has the end of its command, after the root directory and the pattern.
func (f farHosts) awaitNotedEnd() {
	const waits = "{id: wait, action: wait-for, with: {argv: [sh, -c, 'sed 1,2d /var/lib/certbook/unfinished-* | grep -qv ^running'], within: 1m}}"
	f.write("wait.yaml", "{version: 1, name: wait, plays: [{name: play, "+playOnM1(waits)+"}]}")
	require.Zero(f.t, f.start("run", f.path("wait.yaml"), "-i", f.path("direct.yaml"), "--yes").Ends(f.t))
}

func TestANewRunAfterACommandWithCreatesWasCutOff(t *testing.T) {
	t.Parallel()
	const step = "{id: block, action: run-command, with: {argv: [sh, DIR/block], creates: DIR/starts, undo: ['true']}}"
	for name, c := range map[string]struct {
		cut       cutKind
		meanwhile func(f farHosts)
		want      string // the content of the file, to which each start adds a line
	}{
		"it was ended":        {reset, farHosts.awaitNotedEnd, "\n\n"},
		"it is still running": {unheard, func(farHosts) {}, "\n\n"},
		"it has succeeded":    {unheard, func(f farHosts) { f.write("open", ""); f.awaitNotedEnd() }, "\n"},
		"its file is mended":  {reset, func(f farHosts) { f.awaitNotedEnd(); f.write("starts", "!") }, "!"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFarHosts(t, "0s", playOnM1(step))
			first := f.run("--yes")
			f.awaitStart(first, 1)
			f.cutters["m1"].cut(c.cut)
			require.Equal(t, 5, first.Ends(t))
			c.meanwhile(f)

			second := f.run("--yes", "--break-lock")
			f.awaitStart(second, len(c.want))
			f.write("open", "")
			require.Zero(t, second.Ends(t), second.Errors.String())
			require.Zero(t, f.run("--yes").Ends(t))
			require.Equal(t, c.want, f.read("starts"))
		})
	}
}

func TestANewRunAfterCertbookWasKilledDuringALocalCommand(t *testing.T) {
	t.Parallel()
	const step = "{id: block, action: run-command, with: {argv: [sh, DIR/block], stdin: go, creates: /starts, harmless: true}}"
	for mended, want := range map[string]string{"": "\n\n", "!": "!"} {
		f := farHosts{t: t, dir: t.TempDir()}
		f.write("block", "cat >/dev/null\n"+blockScript) // It gets its input once Certbook has made sure that it will be ended.
		f.write("book.yaml", "{version: 1, name: book, plays: [{name: play, hosts: all, steps: ["+step+"]}]}")
		args := []string{"run", f.path("book.yaml"), "--root", f.dir, "--yes"}
		first := f.start(args...)
		f.awaitStart(first, 1)
		require.NoError(t, first.Process.Signal(syscall.SIGKILL))
		require.Eventually(t, func() bool {
			return exec.Command("sh", "-c", `sed 1,2d "$1"/unfinished-* | grep -qv ^running`, "sh", f.path("var/lib/certbook")).Run() == nil
		}, clitest.Patience, clitest.Tick)
		if mended != "" {
			f.write("starts", mended)
		}
		f.write("open", "")
		require.Zero(t, f.start(args...).Ends(t))
		require.Equal(t, want, f.read("starts"))
	}
}
