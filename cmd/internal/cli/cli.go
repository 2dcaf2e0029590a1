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
