//go:build compat

package compat

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

const writesAFile = `version: 1
name: p
plays: [{name: one, hosts: masters, steps: [{id: write, action: write-file, with: {text: new, dest: /made}}]}]
`

// plainFleet writes a fleet of two directories, dev and prod, and the playbook p.yaml.
func (u *upgrade) plainFleet(waves string) {
	for _, name := range []string{"dev", "prod"} {
		u.write(name+"/etc/hostname", name)
		u.write(name+".yaml", fmt.Sprintf("version: 1\nhosts: {m1: {connection: local, root: %s}}\ngroups: {masters: {hosts: [m1]}}\n", u.path(name)))
	}
	u.write("fleet.yaml", "version: 1\nclusters: [{inventory: dev.yaml}, {inventory: prod.yaml}]\nwaves: "+waves+"\n")
	u.write("p.yaml", writesAFile)
}

// makeHealthy replaces a directory of plainFleet with a sandbox. Since 0.4.0, a host without a control plane fails the
// health check.
func (u *upgrade) makeHealthy(cluster string) {
	u.sandbox("--try")
	u.write(cluster+".yaml", read(u, u.dir, "box/inventory.yaml"))
	require.NoError(u, os.RemoveAll(u.path(cluster)))
	require.NoError(u, os.Symlink("box/m1", u.path(cluster)))
}

// 0.3.0 has stored a halt only in the file of its rollout, which an edit of the playbook leaves behind.
func TestRolloutHaltedAndThenEdited(t *testing.T) {
	eachReleaseSince(t, "0.3.0", func(u *upgrade) {
		u.plainFleet("[{name: canary, selector: {name: dev}}, {name: rest}]")
		u.write("dev/etc/kubernetes/pki/apiserver.crt", "No component uses this file, so the cluster is unhealthy.")
		u.want(5, u.old, "fleet run fleet.yaml ./p.yaml --yes")

		u.write("p.yaml", writesAFile+"# ticket 4711\n")
		u.want(5, u.now, "fleet run fleet.yaml ./p.yaml --yes")
		require.NoFileExists(u, u.path("prod/made"))

		u.want(3, u.now, "fleet rollback fleet.yaml --yes --set restart=none --set verify_served=false") // It is still unhealthy.
		require.NoFileExists(u, u.path("dev/made"))
	})
}

func TestRolloutAwaitingApproval(t *testing.T) {
	eachReleaseSince(t, "0.3.0", func(u *upgrade) {
		u.plainFleet("[{name: canary, selector: {name: dev}}, {name: rest, approval: true}]")
		u.makeHealthy("dev")
		id := u.parseStatus(u.want(3, u.old, "fleet run fleet.yaml ./p.yaml --yes -o json").stdout).Rollout.ID

		// The version is part of a plan, so the first approval only shows the plan of this one.
		const approve = "fleet run fleet.yaml ./p.yaml --yes --approve rest -o json"
		u.want(3, u.now, approve)
		require.Equal(u, id, u.parseStatus(u.want(0, u.now, approve).stdout).Rollout.ID)
		require.FileExists(u, u.path("prod/made"))
	})
}
