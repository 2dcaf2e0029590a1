//go:build compat

package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// twoClusters is a fleet of the sandboxes c1, which is the canary, and c2. It takes the overlays of c1.
const twoClusters = `version: 1
clusters:
- {name: c1, inventory: box/c1/inventory.yaml, overlays: [%s]}
- {name: c2, inventory: box/c2/inventory.yaml}
waves:
- {name: canary, selector: {name: c1}, soak: 1s}
- {name: rest}
`

const rollOut = "fleet run fleet.yaml --yes"

// rolloutStatus is the part of the JSON about a rollout that these tests read.
type rolloutStatus struct {
	Rollout  struct{ ID, Phase string }
	Clusters []struct{ Name, State string }
}

func (u *upgrade) parseStatus(text string) (status rolloutStatus) {
	u.Helper()
	require.NoError(u, json.Unmarshal([]byte(text), &status), text)
	return status
}

// requireCompleted continues a rollout. It must be the same one, and leave both clusters renewed.
func (u *upgrade) requireCompleted(id string) {
	u.Helper()
	status := u.parseStatus(u.want(0, u.now, rollOut+" -o json").stdout)
	require.Equal(u, id, status.Rollout.ID)
	require.Equal(u, "complete", status.Rollout.Phase)
	for _, cluster := range []string{"c1", "c2"} {
		for _, master := range []string{"m1", "m2", "m3"} {
			u.requireRenewed(u.path("box/" + cluster + "/" + master + "/etc/kubernetes/pki"))
		}
	}
	u.want(0, u.now, "fleet check fleet.yaml")
}

// TestRolloutHalted has a canary that loses a scheduler at the end of its renewal. The halt must survive the
// upgrade, also if that has changed the shipped playbook, and end when the canary is repaired.
func TestRolloutHalted(t *testing.T) {
	eachReleaseSince(t, "0.3.0", func(u *upgrade) {
		u.sandbox("--fleet 2 --try")
		manifest := u.path("box/c1/m3/etc/kubernetes/manifests/kube-scheduler.yaml")
		aside := u.path("box/c1/m3/kube-scheduler.yaml") // Since 0.4.0, a command cannot write outside its master.
		u.write("fleet.yaml", fmt.Sprintf(twoClusters, "harm.yaml"))
		u.write("harm.yaml", fmt.Sprintf(`version: 1
name: harm
insert:
- after: result
  steps:
  - {id: harm, action: run-command, when: 'host.name == "m3" && steps.renew.changed', with: {argv: [mv, %s, %s]}}
`, manifest, aside))
		production := u.files("c2/m1", "c2/m2", "c2/m3")
		halted := u.parseStatus(u.want(5, u.old, rollOut+" -o json").stdout)
		require.Equal(u, "halted", halted.Rollout.Phase)
		canary := u.files("c1/m1")

		require.Equal(u, halted, u.parseStatus(u.alike("fleet status fleet.yaml")))
		u.keepsPrinted("the metrics of a fleet",
			metrics(u.run(u.old, "fleet status fleet.yaml -o prometheus").stdout),
			metrics(u.run(u.now, "fleet status fleet.yaml -o prometheus").stdout))
		u.want(5, u.now, rollOut)
		require.Equal(u, production, u.files("c2/m1", "c2/m2", "c2/m3"), "the halt stands")

		require.NoError(u, os.Rename(aside, manifest))
		u.awaitHealthy(" -i box/c1/inventory.yaml")
		u.requireCompleted(halted.Rollout.ID)
		require.Equal(u, canary, u.files("c1/m1"), "the canary is not renewed twice")
	})
}

// awaitHealthy waits until all components of a cluster answer.
func (u *upgrade) awaitHealthy(inventory string) {
	u.playbook("{id: ready, action: wait-ready, with: {within: 3m}}")
	u.want(0, u.now, "run ./own.yaml --yes --run-dir elsewhere"+inventory)
}

// TestRolloutKilled kills the rollout and its run on c2, as a loss of power would, when m1 is renewed there.
func TestRolloutKilled(t *testing.T) {
	eachReleaseSince(t, "0.3.0", func(u *upgrade) {
		u.sandbox("--fleet 2 --try")
		u.write("fleet.yaml", fmt.Sprintf(twoClusters, ""))
		u.answersAlike("fleet check fleet.yaml")
		restore := u.killAtRestart("box/c2/m2", "true")
		require.Equal(u, -1, u.runExposed(u.old, rollOut), read(u, u.dir, "output"))
		u.awaitAbandonedLocks(" -i box/c2/inventory.yaml")
		restore()
		finished := u.files("c1/m1", "c1/m2", "c1/m3", "c2/m1")

		status := u.parseStatus(u.alike("fleet status fleet.yaml"))
		require.Equal(u, "cut off", status.Rollout.Phase)
		require.Equal(u, "interrupted", status.Clusters[1].State)
		u.requireCompleted(status.Rollout.ID)
		require.Equal(u, finished, u.files("c1/m1", "c1/m2", "c1/m3", "c2/m1"), "nothing is renewed twice")
		require.NotContains(u, u.run(u.now, "locks -o json -i box/c2/inventory.yaml").stdout, `"left"`)
	})
}
