package commands_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"certbook/cmd/internal/clitest"

	"github.com/rogpeppe/go-internal/testscript"
)

// TestScript runs the scripts in testdata/script, one behaviour per file. Each starts in
// its own directory with root, an empty root directory, and has the path of a run
// directory in $RUNS.
func TestScript(t *testing.T) { runScripts(t, "testdata/script") }

func runScripts(t *testing.T, dir string) {
	t.Helper()
	testscript.Run(t, testscript.Params{
		Dir:                 dir,
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		Setup: func(env *testscript.Env) error {
			env.Setenv("HOME", filepath.Join(env.WorkDir, "home"))
			env.Setenv("RUNS", filepath.Join(env.WorkDir, "runs"))
			env.Setenv("CERTBOOK_RUN_DIR", filepath.Join(env.WorkDir, "default-runs"))
			env.Setenv(clitest.SandboxEnv, env.WorkDir)
			env.Setenv("TERM", "xterm")
			return os.MkdirAll(filepath.Join(env.WorkDir, "root"), 0o755)
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){"exits": exits, "json": jsonValue, "edit": edit, "seal": seal, "grow": grow},
	})
}

// exits CODE PROGRAM [ARG...] runs a program and checks its exit code.
func exits(ts *testscript.TestScript, _ bool, args []string) {
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	code := 0
	var exit *exec.ExitError
	if err = ts.Exec(args[1], args[2:]...); errors.As(err, &exit) {
		code = exit.ExitCode()
	} else if err != nil {
		ts.Fatalf("%v", err)
	}
	if code != want {
		ts.Fatalf("exit code %d, not %d", code, want)
	}
}

// json FILE PATH [VALUE] checks a value in a valid JSON document; with ! there must be
// none. The path consists of keys and indices: hosts.0.outcome.
func jsonValue(ts *testscript.TestScript, none bool, args []string) {
	var v any
	if err := json.Unmarshal([]byte(ts.ReadFile(args[0])), &v); err != nil {
		ts.Fatalf("%s: %v", args[0], err)
	}
	if err := clitest.ValidateDocument(v); err != nil {
		ts.Fatalf("%s: %v", args[0], err)
	}
	found := true
	for word := range strings.SplitSeq(args[1], ".") {
		switch at := v.(type) {
		case map[string]any:
			v, found = at[word]
		case []any:
			i, err := strconv.Atoi(word)
			if found = err == nil && i < len(at); found {
				v = at[i]
			}
		default:
			found = false
		}
		if !found {
			break
		}
	}
	switch {
	case found == none:
		ts.Fatalf("%s: found: %v", args[1], found)
	case !none && fmt.Sprint(v) != args[2]:
		ts.Fatalf("%s is %v, not %s", args[1], v, args[2])
	}
}

// edit FILE OLD NEW replaces the first OLD in a file.
func edit(ts *testscript.TestScript, _ bool, args []string) {
	old := ts.ReadFile(args[0])
	if !strings.Contains(old, args[1]) {
		ts.Fatalf("no %q in %s", args[1], args[0])
	}
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), []byte(strings.Replace(old, args[1], args[2], 1)), 0o600))
}

// seal FILE RECIPIENT [armor] encrypts FILE.yaml to FILE.age and removes the original.
func seal(ts *testscript.TestScript, _ bool, args []string) {
	to, err := clitest.ParseRecipient(args[1])
	ts.Check(err)
	data, err := clitest.Encrypt(ts.ReadFile(args[0]), len(args) > 2, to)
	ts.Check(err)
	ts.Check(os.WriteFile(ts.MkAbs(strings.TrimSuffix(args[0], ".yaml")+".age"), data, 0o644))
	ts.Check(os.Remove(ts.MkAbs(args[0])))
}

// grow FILE BYTES creates a file of zeros.
func grow(ts *testscript.TestScript, _ bool, args []string) {
	size, err := strconv.Atoi(args[1])
	ts.Check(err)
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), make([]byte, size), 0o600))
}
