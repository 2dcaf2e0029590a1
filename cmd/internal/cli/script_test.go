package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"certbook/actions"
	"certbook/engine/host/hosttest"
	"certbook/playbooks"

	"github.com/google/jsonschema-go/jsonschema"
	"github.com/rogpeppe/go-internal/testscript"
	"github.com/stretchr/testify/require"
)

func main() { os.Exit(Main("")) }

// TestMain lets this test binary also act as certbook, for scripts and for the commands of
// a sandbox.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "demo-emulate" {
		main()
	}
	isolate()
	hosttest.Together(4)
	testscript.Main(tidy{m}, testPrograms)
}

// testPrograms are the programs that this test binary can act as. The full tests add some.
var testPrograms = map[string]func(){"certbook": main, "certbook-mortal": mortal, "certbook-cut": cutShort}

// tidy keeps logs of plans and runs without --run-dir out of the default directory of this
// machine.
type tidy struct{ *testing.M }

func (m tidy) Run() int {
	dir, err := os.MkdirTemp("", "certbook-runs-")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	os.Setenv("CERTBOOK_RUN_DIR", dir)
	os.Setenv(sandboxEnv, os.TempDir())
	os.Setenv("LC_ALL", "C") // whatever the language of this machine
	os.Setenv("SSH_AUTH_SOCK", "")
	os.Setenv("TERM", "dumb")
	return m.M.Run()
}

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
			env.Setenv(sandboxEnv, env.WorkDir)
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

// shaped validates a document against its JSON Schema, if it has one.
func shaped(v any) error {
	if doc, ok := v.(map[string]any); !ok || doc["apiVersion"] != apiVersion {
		return nil
	}
	data, err := reportSchema()
	if err != nil {
		return err
	}
	var schema jsonschema.Schema
	if err := json.Unmarshal(data, &schema); err != nil {
		return err
	}
	s, err := schema.Resolve(nil)
	if err != nil {
		return err
	}
	return s.Validate(v)
}

// json FILE PATH [VALUE] checks a value in a valid JSON document; with ! there must be
// none. The path consists of keys and indices: hosts.0.outcome.
func jsonValue(ts *testscript.TestScript, none bool, args []string) {
	var v any
	if err := json.Unmarshal([]byte(ts.ReadFile(args[0])), &v); err != nil {
		ts.Fatalf("%s: %v", args[0], err)
	}
	if err := shaped(v); err != nil {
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

// TestSchemas checks that the committed schemas are up to date.
func TestSchemas(t *testing.T) {
	for _, kind := range []string{"playbook", "overlay", "steps", "inventory", "fleet", "secrets", "report"} {
		committed, err := os.ReadFile("../../../schema/" + kind + ".schema.json")
		require.NoError(t, err)
		code, out, _ := certbook(t, "schema", "--no-plugins", kind)
		require.Zero(t, code)
		require.True(t, out == string(committed), "schema/%s.schema.json is stale; run: make schemas", kind)
	}
}

// TestActionPages checks the documentation of every action.
func TestActionPages(t *testing.T) {
	_, list, _ := certbook(t, "actions")
	for name, spec := range actions.Registry(actions.Context{}) {
		require.Contains(t, list, name)
		code, page, _ := certbook(t, "actions", name)
		require.Zero(t, code)
		require.Truef(t, strings.HasPrefix(page, name+" - "+spec.Summary+"\n"), "%s", page)
		rest := page
		for _, part := range []string{"\nArguments:\n", "\nOutputs, as steps.ID.NAME in expressions:\n", "\nReverted by a rollback: ", "\nExample:\n  - id: "} {
			_, after, found := strings.Cut(rest, part)
			require.Truef(t, found, "%s: no %q in its place", name, part)
			rest = after
		}
		require.Containsf(t, rest, "action: "+name, "the example of %s", name)
	}
}

// TestActionExamples compiles the example in every action's documentation.
func TestActionExamples(t *testing.T) {
	for name, spec := range actions.Registry(actions.Context{}) {
		text := "version: 1\nname: example\nplays:\n- name: one\n  hosts: all\n  steps:\n"
		if strings.Contains(spec.Example, "steps.expiry.") && name != "check-expiry" {
			text += "  - {id: expiry, action: check-expiry}\n"
		}
		for line := range strings.Lines(spec.Example) {
			text += "  " + line
		}
		file := filepath.Join(t.TempDir(), "example.yaml")
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		code, _, errs := certbook(t, "lint", file)
		require.Zerof(t, code, "the example of %s: %s", name, errs)
	}
}

// TestExamples compiles the example overlays with their inventories; those for any site have none.
func TestExamples(t *testing.T) {
	t.Parallel()
	examples := playbooks.Examples()
	require.NotEmpty(t, examples)
	for _, file := range examples {
		dir := filepath.Join("../../../playbooks", filepath.Dir(file))
		if !slices.Contains(examples, filepath.ToSlash(filepath.Join(filepath.Dir(file), "inventory.yaml"))) {
			dir = "../../../playbooks/examples/site"
		}
		if filepath.Base(file) == "rules.yaml" { // The inventories beside it name it.
			continue
		}
		if filepath.Base(file) != "overlay.yaml" {
			code, _, errs := certbook(t, "lint", "-i", "../../../playbooks/"+file)
			require.Zerof(t, code, "%s: %s", file, errs)
			continue
		}
		for _, playbook := range []string{"renew"} {
			code, _, errs := certbook(t, "lint", playbook, "-i", dir+"/inventory.yaml", "-f", "../../../playbooks/"+file)
			require.Zerof(t, code, "%s with %s: %s", playbook, file, errs)
		}
	}
	for _, name := range playbooks.Names() {
		require.True(t, slices.Contains([]string{"check", "classic", "extend-ca", "external-etcd", "kubelets", "prune", "recover", "renew", "restore-ca", "rollback", "rotate-ca", "rotate-sa-key", "systemd-etcd"}, name), "say in this test what playbook %s is for", name)
		code, text, _ := certbook(t, "playbooks", name)
		require.Zero(t, code)
		shipped, err := playbooks.Source(name)
		require.NoError(t, err)
		_, want, _ := strings.Cut(string(shipped.Data), "\n") // the first line is for editors of the source code
		require.Equal(t, want+placesComment(shipped), text)
		require.NotContains(t, text, "include_vars:")
		require.NotContains(t, text, "- include:", "a saved copy needs no other file")
	}
}
