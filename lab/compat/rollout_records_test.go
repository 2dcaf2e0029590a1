//go:build compat

package compat

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Since 0.4.0, the run directory of each cluster records what rollouts have changed there, and whether the cluster was
// healthy afterwards. An index says which directory belongs to which cluster and fleet.

const (
	canaryFirst = "[{name: canary, selector: {name: dev}}, {name: rest}]"
	rollOutFile = "fleet run fleet.yaml ./p.yaml --yes"

	withoutKubernetes = " --set restart=none --set verify_served=false"
)

// anotherPlaybook writes q.yaml, which makes the file /other, and returns the command that rolls it out.
func (u *upgrade) anotherPlaybook() string {
	u.write("q.yaml", strings.NewReplacer("name: p", "name: q", "/made", "/other").Replace(writesAFile))
	return "fleet run fleet.yaml ./q.yaml --yes"
}

// haltedOnDev has the release change dev and find it unhealthy, because it has no control plane.
func (u *upgrade) haltedOnDev() (rollout string) {
	u.Helper()
	status := u.parseStatus(u.want(5, u.old, rollOutFile+" -o json").stdout)
	require.FileExists(u, u.path("dev/made"))
	return status.Rollout.ID
}

// TestRolloutRecordOfAChange undoes a rollout that is complete, after its clusters have got other names.
func TestRolloutRecordOfAChange(t *testing.T) {
	eachReleaseSince(t, "0.4.0", func(u *upgrade) {
		u.plainFleet(canaryFirst)
		u.makeHealthy("dev")
		complete := u.parseStatus(u.want(0, u.old, rollOutFile+" -o json").stdout)
		require.Equal(u, complete, u.parseStatus(u.alike("fleet status fleet.yaml")))
		require.FileExists(u, u.path("prod/made"))

		u.write("fleet.yaml", "version: 1\nclusters: [{name: test, inventory: dev.yaml}, {name: live, inventory: prod.yaml}]\n")
		u.want(0, u.now, "fleet rollback fleet.yaml --yes "+complete.Rollout.ID+withoutKubernetes)
		require.NoFileExists(u, u.path("dev/made"))
		require.NoFileExists(u, u.path("prod/made"))
	})
}

// TestRolloutRecordOfAHalt tries to get past a halt with other files, and then undoes the rollout.
func TestRolloutRecordOfAHalt(t *testing.T) {
	eachReleaseSince(t, "0.4.0", func(u *upgrade) {
		u.plainFleet(canaryFirst)
		halted := u.haltedOnDev()
		u.want(5, u.now, u.anotherPlaybook())
		u.write("only-prod.yaml", "version: 1\nclusters: [{inventory: prod.yaml}]\n")
		u.want(5, u.now, "fleet run only-prod.yaml ./p.yaml --yes")
		require.NoFileExists(u, u.path("prod/other"))
		require.NoFileExists(u, u.path("prod/made"))

		u.want(0, u.now, "fleet rollback fleet.yaml --yes "+halted+withoutKubernetes)
		require.NoFileExists(u, u.path("dev/made"))
		require.Contains(u, u.want(2, u.now, "fleet run only-prod.yaml ./p.yaml --yes").stderr, "--dismiss dev", "this playbook has done harm")
		u.want(0, u.now, "fleet run only-prod.yaml ./q.yaml --yes")
		require.FileExists(u, u.path("prod/other"))
	})
}

// TestRolloutRecordOfADismissal needs no second --dismiss, although dev is still unhealthy.
func TestRolloutRecordOfADismissal(t *testing.T) {
	eachReleaseSince(t, "0.4.0", func(u *upgrade) {
		u.plainFleet("[{name: canary, selector: {name: dev}}, {name: rest, approval: true}]")
		u.makeHealthy("prod")
		u.haltedOnDev()
		waiting := u.parseStatus(u.want(3, u.old, rollOutFile+" --dismiss dev -o json").stdout)
		require.Equal(u, "approval", waiting.Rollout.Phase)
		require.Equal(u, waiting, u.parseStatus(u.alike("fleet status fleet.yaml")))

		// The version is part of a plan, so the first approval only shows the plan of this one.
		const approve = rollOutFile + " --approve rest -o json"
		u.want(3, u.now, approve)
		finished := u.parseStatus(u.run(u.now, approve).stdout)
		require.Equal(u, waiting.Rollout.ID, finished.Rollout.ID)
		require.Equal(u, "complete", finished.Rollout.Phase)
		require.FileExists(u, u.path("prod/made"))
	})
}

// killedWhileSoaking starts a rollout, kills it when it waits for the end of a soak, and returns its ID. Until it has
// stored anything, the status is that of the earlier rollout, if there is one.
func (u *upgrade) killedWhileSoaking(v version, line, earlier string) (rollout string) {
	u.Helper()
	process := u.command(v, line)
	require.NoError(u, process.Start())
	var status rolloutStatus
	require.Eventually(u, func() bool {
		err := json.Unmarshal([]byte(u.run(v, "fleet status fleet.yaml -o json").stdout), &status)
		return err == nil && status.Rollout.ID != earlier && status.Rollout.Phase == "soaking"
	}, 2*time.Minute, 200*time.Millisecond)
	require.NoError(u, process.Process.Kill())
	require.Error(u, process.Wait())
	return status.Rollout.ID
}

// TestRolloutRecordOfAChangeThatSoaks kills the release before it has checked the health of its canary. A rollout of
// another playbook changes nothing before that check, and the first one can be undone.
func TestRolloutRecordOfAChangeThatSoaks(t *testing.T) {
	eachReleaseSince(t, "0.4.0", func(u *upgrade) {
		u.plainFleet("[{name: canary, selector: {name: dev}, soak: 1h}, {name: rest}]")
		u.makeHealthy("dev") // Since 0.5.0, a canary that is unhealthy at once does not begin to soak.
		first := u.killedWhileSoaking(u.old, rollOutFile, "")
		require.FileExists(u, u.path("dev/made"))

		u.killedWhileSoaking(u.now, u.anotherPlaybook(), first)
		require.NoFileExists(u, u.path("dev/other"))
		require.NoFileExists(u, u.path("prod/other"))

		u.want(0, u.now, "fleet rollback fleet.yaml --yes "+first+withoutKubernetes)
		require.NoFileExists(u, u.path("dev/made"))
	})
}
