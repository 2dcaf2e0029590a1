// Package cli is the command line of certbook. A command reads its flags, hands the work to another
// package, usually playbooks/launch, and prints the result.
//
// Each command is in the file of its name, and rootCommand in root.go lists them all. The tests that
// run whole commands are below cmd/acceptance.
package cli

import (
	"io"
	"log"
	"os"
	_ "time/tzdata" // for timezone() in expressions, if this machine has no time zones

	"github.com/spf13/cobra"

	"certbook/engine"
)

// Main runs the command line of this process, and returns its exit code. A version that is not
// empty replaces the number of the release.
func Main(version string) int {
	buildVersion = version
	log.SetOutput(io.Discard) // net/http logs unsolicited responses, which may hold anything
	disableCoreDumps()
	language := localeLanguage()
	return run(os.Args[1:], streams{in: os.Stdin, out: os.Stdout, err: os.Stderr, language: &language})
}

// Invocation is a command line that a test runs inside its own process. The output is in English, unless --lang is given.
type Invocation struct {
	Args     []string
	In       *os.File
	Out, Err io.Writer

	// Alter changes the runner before a run, for example to make a step fail. It may be nil.
	Alter func(*engine.Runner)
}

// Run executes the command line, and returns its exit code.
func (i Invocation) Run() int {
	return run(i.Args, streams{in: i.In, out: i.Out, err: i.Err, alter: i.Alter})
}

// Commands returns the tree of all commands, for tests that parse a command line without running it.
func Commands() *cobra.Command {
	return rootCommand(streams{out: io.Discard, err: io.Discard})
}
