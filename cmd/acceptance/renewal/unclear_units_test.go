//go:build full

package renewal_test

import (
	"fmt"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

// TestUnitOfEtcdIsReadOrReported has a member whose peer certificate has expired.
func TestUnitOfEtcdIsReadOrReported(t *testing.T) {
	t.Parallel()
	s, member := clitest.NewSandbox(t, 200*24*time.Hour, func(string) {}), t.TempDir()
	s.Ends(0, "run", "--yes")
	s.Inventory = s.Dir + "/with-etcd.yaml"
	inventory := fmt.Sprintf(`version: 1
hosts: {m1: {connection: local, root: %[1]s/m1}, m2: {connection: local, root: %[1]s/m2}, m3: {connection: local, root: %[1]s/m3}, e1: {connection: local, root: %[2]s}}
groups: {masters: {hosts: [m1, m2, m3]}, etcd: {hosts: [e1]}}
`, s.Dir, member)
	nodetest.Put(t, s.Inventory, inventory, 0o600)
	now := time.Now()
	ca := nodetest.Issue(t, nil, "etcd-ca", now.AddDate(-1, 0, 0), now.AddDate(9, 0, 0))
	for name, days := range map[string]int{"server": 200, "peer": -1} {
		pair := nodetest.Issue(t, &ca, name, now.AddDate(0, 0, -100), now.AddDate(0, 0, days))
		nodetest.Put(t, member+"/ssl/"+name+".crt", string(pair.CertPEM()), 0o600)
	}
	nodetest.Put(t, member+"/etc/default/etcd", "ETCD_CERT_FILE=/ssl/server.crt\nETCD_PEER_CERT_FILE=/ssl/peer.crt\n", 0o600)
	const unit = "/lib/systemd/system/etcd.service"

	nodetest.Put(t, member+unit, "[Service]\nEnvironmentFile=-/etc/default/%p\nExecStart=/usr/bin/etcd\n", 0o600)
	require.Contains(t, s.Ends(4, "check"), "/ssl/peer.crt (--peer-cert-file) expired on")

	nodetest.Put(t, member+unit, "[Service]\nExecStart=/opt/start-etcd.sh\n", 0o600)
	check := s.Ends(3, "check")
	require.Contains(t, check, "units, not checked: etcd.service")
	require.NotRegexp(t, `all \d+ certificates are valid|is this host a master`, check)
	require.Contains(t, s.Ends(3, "run", "--unattended", "--set", "add_sans=[api.example]"), "it starts /opt/start-etcd.sh")
	require.NotContains(t, s.Ends(3, "check", "--set", "add_sans=[api.example]"), "not valid for", "the renewal has taken place")

	const listed = "vars: {other_certificates: [{hosts: e1, file: /ssl/server.crt, external: true, port: 2379}]}\n"
	nodetest.Put(t, s.Inventory, inventory+listed, 0o600)
	_, said, _ := clitest.Certbook(t, "check", "-i", s.Inventory, "--run-dir", s.Runs)
	require.Contains(t, said, "e1")
	require.NotContains(t, said, "etcd.service")
}
