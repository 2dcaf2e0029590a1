//go:build full

package commands_test

import (
	"testing"

	"certbook/engine/host/hosttest"
)

// TestScriptWithPrograms is TestScript for the scripts that need other programs.
func TestScriptWithPrograms(t *testing.T) {
	hosttest.Needs(t, "ssh-keygen", "systemd-analyze", "setfacl")
	runScripts(t, "testdata/script-full")
}

// TestLongScript is TestScript for the scripts that take too long for make test.
func TestLongScript(t *testing.T) { runScripts(t, "testdata/script-long") }
