//go:build full

package cli

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"testing"

	"certbook/engine/host/hosttest"
	"certbook/engine/timer"

	"github.com/stretchr/testify/require"
)

// TestTimerIsTried tries the command of a timer that needs a proxy, and a program in the PATH of
// the person who installs it.
func TestTimerIsTried(t *testing.T) {
	hosttest.Needs(t, "root")
	dir, err := os.MkdirTemp(timer.Home, "trial") // which is private to the tests
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(dir)) })
	write := func(name, text string) string {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700))
		return filepath.Join(dir, name)
	}
	program, err := exec.LookPath("certbook")
	require.NoError(t, err)
	require.NoError(t, os.Symlink(program, dir+"/certbook"))
	var asked atomic.Value
	proxy := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { asked.Store(r.Method + " " + r.URL.String()) }))
	defer proxy.Close()
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	t.Setenv("HTTP_PROXY", proxy.URL)
	t.Setenv("NO_PROXY", "other.invalid")
	write("own-tool", "#!/bin/sh\n")
	channels := write("notify.yaml", "version: 1\nchannels: [{webhook: 'http://chat.invalid/T0KEN'}]\n")
	try := func(tool string) (int, string) {
		var out bytes.Buffer
		book := write("book.yaml", "version: 1\nname: own\nplays: [{name: one, hosts: all, steps: [{id: ask, action: run-command, with: {argv: ["+tool+"], read_only: true}}]}]\n")
		std := streams{out: &out, err: &out}
		unit := timer.Timer{Env: timer.Environment(), Command: []string{dir + "/certbook", "run", "--unattended", "--notify=" + channels, "--run-dir=" + dir + "/runs", book}}
		return exitCode(std, tryTimer(t.Context(), std, unit)), out.String()
	}
	code, out := try(dir + "/own-tool")
	require.Zero(t, code, out)
	require.Equal(t, "HEAD http://chat.invalid/", asked.Load())
	code, out = try("own-tool")
	require.Equal(t, 3, code, out)
	require.Contains(t, out, "own-tool")
	require.Contains(t, out, "the timer is installed, but its trial has failed")

	err = tryTimer(t.Context(), streams{}, timer.Timer{Command: []string{"/bin/true", "--inventory=/tmp/hosts.yaml", "--set=a=/tmp/b", "/var/tmp/own.yaml"}})
	require.ErrorContains(t, err, "does not see /tmp/hosts.yaml, /var/tmp/own.yaml;")
}
