//go:build full

package debian13_test

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/engine/host"
	"certbook/engine/host/hosttest"
)

// behind starts a server, and returns the options to reach it through a jump host.
func behind(t *testing.T, jump *hosttest.Server) host.SSHOptions {
	t.Helper()
	target := startSSHD(t)
	key, err := os.ReadFile(target.Identity + ".pub")
	require.NoError(t, err)
	jump.Authorize(t, string(key))
	opt := target.Options()
	opt.KnownHosts = append(opt.KnownHosts, jump.KnownHosts)
	opt.Jump = []string{fmt.Sprintf("root@127.0.0.1:%d", jump.Port)}
	return opt
}

func logIn(t *testing.T, opt host.SSHOptions) error {
	h, err := host.Dial(t.Context(), opt)
	if err != nil {
		return err
	}
	return h.Close()
}

func waitForLog(t *testing.T, s *hosttest.Server, text string) {
	t.Helper()
	require.Eventually(t, func() bool {
		log, err := os.ReadFile(s.Log)
		return err == nil && strings.Contains(string(log), text)
	}, 30*time.Second, 20*time.Millisecond, "sshd does not log %q", text)
}

// earnPenalty logs in with a wrong key, and waits until the jump host blocks this address.
func earnPenalty(t *testing.T, jump *hosttest.Server, opt host.SSHOptions) {
	t.Helper()
	opt.Identity = []string{t.TempDir() + "/wrong"}
	hosttest.Keygen(t, opt.Identity[0], "ed25519", "")
	require.ErrorIs(t, logIn(t, opt), host.ErrAuth)
	waitForLog(t, jump, "activating ipv4 penalty")
}

func TestBusyJumpHostLosesNoHost(t *testing.T) {
	jump := startSSHD(t, "MaxStartups 10:30:100") // This is the default of sshd.
	opt := behind(t, jump)
	results := make([]error, 40)
	var logins sync.WaitGroup
	for i := range results {
		logins.Go(func() { results[i] = logIn(t, opt) })
	}
	logins.Wait()
	require.NoError(t, errors.Join(results...))
	waitForLog(t, jump, "drop connection")
}

func TestShortPenaltyIsWaitedFor(t *testing.T) {
	jump := startSSHD(t, "PerSourcePenalties authfail:10s noauth:5s min:8s")
	opt := behind(t, jump)
	earnPenalty(t, jump, opt)
	require.NoError(t, logIn(t, opt))
	waitForLog(t, jump, "drop connection")
}

func TestLongPenaltyIsExplained(t *testing.T) {
	jump := startSSHD(t, "PerSourcePenalties authfail:5m noauth:10s")
	opt := behind(t, jump)
	earnPenalty(t, jump, opt)
	opt.ConnectTimeout = 2 * time.Second
	err := logIn(t, opt)
	require.ErrorContains(t, err, "jump host")
	require.ErrorContains(t, err, "PerSourcePenalties")
	require.ErrorContains(t, err, "MaxStartups")
}
