//go:build e2e

package e2e_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/cmd/certbook/sandbox"
)

// TestSandboxAnswersLikeCrictl types the same command lines on a real master and on one of the sandbox. People rehearse
// their playbooks there, so whatever the sandbox's crictl answers must have the form of the real answer.
//
// Like containerd 1.6, and unlike 2.4, the sandbox refuses to stop an unknown container.
func TestSandboxAnswersLikeCrictl(t *testing.T) {
	reset(t)
	onSandbox := sandboxShell(t)
	onLab := func(line string) string { return shell(t, lab.Nodes[0], line) }

	t.Run("json", func(t *testing.T) {
		const line = "crictl --runtime-endpoint unix:///run/containerd/containerd.sock --image-endpoint unix:///run/containerd/containerd.sock ps -o json"
		emulated := fieldsOfJSON(t, onSandbox(line))
		require.NotEmpty(t, emulated)
		assert.Subset(t, fieldsOfJSON(t, onLab(line)), emulated)
	})
	const stopUnknown = "crictl stop 0123456789abcdef"
	hasContainerd2 := strings.Contains(onLab("containerd --version"), "containerd/v2 ")
	for _, line := range []string{
		"crictl ps --name '^etcd$'",
		"crictl ps -o table --name scheduler",
		"crictl ps --name nothing",
		"crictl ps -q",
		"crictl ps --quiet --name '^(etcd|kube-apiserver)$'",
		"crictl ps -q --name nothing",
		"crictl ps -o json --name nothing",
		"crictl ps --name '('",
		"crictl stop",
		stopUnknown,
		"crictl stop -t 30 $(crictl ps -q --name '^kube-scheduler$')",
		"crictl stop $(crictl ps -q --name '^kube-controller-manager$' | cut -c 1-13)",
	} {
		t.Run(line, func(t *testing.T) {
			if line == stopUnknown && hasContainerd2 {
				t.Skip("The sandbox refuses this like containerd 1.6, whereas containerd 2 reports success.")
			}
			withExitCode := "code=0; " + line + " || code=$?; echo exit code $code"
			assert.Equal(t, withoutParticulars(onLab(withExitCode)), withoutParticulars(onSandbox(withExitCode)))
		})
	}
}

// sandboxShell starts a sandbox. It returns a function that runs a command line on its first master, and returns the output.
func sandboxShell(t *testing.T) func(line string) string {
	t.Helper()
	masters, err := sandbox.New(t.TempDir(), certbook, 24*time.Hour)
	require.NoError(t, err)
	ready, ended := make(chan struct{}), make(chan error, 1)
	go func() { ended <- masters.Run(t.Context(), ready) }()
	select {
	case <-ready:
	case err := <-ended:
		t.Fatalf("the sandbox does not start: %v", err)
	}
	t.Cleanup(func() { require.NoError(t, <-ended) })

	root := filepath.Join(masters.Dir, "m1")
	return func(line string) string {
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", line)
		cmd.Env = append(os.Environ(), "CERTBOOK_ROOT="+root, "PATH="+root+"/usr/bin:/usr/bin:/bin")
		out, err := cmd.Output()
		require.NoError(t, err, line)
		return string(out)
	}
}

// fieldsOfJSON returns the path and the type of each value in a document, such as ".containers[].id string".
func fieldsOfJSON(t *testing.T, document string) []string {
	t.Helper()
	var fields []string
	var walk func(path string, value any)
	walk = func(path string, value any) {
		switch value := value.(type) {
		case map[string]any:
			for key, inner := range value {
				walk(path+"."+key, inner)
			}
		case []any:
			for _, inner := range value {
				walk(path+"[]", inner)
			}
		default:
			fields = append(fields, fmt.Sprintf("%s %T", path, value))
		}
	}
	var value any
	require.NoError(t, json.Unmarshal([]byte(document), &value), document)
	walk("", value)
	slices.Sort(fields)
	return slices.Compact(fields)
}

// particulars are what differs between any two masters, each with the word that takes its place.
var particulars = []struct {
	pattern *regexp.Regexp
	word    string
}{
	{regexp.MustCompile(`\b[0-9a-f]{64}\b`), "ID"},
	{regexp.MustCompile(`\b[0-9a-f]{13}\b`), "SHORT-ID"},
	{regexp.MustCompile(`(\d+ \w+|About an? \w+|Less than a second) ago`), "AGE"},
	{regexp.MustCompile(`\b(node-a|m1)\b`), "NODE"},
	{regexp.MustCompile(` \d+ `), " ATTEMPT "},
	{regexp.MustCompile(` +`), " "},
}

func withoutParticulars(output string) string {
	for _, particular := range particulars {
		output = particular.pattern.ReplaceAllString(output, particular.word)
	}
	return strings.TrimSpace(output)
}
