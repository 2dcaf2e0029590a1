// Package gates_test tests the steps that hold a run back: windows, postponements, questions and approvals.
//
// To try another build, such as a release, name it:
//
//	go test -tags full ./cmd/acceptance/gates -program /usr/local/bin/certbook
package gates_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

var program = flag.String("program", "", "the `path` of the program to test, instead of this source")

func TestMain(m *testing.M) { clitest.Main(m, nil) }

// site is a directory with two clusters. canary.yaml has the hosts m1 and m2, and production.yaml has p1.
type site struct {
	*testing.T
	dir string
}

var both = []string{"m1", "m2"}

func newSite(t *testing.T) site {
	t.Helper()
	s := site{t, t.TempDir()}
	for cluster, hosts := range map[string][]string{"canary": {"m1", "m2"}, "production": {"p1"}} {
		inventory := "version: 1\ngroups: {masters: {hosts: [" + strings.Join(hosts, ", ") + "]}}\nhosts:\n"
		for _, host := range hosts {
			require.NoError(t, os.Mkdir(s.path(host), 0o700))
			inventory += fmt.Sprintf("  %s: {connection: local, root: %s}\n", host, s.path(host))
		}
		s.write(cluster+".yaml", inventory)
	}
	return s
}

func (s site) path(name string) string { return filepath.Join(s.dir, name) }

func (s site) write(name, text string) {
	s.Helper()
	require.NoError(s, os.WriteFile(s.path(name), []byte(text), 0o600))
}

// changed returns the hosts that have a file.
func (s site) changed(file string) (hosts []string) {
	for _, host := range []string{"m1", "m2", "p1"} {
		if _, err := os.Stat(s.path(host + "/" + file)); err == nil {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// prepare returns a process for a command line whose words have no spaces.
func (s site) prepare(line string) *clitest.Process {
	s.Helper()
	p := clitest.Prepare(s.T, strings.Fields(line)...)
	if *program != "" {
		p.Path = *program
	}
	p.Dir = s.dir
	p.Env = append(os.Environ(), "CERTBOOK_RUN_DIR="+s.path("runs"))
	s.Log("$ certbook " + line)
	return p
}

// run runs a command without a terminal, and returns its exit code and all that it has printed.
func (s site) run(line string) (code int, said string) {
	s.Helper()
	p := s.prepare(line)
	p.Starts(s.T)
	return p.Ends(s.T), p.Out.String() + p.Errors.String()
}

// onTerminal starts a command that reads from a terminal.
func (s site) onTerminal(line string) (*clitest.Process, *clitest.Terminal) {
	s.Helper()
	p, terminal := s.prepare(line), clitest.OpenTerminal(s.T)
	p.Stdin = terminal.TTY
	p.Starts(s.T)
	return p, terminal
}

// answer runs a command on a terminal. It agrees to the plan, and gives the same answer to all other questions.
func (s site) answer(line, answer string) (code int, said string) {
	s.Helper()
	p, terminal := s.onTerminal(line)
	answered := ""
	for deadline := time.Now().Add(clitest.Patience); !p.Errors.Ended.Load() && time.Now().Before(deadline); time.Sleep(clitest.Tick) {
		switch text := p.Errors.String(); {
		case text == answered:
		case strings.HasSuffix(text, "Run this plan? [yes/no] "):
			terminal.Types(s.T, "yes\n")
			answered = text
		case strings.HasSuffix(text, "[yes/no] "):
			terminal.Types(s.T, answer+"\n")
			answered = text
		}
	}
	return p.Ends(s.T), p.Out.String() + p.Errors.String()
}

var advice = regexp.MustCompile(`(?m)^(?:next: .*: |  |when that is fixed, continue: )certbook (.*)$`)

// advised returns the first command that an output advises. If it advises none, the same command is to be repeated.
func advised(said, same string) string {
	if match := advice.FindStringSubmatch(said); match != nil {
		return match[1]
	}
	return same
}
