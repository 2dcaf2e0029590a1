// Package clitest has what the tests below cmd/acceptance share: ways to run certbook, and sandboxes and
// nodes to run it on. A helper that only one of those packages needs belongs in that package.
//
// The helpers that need the real kubeadm or sshd are only compiled with the build tag "full".
package clitest

import (
	"fmt"
	"maps"
	"os"
	"testing"

	"certbook/cmd/internal/cli"
	"certbook/engine/host/hosttest"

	"github.com/rogpeppe/go-internal/testscript"
)

// SandboxEnv is the environment variable with the directory in which an inventory may set root directories.
const SandboxEnv = "CERTBOOK_SANDBOX"

// Programs maps the name of a program to its main function, which returns the exit code.
type Programs map[string]func() int

// Main is the TestMain of a package that tests the command line. It puts the test binary into the PATH as
// certbook and as each of the extra programs, so that no test has to build anything.
func Main(m *testing.M, extra Programs) {
	// A sandbox starts the test binary by its own path, to emulate kubeadm and other programs.
	if len(os.Args) > 1 && os.Args[1] == "demo-emulate" {
		os.Exit(cli.Main(""))
	}
	isolate()
	hosttest.Together(4)

	programs := Programs{
		"certbook":        func() int { return cli.Main("") },
		"certbook-mortal": killedAtPoint,
		"certbook-cut":    cutShort,
	}
	maps.Copy(programs, extra)
	commands := map[string]func(){}
	for name, program := range programs {
		commands[name] = func() { os.Exit(program()) }
	}
	testscript.Main(ownEnvironment{m}, commands)
}

// ownEnvironment runs the tests with a temporary run directory, and without the language, the terminal
// and the SSH agent of the user.
type ownEnvironment struct{ *testing.M }

// Run implements testscript.TestingM.
func (m ownEnvironment) Run() int {
	dir, err := os.MkdirTemp("", "certbook-runs-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	os.Setenv("CERTBOOK_RUN_DIR", dir)
	os.Setenv(SandboxEnv, os.TempDir())
	os.Setenv("LC_ALL", "C")
	os.Setenv("SSH_AUTH_SOCK", "")
	os.Setenv("TERM", "dumb")
	return m.M.Run()
}
