//go:build full

// Package suggestions_test tests the commands that Certbook suggests.
package suggestions_test

import (
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"
	"certbook/schema/advice"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestMain(m *testing.M) { clitest.Main(m, nil) }

// site is a sandbox whose certificates are due. Its commands start in the directory of the sandbox.
type site struct{ clitest.Sandbox }

func newSite(t *testing.T) site {
	t.Helper()
	t.Parallel()
	return site{clitest.NewSandbox(t, 10*nodetest.Day, func(string) {})}
}

func (s site) write(name, text string) {
	s.Helper()
	require.NoError(s, os.WriteFile(filepath.Join(s.Dir, name), []byte(text), 0o600))
}

func (s site) prepare(line string) *clitest.Process {
	s.Helper()
	s.Log("$ certbook " + line)
	p := clitest.Prepare(s.T, advice.Words(line).List()...)
	p.Dir = s.Dir
	p.Env = append(os.Environ(), "CERTBOOK_RUN_DIR="+s.Runs, "NO_COLOR=1")
	return p
}

// run returns all that a command prints without a terminal.
func (s site) run(line string) string {
	s.Helper()
	p := s.prepare(line)
	p.Starts(s.T)
	p.Ends(s.T)
	return p.Out.String() + p.Errors.String()
}

// onTerminal returns all that a command prints on a terminal with so many columns.
func (s site) onTerminal(columns uint16, line string) string {
	s.Helper()
	p, terminal := s.prepare(line), clitest.OpenTerminal(s.T)
	require.NoError(s, unix.IoctlSetWinsize(int(terminal.TTY.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 50, Col: columns}))
	p.Stdout, p.Stderr = terminal.TTY, terminal.TTY
	p.Starts(s.T)
	require.NoError(s, terminal.TTY.Close())
	text, _ := io.ReadAll(terminal.Keyboard) // It ends with an error when the command has closed the terminal.
	p.Ends(s.T)
	s.Log(string(text))
	return strings.ReplaceAll(string(text), "\r\n", "\n")
}

var runID = regexp.MustCompile(`\d{8}T\d{6}Z-[0-9a-f]+`)
