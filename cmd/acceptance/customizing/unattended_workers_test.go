//go:build full

package customizing_test

import (
	"fmt"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestUnattendedWithWorkers has a worker that is down, and uses the kubelet of m3 as another one.
func TestUnattendedWithWorkers(t *testing.T) {
	t.Parallel()
	s := clitest.NewCustomized(t)
	inventory := s.Dir + "/workers.yaml"
	nodetest.Put(t, inventory, fmt.Sprintf(`version: 1
vars: {include_workers: true}
hosts:
  m1: {connection: local, root: %[1]s/m1}
  down: {connection: local, root: %[1]s/down}
  up: {connection: local, root: %[1]s/m3}
groups: {masters: {hosts: [m1]}, workers: {hosts: [down, up]}}
`, s.Dir), 0o600)
	files := func() [2]string {
		return [2]string{nodetest.Text(t, s.Dir+"/m1/etc/kubernetes/admin.conf"), nodetest.Text(t, s.Dir+"/m3/var/lib/kubelet/pki/kubelet.crt")}
	}
	// The sandbox has no leases of nodes.
	run := append([]string{"certbook", "run", "-i", inventory}, clitest.Overlay(t, "- {id: worker_heard, off: no API}\n")...)
	before := files()

	said := s.Exits(t, 3, append(append(run, "--yes", "--limit", "!down"), closedWindow(t)...)...)
	require.Contains(t, said, "the maintenance window opens next")
	require.Equal(t, before, files())

	byID := s.Dir + "/by-id.yaml"
	nodetest.Put(t, byID, "version: 1\ninsert: [{before: gate, steps: [{id: later, action: postpone, with: {reason: later}}]}]\n", 0o600)
	said = s.Exits(t, 3, append(run, "--yes", "--limit", "!down", "-f", byID)...)
	require.Contains(t, said, "workers wait for a run that")
	require.Equal(t, before, files())

	ownPlay := s.Dir + "/own-play.yaml"
	nodetest.Put(t, ownPlay, `{version: 1, insert: [{before: renew, plays: [
  {name: gates, hosts: masters, steps: [{id: later, action: postpone, with: {reason: later}}]}]}]}`, 0o600)
	s.Exits(t, 3, append(run, "--yes", "--limit", "!down", "-f", ownPlay)...)
	require.Equal(t, before, files(), "a gate for the masters also holds the workers back")

	said = s.Exits(t, 5, append(run, "--unattended")...)
	require.Contains(t, said, "next: start down, then finish the run: certbook resume")
	require.NotContains(t, said, "etcd's quorum")
	after := files()
	require.NotEqual(t, before[0], after[0])
	require.NotEqual(t, before[1], after[1])
}
