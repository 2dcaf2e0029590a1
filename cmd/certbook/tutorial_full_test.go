//go:build full

package main

import (
	"io"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"certbook/actions/node/nodetest"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// tutorialDir is where the reader of docs/tutorial.md keeps the sandbox.
const tutorialDir = "/tmp/tutorial"

var (
	tutorialBlock = regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)^```$")
	tutorialRunID = regexp.MustCompile(`\d{8}T\d{6}Z-[0-9a-f]{6}`)
	tutorialTime  = regexp.MustCompile(`\d{4}-\d\d-\d\d|about \d+ seconds|\b\d+ms\b`) // These vary too.
)

// tutorialReader does what docs/tutorial.md tells its reader to do.
type tutorialReader struct {
	dir   string            // The directory that stands in for tutorialDir.
	setup string            // The lines that prepare the second terminal.
	runs  map[string]string // The IDs of the real runs, by the IDs that the page shows.
	exits []int             // The exit codes of the commands so far.
}

// TestTutorial follows docs/tutorial.md from top to bottom. It saves the documents of the page, and
// types its commands on a terminal. They must print what the page shows.
func TestTutorial(t *testing.T) {
	t.Parallel()
	reader := tutorialReader{dir: filepath.Join(t.TempDir(), "tutorial"), runs: map[string]string{}}
	page := strings.ReplaceAll(nodetest.Text(t, "../../docs/tutorial.md"), tutorialDir, reader.dir)
	for _, block := range tutorialBlock.FindAllStringSubmatch(page, -1) {
		switch language, text := block[1], block[2]; language {
		case "sh":
			reader.setup += text
		case "yaml":
			firstLine, _, _ := strings.Cut(text, "\n")
			name, named := strings.CutPrefix(firstLine, "# ")
			require.True(t, named, "a document must have its name in the first line:\n%s", text)
			nodetest.Put(t, filepath.Join(reader.dir, name), text, 0o600)
		case "console":
			for _, example := range strings.Split("\n"+text, "\n$ ")[1:] {
				command, shown, _ := strings.Cut(example, "\n")
				reader.follows(t, command, shown)
			}
		default:
			t.Fatalf("this test cannot follow the block:\n%s", block[0])
		}
	}
	// Only the first check, the interrupted run and the status after it do not end with 0.
	require.Equal(t, []int{3, 0, 0, 0, 130, 3, 0, 0, 0, 0, 0, 0, 0}, reader.exits)
}

// follows runs one command of the page, and compares its output with what the page shows.
func (r *tutorialReader) follows(t *testing.T, command, shown string) {
	t.Helper()
	if strings.HasPrefix(command, "certbook demo ") {
		demo := start(t, strings.Fields(command)[1:]...)
		demo.stdout.waits(t, "Ctrl-C stops them.\n")
		t.Cleanup(func() {
			demo.interrupts(t, syscall.SIGINT)
			require.Zero(t, demo.ends(t))
		})
		requireShown(t, command, shown, demo.stdout.String())
		return
	}
	command = tutorialRunID.ReplaceAllStringFunc(command, func(id string) string { return r.runs[id] })
	if before, after, interrupted := strings.Cut(shown, "^C\n"); interrupted {
		// A real Ctrl-C would arrive at another step each time.
		command = "certbook-cut stop 'step-changed m2/renew'" + strings.TrimPrefix(command, "certbook")
		shown = before + after
	}
	printed := r.types(t, command, strings.Contains(shown, "[yes/no] yes"))
	requireShown(t, command, shown, printed)
	if id := tutorialRunID.FindString(shown); id != "" && r.runs[id] == "" {
		r.runs[id] = tutorialRunID.FindString(printed)
	}
}

// types runs a command in a shell on a terminal, and returns what the terminal shows.
func (r *tutorialReader) types(t *testing.T, command string, answerYes bool) string {
	t.Helper()
	terminal := openTerminal(t)
	require.NoError(t, unix.IoctlSetWinsize(int(terminal.tty.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: 100}))
	shell := exec.CommandContext(t.Context(), "sh", "-ec", r.setup+"exec "+command)
	shell.Stdin = terminal.tty
	shell.Stdout = terminal.tty
	shell.Stderr = terminal.tty
	require.NoError(t, shell.Start())
	require.NoError(t, terminal.tty.Close())

	var screen output
	go func() {
		_, _ = io.Copy(&screen, terminal.keyboard) // Reading ends with an error when the command has ended.
		screen.ended.Store(true)
	}()
	if answerYes {
		screen.waits(t, "[yes/no] ")
		terminal.types(t, "yes\n")
	}
	require.Eventually(t, screen.ended.Load, patience, tick, "%s does not end", command)
	if err := shell.Wait(); err != nil {
		require.ErrorAs(t, err, new(*exec.ExitError))
	}
	r.exits = append(r.exits, shell.ProcessState.ExitCode())
	return screen.String()
}

// requireShown compares the output of a command with a page's, in which a line with "..." stands for
// any text. Line breaks, IDs, dates and durations may differ.
func requireShown(t *testing.T, command, shown, printed string) {
	t.Helper()
	plain := func(text string) string {
		text = strings.Join(strings.Fields(text), " ")
		return tutorialTime.ReplaceAllString(varies.ReplaceAllString(text, "~"), "~")
	}
	var parts []string
	for _, part := range regexp.MustCompile(`(?m)^\.\.\.$`).Split(shown, -1) {
		parts = append(parts, regexp.QuoteMeta(plain(part)))
	}
	matches := regexp.MustCompile("^" + strings.Join(parts, ".*") + "$").MatchString(plain(printed))
	require.True(t, matches, "$ %s\nThe page shows:\n%s\nThe command printed:\n%s", command, shown, printed)
}
