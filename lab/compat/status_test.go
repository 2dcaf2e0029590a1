//go:build compat

package compat

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestStatusOfACheck reads what a check of the release has found. A check writes no log, so only the status has that.
func TestStatusOfACheck(t *testing.T) {
	eachReleaseSince(t, "0.8.0", func(u *upgrade) {
		const lost = "box/m2/etc/kubernetes/pki/front-proxy-ca.crt"
		const check = "check --warn 1d" + allMasters
		u.sandbox("--try")
		// Up to 0.9.0, a check only updates the status of a cluster that has had a run.
		u.want(3, u.old, "run check --unattended"+allMasters)
		certificate := u.take(lost)
		u.want(3, u.old, check)

		require.Contains(u, u.alike("status"), `"by_check": true`)
		require.Contains(u, u.want(3, u.now, "status").stdout, "front-proxy-ca")

		require.NoError(u, os.WriteFile(u.path(lost), []byte(certificate), 0o644))
		u.want(0, u.now, check)
		require.NotContains(u, u.run(u.now, "status").stdout, "front-proxy-ca", "today's check must replace that of the release")
	})
}

// TestKeysOfNotifications lets the release report a finding. Today's timer must not report it again, but must report a new one.
func TestKeysOfNotifications(t *testing.T) {
	eachReleaseSince(t, "0.8.0", func(u *upgrade) {
		const timer = "run check --unattended --set renew_before=2d --notify notify.yaml" + allMasters
		messages := make(chan string, 8)
		server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body) // The test notices an incomplete body by what it lacks.
			messages <- string(body)
		}))
		defer server.Close()
		u.write("notify.yaml", "version: 1\nchannels: [{webhook: '"+server.URL+"'}]\n")
		u.sandbox("--try")

		require.NoError(u, os.Remove(u.path("box/m2/etc/kubernetes/pki/front-proxy-ca.crt")))
		u.want(3, u.old, timer)
		require.Len(u, messages, 1)
		require.Contains(u, <-messages, "front-proxy-ca")
		u.want(3, u.now, timer)
		require.Empty(u, messages, "the release has already reported this")

		require.NoError(u, os.Remove(u.path("box/m3/etc/kubernetes/pki/sa.pub")))
		u.want(3, u.now, timer)
		require.Len(u, messages, 1)
		require.Contains(u, <-messages, "sa.pub")
	})
}

// TestObservations has a timer of the release with a short threshold, which only the observations of the hosts store.
// The status must keep to it, although today's check calls the certificates due.
func TestObservations(t *testing.T) {
	eachReleaseSince(t, "0.9.0", func(u *upgrade) {
		u.sandbox("--try")
		u.want(0, u.old, "run --unattended --set renew_before=2d"+allMasters)
		u.alike("status")

		u.want(3, u.now, "check"+allMasters)
		u.want(0, u.now, "status")
	})
}

// TestRetiredCluster drops a cluster with the command that the release prints. It must stay dropped until its next check.
func TestRetiredCluster(t *testing.T) {
	eachReleaseSince(t, "0.10.0", func(u *upgrade) {
		const inventory = "box/inventory.yaml"
		u.sandbox("--try")
		u.want(3, u.old, "check"+allMasters)
		hosts := u.take(inventory)
		drop := regexp.MustCompile(`if retired .*: (touch .*)`).FindStringSubmatch(u.want(3, u.old, "status").stdout)
		require.NotNil(u, drop)
		require.Contains(u, u.run(u.now, "status").stdout, drop[1])

		_, err := tool(u.dir, "sh", "-c", drop[1])
		require.NoError(u, err)
		require.NotContains(u, u.run(u.now, "status").stdout, inventory)

		u.write(inventory, hosts)
		u.want(3, u.now, "check"+allMasters)
		require.Contains(u, u.want(3, u.now, "status").stdout, inventory)
	})
}

// TestEtcdHostsInTheStatus has the release find an etcd host that is due. Today's status must still know that only
// external-etcd renews it, also after a check of the masters.
func TestEtcdHostsInTheStatus(t *testing.T) {
	eachReleaseSince(t, "0.15.0", func(u *upgrade) {
		u.sandbox("--try")
		for _, ofMasters := range []string{"manifests/kube-*", "*.conf", "pki/*.*"} {
			for _, file := range glob(u, u.dir, "box/m3/etc/kubernetes", ofMasters) {
				require.NoError(u, os.Remove(file))
			}
		}
		inventory := "version: 1\ngroups: {masters: {hosts: [m1, m2]}, etcd: {hosts: [m3]}}\nhosts:\n"
		for _, host := range []string{"m1", "m2", "m3"} {
			inventory += "  " + host + ": {connection: local, root: " + u.path("box/"+host) + "}\n"
		}
		u.write("inventory.yaml", inventory)
		u.want(3, u.old, "check --limit m3"+hosts)

		require.Contains(u, u.alike("status"), `"etcd_host": true`)
		require.Contains(u, u.want(3, u.now, "status").stdout, "external-etcd")
		u.run(u.now, "check --limit masters"+hosts)
		require.Contains(u, u.want(3, u.now, "status -o json").stdout, `"etcd_host": true`)
	})
}
