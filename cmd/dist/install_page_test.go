//go:build dist

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var shellBlock = regexp.MustCompile("(?s)```sh\n(.*?)```")

// effects are shell conditions that must hold after the block of docs/install.md that has a certain text.
var effects = map[string]string{
	"sudo make install": "test -x /usr/local/bin/certbook",
	"sudo rm -f":        "test ! -e /usr/local/bin/certbook",
	"dpkg --purge":      "test ! -e /usr/bin/certbook",
	"rpm -e":            "test ! -e /usr/bin/certbook",
	"scp ":              "cmp certbook-linux-amd64 /usr/local/bin/certbook",
	"completion bash":   "bash -ec '. ~/.local/share/bash-completion/completions/certbook; complete -p certbook'",
}

// TestInstallPage runs the commands of docs/install.md in a clone, from top to bottom, on a copy of this machine.
// The container image needs a cluster, so TestImage in lab/e2e follows that section.
func TestInstallPage(t *testing.T) {
	require.Zero(t, os.Geteuid(), "this test needs root")
	page, err := os.ReadFile(filepath.Join(source, "docs/install.md"))
	require.NoError(t, err)
	text, _, _ := strings.Cut(string(page), "\n## A container image\n")

	var script strings.Builder
	for _, block := range shellBlock.FindAllStringSubmatch(text, -1) {
		script.WriteString(block[1])
		for command, effect := range effects {
			if strings.Contains(block[1], command) {
				script.WriteString(effect + "\n")
			}
		}
	}
	for command := range effects {
		require.Contains(t, script.String(), command)
	}

	commands := strings.ReplaceAll(script.String(), "amd64", runtime.GOARCH)
	cmd := exec.Command("unshare", "--mount", "sh", filepath.Join(source, "cmd/dist/testdata/machine.sh"), t.TempDir(), "bash", "+h", "-exc", commands)
	cmd.Dir = clone(t)
	cmd.Env = append(os.Environ(), "DEBEMAIL="+builder)
	for _, name := range []string{"GOCACHE", "GOMODCACHE", "GOENV"} { // The copy has another home.
		cmd.Env = append(cmd.Env, name+"="+strings.TrimSpace(command(t, "", "go", "env", name)))
	}
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Equal(t, 2, strings.Count(string(out), "certbook-repair - Diagnose and repair"), "each package has man pages:\n%s", out)
	require.Contains(t, string(out), "certbook"+versionAndCommit(t))
}

func TestUnknownPlatform(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "dist")
	require.ErrorContains(t, build(dir, []string{"linux"}), `no release is built for "linux"; choose among linux/amd64, `)
	require.NoDirExists(t, dir)
}
