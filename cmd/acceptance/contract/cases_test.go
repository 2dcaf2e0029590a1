package contract_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"certbook/actions"
	"certbook/cmd/internal/clitest"
	"certbook/schema"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"gopkg.in/yaml.v3"
)

// testCase is one step of an action, and what must come of it.
//
// Scripts run in the root directory of m1, with the functions of testdata/judges.sh. In the steps, HTTP_SERVER,
// TLS_SERVER and CLOSED_PORT stand for addresses on the loopback interface.
type testCase struct {
	Name    string
	Full    bool // The case needs root or is slow, so it runs in TestContractAsRoot instead of TestContract.
	Running bool // The components of the sandbox run.

	Given   string    // a script that prepares the host
	Play    string    // the keys of the play besides its name and steps; "hosts: m1" by default
	Earlier yaml.Node // a step before the one under test
	With    yaml.Node

	Refused  string   // The plan and the run fail with this text, and nothing changes.
	Fails    string   // Only the run fails with this text, because no plan could know.
	Warns    string   // The plan and the run have this warning or finding. Without it, they must have no warning.
	Says     string   // The run prints this.
	Restarts []string // all that the run restarts on m1
	Repeats  bool     // A second run acts again.
	Judge    string   // a script that must succeed after the run
	Undone   string   // a script that must succeed after 'certbook rollback'

	Then *testCase // It follows on the same hosts, usually with one other argument.
}

// coveredActions returns the actions that the contract applies to.
func coveredActions(t *testing.T) []string {
	t.Helper()
	_, list, _ := clitest.Certbook(t, "actions")
	names := []string{"wait-for", "verify-certs"}
	for _, heading := range []string{"Basic actions:\n", "Commands, files and requests:\n"} {
		_, rest, found := strings.Cut(list, heading)
		require.True(t, found, heading)
		group, _, _ := strings.Cut(rest, "\n\n")
		for line := range strings.Lines(group) {
			names = append(names, strings.Fields(line)[0])
		}
	}
	return names
}

// readYAML decodes a file in testdata, and refuses unknown keys.
func readYAML[T any](t *testing.T, name string) (list []T) {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("testdata", name+".yaml"))
	require.NoError(t, err)
	decoder := yaml.NewDecoder(bytes.NewReader(data))
	decoder.KnownFields(true)
	require.NoError(t, decoder.Decode(&list), name)
	return list
}

func runWrittenCases(t *testing.T, full bool) {
	t.Helper()
	for _, action := range coveredActions(t) {
		runCases(t, action, slices.DeleteFunc(readYAML[testCase](t, action), func(c testCase) bool { return c.Full != full }))
	}
}

func runCases(t *testing.T, action string, cases []testCase) {
	t.Helper()
	for _, first := range cases {
		t.Run(action+"/"+first.Name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, first.Running)
			for c := &first; c != nil; c = c.Then {
				s.keepsContract(action, c)
			}
		})
	}
}

// TestEveryArgumentHasACase counts only the cases in which the step is carried out and judged.
func TestEveryArgumentHasACase(t *testing.T) {
	registry := actions.Registry(actions.Context{})
	for _, action := range coveredActions(t) {
		tried := map[string]any{}
		for _, first := range readYAML[testCase](t, action) {
			for c := &first; c != nil; c = c.Then {
				isJudged := c.Judge+c.Undone+c.Says+c.Warns+c.Fails != "" || c.Restarts != nil
				if isJudged && c.Refused == "" {
					require.NoError(t, c.With.Decode(&tried))
				}
			}
		}
		for _, argument := range schema.Fields(registry[action].Arguments()) {
			_, isTried := tried[argument.Name]
			assert.True(t, isTried, "add a case for the argument %s to testdata/%s.yaml", argument.Name, action)
		}
	}
}
