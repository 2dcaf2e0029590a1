//go:build full

package host_test

import (
	"net"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/engine/host"
	"certbook/engine/host/hosttest"
)

// TestFailedStage lets connections fail in each stage.
func TestFailedStage(t *testing.T) {
	user := hosttest.SudoUser(t, "a password")
	s := hosttest.SSHD(t, hosttest.SSHDOptions{})
	dir := t.TempDir()
	hosttest.Keygen(t, dir+"/other", "ed25519", "")
	_, closed, err := net.SplitHostPort(hosttest.Refusing(t))
	require.NoError(t, err)
	port, err := strconv.Atoi(closed)
	require.NoError(t, err)

	for _, c := range []struct {
		want   host.Stage
		text   string
		change func(*host.SSHOptions)
	}{
		{host.StageConnect, "m1: 127.0.0.1:" + closed + ": connection refused; check the address and port", func(o *host.SSHOptions) { o.Port = port }},
		{host.StageConnect, "resolve", func(o *host.SSHOptions) { o.Address = "m1.invalid" }},
		{host.StageConnect, "jump host 127.0.0.1:" + closed + ": ", func(o *host.SSHOptions) { o.Jump = []string{"127.0.0.1:" + closed} }},
		{host.StageConnect, "the jump host cannot connect to 127.0.0.1:" + closed + ": ", func(o *host.SSHOptions) {
			o.Jump, o.Port = []string{"root@127.0.0.1:" + strconv.Itoa(s.Port)}, port
		}},
		{host.StageHostKey, "unknown host key", func(o *host.SSHOptions) { o.KnownHosts = []string{filepath.Join(dir, "none")} }},
		{host.StageLogin, "rejects the login", func(o *host.SSHOptions) { o.Identity = []string{dir + "/other"} }},
		{host.StageLogin, "key file", func(o *host.SSHOptions) { o.Identity = []string{dir + "/missing"} }},
		{host.StageSudo, "needs a password for sudo", func(o *host.SSHOptions) { o.User, o.Sudo = user, host.SudoAuto }},
	} {
		opt := s.Options()
		c.change(&opt)
		_, err := host.Dial(t.Context(), opt)
		require.ErrorContains(t, err, c.text)
		require.Equal(t, c.want, host.FailedStage(err), "%v", err)
	}
}
