//go:build full

package host_test

import (
	"crypto/tls"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/engine"
	"certbook/engine/host"
	"certbook/engine/host/hosttest"
)

// dialExpecting connects to a new server, which gets the requests of expect ahead.
func dialExpecting(t *testing.T, expect func(p engine.Probe)) *host.Host {
	t.Helper()
	opt := hosttest.SSHD(t, hosttest.SSHDOptions{HostKeys: []string{"ed25519"}}).Options()
	opt.Expect = func(p engine.Probe, _ string) { expect(p) }
	h, err := host.Dial(t.Context(), opt)
	require.NoError(t, err)
	t.Cleanup(func() { h.Close() })
	return h
}

func TestCommandsAheadHaveTheirOwnVariables(t *testing.T) {
	runs := filepath.Join(t.TempDir(), "runs")
	printWord := func(env ...string) engine.Command {
		return engine.Command{Argv: []string{"sh", "-c", `echo run >>"$1"; printf %s "$WORD"`, "sh", runs}, Env: env}
	}
	h := dialExpecting(t, func(p engine.Probe) {
		_, _ = p.Query(t.Context(), printWord("WORD=it's $HOME *"))
		_, _ = p.Query(t.Context(), printWord())
	})

	out, err := h.Query(t.Context(), printWord())
	require.NoError(t, err)
	require.Empty(t, string(out.Stdout))
	out, err = h.Query(t.Context(), printWord("WORD=it's $HOME *"))
	require.NoError(t, err)
	require.Equal(t, "it's $HOME *", string(out.Stdout))

	log, err := os.ReadFile(runs)
	require.NoError(t, err)
	require.Equal(t, "run\nrun\n", string(log), "a command has run again")
}

func TestMissingProgramAheadIsNamed(t *testing.T) {
	missing := engine.Command{Argv: []string{"no-such-program"}, Env: []string{"WORD=a"}}
	h := dialExpecting(t, func(p engine.Probe) { _, _ = p.Query(t.Context(), missing) })

	_, err := h.Query(t.Context(), missing)
	require.ErrorContains(t, err, "no-such-program: command not found in PATH=")
}

func TestHandshakeAheadWithEachCurve(t *testing.T) {
	servers := map[tls.CurveID]*httptest.Server{}
	for _, curve := range []tls.CurveID{tls.X25519, tls.CurveP256, tls.CurveP384} {
		server := httptest.NewUnstartedServer(nil)
		server.TLS = &tls.Config{CurvePreferences: []tls.CurveID{curve}}
		server.StartTLS()
		t.Cleanup(server.Close)
		servers[curve] = server
	}
	h := dialExpecting(t, func(p engine.Probe) {
		for _, server := range servers {
			_, _ = p.Handshake(t.Context(), server.Listener.Addr().String(), "")
		}
	})

	for curve, server := range servers {
		chain, err := h.Handshake(t.Context(), server.Listener.Addr().String(), "")
		require.NoError(t, err, curve)
		require.Equal(t, [][]byte{server.Certificate().Raw}, chain, curve)
	}
}
