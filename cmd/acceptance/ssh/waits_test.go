//go:build full

package ssh_test

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"

	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

// TestWaitForAPort waits for a server that only listens, and for a closed port, with and without forwarding.
func TestWaitForAPort(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer silent.Close()
	for _, forwarding := range []string{"yes", "no"} {
		server := hosttest.SSHD(t, hosttest.SSHDOptions{Config: []string{"AllowTcpForwarding " + forwarding}})
		for address, isOpen := range map[string]bool{silent.Addr().String(): true, hosttest.Refusing(t): false} {
			c := newSite(t, server, "root")
			require.NoError(t, os.WriteFile(filepath.Join(c.dir, "p.yaml"), fmt.Appendf(nil, `version: 1
name: p
plays:
- name: one
  hosts: all
  steps:
  - {id: up, action: wait-for, with: {port: "%s", within: 4s}}
  - {id: make, action: run-command, with: {argv: [touch, %s], harmless: true}}
`, address, c.made), 0o600))
			code, stdout, stderr := c.run(t)
			require.Equal(t, isOpen, code == 0, "forwarding %s: %s%s", forwarding, stdout, stderr)
			if isOpen {
				require.FileExists(t, c.made)
			} else {
				require.NoFileExists(t, c.made)
				require.Contains(t, stderr, "refused")
			}
		}
	}
}
