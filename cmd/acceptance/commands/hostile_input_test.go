package commands_test

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"

	"certbook/cmd/internal/clitest"
	"certbook/engine"
	"certbook/engine/audit"

	"github.com/stretchr/testify/require"
)

// TestHostileLog shows forged logs: the hashes are correct, but texts contain control
// characters for a terminal.
func TestHostileLog(t *testing.T) {
	const bad = "x\n\x1b[2J\u009b\u202e"
	file := filepath.Join(t.TempDir(), "audit.jsonl")
	log, err := audit.Create(file)
	require.NoError(t, err)
	write := func(e engine.Event) {
		t.Helper()
		e.Run = bad
		require.NoError(t, log.Write(e))
	}
	write(engine.Event{Kind: engine.RunStarted, Hosts: []string{bad}, Origin: &engine.Origin{Playbook: bad}})
	write(engine.Event{Kind: engine.PlayStarted, Play: bad, Hosts: []string{bad}})
	write(engine.Event{Kind: bad})
	shown := func(code int, args ...string) {
		t.Helper()
		got, stdout, stderr := clitest.Certbook(t, args...)
		require.Equal(t, code, got, stderr)
		require.NotRegexp(t, "[\\x00-\\x09\\x0b-\\x1f\\x7f-\\x{9f}\\x{202e}]", stdout+stderr)
		require.NotRegexp(t, `(?m)^\?`, stdout+stderr, "the line was ended")
	}
	shown(1, "audit", "verify", file)
	shown(0, "audit", "show", file)
	write(engine.Event{Kind: engine.RunFinished, Outcome: bad})
	require.NoError(t, log.Close())
	shown(0, "audit", "verify", file)
	shown(0, "audit", "show", file)
}

// TestUnsolicitedResponse has a health endpoint that responds before there is a
// request. That must not count as an answer or reach the terminal.
func TestUnsolicitedResponse(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = io.WriteString(c, "HTTP/1.1 503 x\r\nContent-Length: 5\r\n\r\nnoise")
			c.Close()
		}
	}()
	dir := t.TempDir()
	playbook := filepath.Join(dir, "p.yaml")
	require.NoError(t, os.WriteFile(playbook, fmt.Appendf(nil, `version: 1
name: p
plays:
- {name: one, hosts: all, steps: [{id: ready, action: wait-ready, with: {components: [], urls: ["http://%s/"], within: 3s}}]}
`, l.Addr()), 0o600))
	r := clitest.Prepare(t, "run", playbook, "--root", dir, "--run-dir", dir+"/runs", "--yes")
	r.Starts(t)
	require.NotZero(t, r.Ends(t))
	require.Contains(t, r.Errors.String(), "failed")
	require.NotContains(t, r.Errors.String(), "Unsolicited response")
}
