//go:build compat

package compat

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// execStart matches the line of a unit that starts a program, with arguments that need no quotes.
var execStart = regexp.MustCompile(`(?m)^ExecStart=\S+ ([^"\n]+)$`)

// timerOfTheRelease returns the arguments in the unit that the release installs with these arguments.
func (u *upgrade) timerOfTheRelease(arguments string) string {
	u.Helper()
	units := u.want(0, u.old, "install-timer --print "+arguments).stdout
	line := execStart.FindStringSubmatch(units)
	require.NotNil(u, line, units)
	return line[1]
}

// TestInstalledTimer starts today's program as the unit of a release does. An upgrade leaves that unit as it is.
func TestInstalledTimer(t *testing.T) {
	eachReleaseSince(t, "0.2.0", func(u *upgrade) {
		messages := make(chan string, 8)
		server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body) // The test notices an incomplete body by what it lacks.
			messages <- string(body)
		}))
		defer server.Close()
		u.masters("--try")
		u.write("notify.yaml", "version: 1\nchannels: [{webhook: '"+server.URL+"'}]\n")
		u.write("site.yaml", "version: 1\nname: site\nvars: {keep_backups: 3}\n")
		timer := u.timerOfTheRelease("-f site.yaml --set renew_before=40d --notify notify.yaml --metrics certbook.prom" + hosts + logs)

		u.want(0, u.now, timer)
		u.requireRenewed(u.path("box/m1/etc/kubernetes/pki"))
		u.requireRenewed(u.path("box/m2/etc/kubernetes/pki"))
		require.Contains(u, read(u, u.dir, "certbook.prom"), "certbook_")
		require.Len(u, messages, 1)
		require.Contains(u, <-messages, "apiserver")

		renewed := u.files("m1", "m2")
		u.want(0, u.now, timer)
		require.Equal(u, renewed, u.files("m1", "m2"), "the next night has nothing to do")
	})
}

// TestInstalledTimerOfAFleet does the same for a timer that starts rollouts.
func TestInstalledTimerOfAFleet(t *testing.T) {
	eachReleaseSince(t, "0.3.0", func(u *upgrade) {
		u.sandbox("--fleet 2 --try")
		u.write("fleet.yaml", strings.Replace(fmt.Sprintf(twoClusters, ""), ", soak: 1s", "", 1))

		u.want(0, u.now, u.timerOfTheRelease("fleet.yaml"))
		u.requireRenewed(u.path("box/c1/m3/etc/kubernetes/pki"))
		u.requireRenewed(u.path("box/c2/m3/etc/kubernetes/pki"))
	})
}
