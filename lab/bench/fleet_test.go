//go:build bench

package bench_test

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestFleetCheck compares a check of CLUSTERS clusters of one master with that of one inventory with as
// many hosts. All are names of one sshd.
func TestFleetCheck(t *testing.T) {
	n, err := strconv.Atoi(cmp.Or(os.Getenv("CLUSTERS"), "1000"))
	require.NoError(t, err, "CLUSTERS")
	s, certbook, dir := newFleet(t), build(t, "certbook/cmd/certbook"), t.TempDir()
	config := write(t, dir, "ssh_config", "Host h*\n  HostName "+s.address+"\n")
	inventory := func(file string, hosts ...string) string {
		return write(t, dir, file, fmt.Sprintf("version: 1\nssh: {connect_timeout: 2m, user: root, port: %d, identity: [%s], known_hosts: [%s]}\nhosts: {%s: {}}\ngroups: {masters: {hosts: [%s]}}\n",
			s.Port, s.Identity, s.KnownHosts, strings.Join(hosts, ": {}, "), strings.Join(hosts, ", ")))
	}
	var hosts []string
	for i := range n {
		hosts = append(hosts, fmt.Sprint("h", i))
		inventory(fmt.Sprintf("cluster-%d.yaml", i), hosts[i])
	}
	check := func(args ...string) []string { // on a busy machine, a few handshakes may time out
		return append([]string{"sh", "-c", `"$@" --all --ssh-config "$0" || [ $? = 3 ]`, config, certbook}, args...)
	}
	clusters := write(t, dir, "fleet.yaml", "version: 1\nclusters: [{inventory: cluster-*.yaml}]\n")
	costs := race(t, fmt.Sprintf("A check of %d masters, 10 at once", n), n-n/20, []client{
		{name: "certbook check, one inventory", want: "apiserver-etcd-client", argv: check("check", "-i", inventory("all.yaml", hosts...))},
		{name: "certbook fleet check, an inventory each", want: " fine ", argv: check("fleet", "check", clusters, "--run-dir", t.TempDir())},
	})
	require.LessOrEqual(t, float64(costs[1].wall), 1.5*float64(costs[0].wall), "the time of the fleet check")
	require.Less(t, costs[1].memory<<10, int64(300e6), "its memory")
}
