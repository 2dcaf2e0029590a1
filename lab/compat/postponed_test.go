//go:build compat

package compat

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// closing is an overlay whose window closes at a place, if a condition holds and the variable closed is set.
const closing = `version: 1
name: window
vars: {closed: false}
insert:
- at: %s
  steps: [{id: window, action: postpone, when: 'vars.closed && %s', with: {reason: only on Sundays}}]
`

const inWindow = " -f window.yaml" + hosts

// postponements returns the reasons that status has for work that is left to a later run.
func (u *upgrade) postponements() []string {
	u.Helper()
	var status struct {
		Clusters []struct{ Postponed []string }
	}
	require.NoError(u, json.Unmarshal([]byte(u.alike("status")), &status))
	require.Len(u, status.Clusters, 1)
	return status.Clusters[0].Postponed
}

// TestPostponedByATimer has a run that leaves no log, because it changes nothing. Only its status is stored.
func TestPostponedByATimer(t *testing.T) {
	eachReleaseSince(t, "0.4.0", func(u *upgrade) {
		u.emptyHosts("")
		u.write("own.yaml", withPlaces)
		u.write("window.yaml", fmt.Sprintf(closing, "before_run", "true"))
		u.want(0, u.old, "run ./own.yaml --unattended --set closed=true"+inWindow)
		require.Empty(u, u.hostsWith("%s/run/note"))
		require.Equal(u, []string{"only on Sundays"}, u.postponements())

		u.want(0, u.now, "run ./own.yaml --unattended"+inWindow)
		require.Equal(u, []string{"m1", "m2"}, u.hostsWith("%s/run/note"))
		require.NotContains(u, u.run(u.now, "status").stdout, "only on Sundays")
	})
}

// TestPostponedHalfway has a window that closes between m1 and m2. Today's program undoes that run, or does the rest.
func TestPostponedHalfway(t *testing.T) {
	eachReleaseSince(t, "0.4.0", func(u *upgrade) {
		u.masters("--try")
		u.write("window.yaml", fmt.Sprintf(closing, "before_host", `host.name == "m2"`))
		before, second := u.files("m1", "m2"), u.files("m2")
		renewOnlyTheFirst := func() (id string) {
			e := u.run(u.old, "run --yes --set closed=true"+inWindow)
			require.Contains(u, []int{0, 3}, e.code, "%s\n%s", e.stdout, e.stderr)
			u.requireRenewed(u.path("box/m1/etc/kubernetes/pki"))
			require.Equal(u, second, u.files("m2"))
			id, _ = u.lastRun()
			return id
		}

		id := renewOnlyTheFirst()
		runs := u.alike("runs")
		require.Regexp(u, `"postponed": ?true`, runs)
		require.NotContains(u, runs, `"unfinished"`)
		require.Len(u, u.postponements(), 1)
		require.Contains(u, u.want(0, u.now, "report -o markdown "+id).stdout, "only on Sundays")
		u.want(0, u.now, "rollback --yes "+id)
		require.Equal(u, before, u.files("m1", "m2"))

		renewOnlyTheFirst()
		first := u.files("m1")
		u.want(0, u.now, "run --yes"+inWindow)
		u.requireRenewed(u.path("box/m2/etc/kubernetes/pki"))
		require.Equal(u, first, u.files("m1"), "it is not renewed twice")
		require.NotContains(u, u.want(0, u.now, "status").stdout, "only on Sundays")
	})
}

// TestHeldBackWork has work that no timer does. Today's program keeps its command, and knows the overlay that it had.
func TestHeldBackWork(t *testing.T) {
	eachReleaseSince(t, "0.11.0", func(u *upgrade) {
		u.masters("--try")
		u.write("window.yaml", fmt.Sprintf(closing, "before_run", "true"))
		u.run(u.old, "run --yes --set closed=true --set add_sans=[api.example.com]"+inWindow)
		const command = `repeat the run: certbook run renew --set 'add_sans=\[api.example.com\]' .*window.yaml --set closed=true`
		require.Regexp(u, command, u.want(3, u.old, "status").stdout)
		require.Regexp(u, command, u.want(3, u.now, "status").stdout)
		require.Contains(u, u.run(u.now, "plan"+hosts).stderr, "lacks gates or hooks that the cluster's last run had: window")

		u.run(u.now, "run --unattended --set closed=true"+inWindow)
		require.Regexp(u, command, u.want(3, u.now, "status").stdout)
	})
}
