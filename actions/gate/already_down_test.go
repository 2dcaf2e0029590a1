package gate

import (
	"strings"
	"testing"
	"time"

	"certbook/actions/node"
	"certbook/actions/node/nodetest"

	"github.com/stretchr/testify/assert"
)

// TestGateLetsAMasterThatIsDownBeRepaired gives a master a damaged certificate. It may only be restarted if the
// others lose nothing by that.
func TestGateLetsAMasterThatIsDownBeRepaired(t *testing.T) {
	unhealthyMember := func(metrics string) func(*nodetest.FakeNode) {
		return func(n *nodetest.FakeNode) {
			n.Etcdctl = nil
			n.Respond(nodetest.HealthURLs["etcd"], 503, `{"health":"false"}`)
			n.Respond("http://127.0.0.1:2381/metrics", 200, metrics)
		}
	}
	onlyMetricsLackLeader := func(n *nodetest.FakeNode) {
		n.Etcdctl = nil
		n.Respond("http://127.0.0.1:2381/metrics", 200, "etcd_server_has_leader 0\netcd_network_known_peers{Local=\"a\",Remote=\"b\"} 1\n")
	}
	serverDown := func(ip string) func(*nodetest.FakeNode) {
		return func(n *nodetest.FakeNode) { n.Respond("https://"+ip+":6443/readyz", 500, "[-]etcd failed") }
	}
	otherMemberDown := func(n *nodetest.FakeNode) {
		n.Etcdctl["health --cluster"] = strings.Replace(nodetest.MemberHealth, `.13:2379","health":true`, `.13:2379","health":false`, 1)
	}
	for name, c := range map[string]struct {
		faults []func(*nodetest.FakeNode)
		passes bool
	}{
		"its member has no leader":              {[]func(*nodetest.FakeNode){unhealthyMember("etcd_server_has_leader 0\n")}, true},
		"only its metrics say that it has none": {[]func(*nodetest.FakeNode){onlyMetricsLackLeader}, true},
		"its member is unhealthy, but votes":    {[]func(*nodetest.FakeNode){unhealthyMember("etcd_server_has_leader 1\n")}, false},
		"its API server is down":                {[]func(*nodetest.FakeNode){serverDown("172.30.0.11")}, true},
		"another API server is down":            {[]func(*nodetest.FakeNode){serverDown("172.30.0.12")}, false},
		"it is down, but etcd needs its member": {[]func(*nodetest.FakeNode){serverDown("172.30.0.11"), otherMemberDown}, false},
	} {
		n := nodetest.Cluster(t, "crictl")
		nodetest.ControlPlane(t, n.Fake, time.Now())
		n.Put("/etc/kubernetes/pki/etcd/peer.crt", []byte("damaged"))
		for _, fault := range c.faults {
			fault(n)
		}
		_, err := newGate().Check(t.Context(), n)
		assert.Equal(t, c.passes, err == nil, "%s: %v", name, err)
	}
}

func TestFailedCertificatesAreJudgedWithTheirKeys(t *testing.T) {
	n, ca := nodetest.Serving(t)
	hasFailed := func() bool {
		layout, now, err := node.SurveyNow(t.Context(), n)
		assert.NoError(t, err)
		return hasFailedCertificate(t.Context(), n, layout, now)
	}
	assert.False(t, hasFailed())
	n.Put("/etc/kubernetes/pki/apiserver.key", ca.KeyPEM(t))
	assert.True(t, hasFailed())
}
