//go:build compat

package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// withPlaces is a playbook that writes a file on one host after the other, and has all five places.
const withPlaces = `version: 1
name: own
plays:
- {name: first, hosts: masters, steps: [{place: before_run}]}
- name: change
  hosts: masters
  serial: 1
  steps:
  - place: before_host
  - {id: note, action: write-file, with: {dest: /run/note, text: changed}}
  - place: after_host
  finally:
  - place: always_after_host
- {name: last, hosts: masters, steps: [{place: after_run}]}
`

// draining is an overlay that marks a host as drained while it is changed. It takes the directory for the marks, and
// the place and the condition of a step that kills the run.
const draining = `version: 1
name: site
insert:
- at: before_host
  steps: [{id: drain, action: run-command, on: controller, with: {argv: [touch, '%[1]s/${host.name}'], harmless: true}}]
- at: %[2]s
  steps: [{id: kill, action: run-command, on: controller, when: '%[3]s', with: {argv: ['%[1]s/../kill-once'], harmless: true}}]
- at: always_after_host
  steps: [{id: uncordon, action: run-command, on: controller, with: {argv: [rm, -f, '%[1]s/${host.name}'], harmless: true}}]
`

// killedAtPlace has the release run a playbook with the overlay draining, and kills it at a place. At the
// places of a host, that happens on m2. It returns the ID of the run.
func (u *upgrade) killedAtPlace(playbook, place string) string {
	u.Helper()
	condition := "true"
	if strings.HasSuffix(place, "_host") {
		condition = `host.name == "m2"`
	}
	require.NoError(u, os.Mkdir(u.path("drained"), 0o700))
	u.write("site.yaml", fmt.Sprintf(draining, u.path("drained"), place, condition))
	u.write("kill-once", fmt.Sprintf("#!/bin/sh\ncd '%s'\n[ -e killed ] || { touch killed && kill -KILL \"$(cat pid)\"; }\n", u.dir))
	require.Equal(u, -1, u.runExposed(u.old, "run "+playbook+" --yes -f site.yaml"+hosts), read(u, u.dir, "output"))
	u.awaitAbandonedLocks(hosts)
	id, _ := u.lastRun()
	return id
}

// hostsWith returns those of m1 and m2 for which a file exists. The pattern has %s for the name of the host.
func (u *upgrade) hostsWith(pattern string) (names []string) {
	for _, host := range []string{"m1", "m2"} {
		if _, err := os.Stat(filepath.Join(u.dir, fmt.Sprintf(pattern, host))); err == nil {
			names = append(names, host)
		}
	}
	return names
}

// TestPlaceKilled resumes or rolls back a run that was killed at each of the places. No host may stay drained.
func TestPlaceKilled(t *testing.T) {
	both, second := []string{"m1", "m2"}, []string{"m2"}
	eachReleaseSince(t, "0.4.0", func(u *upgrade) {
		for _, c := range []struct {
			place            string
			changed, drained []string // when the run is killed
		}{
			{"before_run", nil, nil},
			{"before_host", []string{"m1"}, second},
			{"after_host", both, second},
			{"always_after_host", both, second},
			{"after_run", both, nil},
		} {
			for command, changedInTheEnd := range map[string][]string{"resume": both, "rollback": nil} {
				if command == "rollback" && c.changed == nil {
					continue // There is nothing to undo.
				}
				u.Run(c.place+"/"+command, func(t *testing.T) {
					u := newUpgrade(t, u.old.name)
					u.emptyHosts("")
					u.write("own.yaml", withPlaces)
					id := u.killedAtPlace("./own.yaml", c.place)
					require.Equal(u, c.changed, u.hostsWith("%s/run/note"))
					require.Equal(u, c.drained, u.hostsWith("drained/%s"))
					require.Contains(u, u.alike("runs"), "cut off")

					line := command + " --yes " + id
					if command == "rollback" {
						line += " --set restart=none --set verify_served=false" // These hosts have no Kubernetes.
					}
					u.want(0, u.now, line)
					require.Equal(u, changedInTheEnd, u.hostsWith("%s/run/note"))
					require.Empty(u, u.hostsWith("drained/%s"))
					require.NotContains(u, u.want(0, u.now, "runs -o json").stdout, `"unfinished"`)
				})
			}
		}
	})
}

// TestPlaceKilledInARenewal resumes the shipped playbook that the release has kept, with the steps that it has
// put at the places.
func TestPlaceKilledInARenewal(t *testing.T) {
	eachReleaseSince(t, "0.4.0", func(u *upgrade) {
		u.masters("--try")
		id := u.killedAtPlace("renew", "before_host")
		finished := u.files("m1")
		require.Equal(u, []string{"m2"}, u.hostsWith("drained/%s"))

		refusal := u.want(1, u.now, "run --yes -f site.yaml"+hosts).stderr
		require.Contains(u, refusal, id)
		require.Contains(u, refusal, "uncordon", "the log says which step was missed")

		u.want(0, u.now, "resume --yes "+id)
		require.Empty(u, u.hostsWith("drained/%s"))
		u.requireRenewed(u.path("box/m2/etc/kubernetes/pki"))
		require.Equal(u, finished, u.files("m1"))
		u.want(0, u.now, "check --warn 1d"+hosts)
	})
}
