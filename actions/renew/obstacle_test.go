package renew

import (
	"crypto/x509"
	"testing"

	"certbook/actions/kube"

	"github.com/stretchr/testify/require"
)

func TestKubeconfigIsNotRewrittenIfSomethingWouldBeLost(t *testing.T) {
	const wouldLose = "has other clusters or credentials"
	addCluster := func(m *fakeMaster) {
		m.editAdminConf("clusters:\n", "clusters:\n- {name: other, cluster: {server: 'https://other:6443'}}\n")
	}
	addUser := func(m *fakeMaster) { m.editAdminConf("users:\n", "users:\n- {name: other, user: {}}\n") }
	addToken := func(m *fakeMaster) { m.editAdminConf("  user:\n", "  user:\n    token: secret\n") }
	removeCA := func(m *fakeMaster) { m.editAdminConf(" *certificate-authority-data.*\n", "") }
	for name, c := range map[string]struct {
		edits []func(*fakeMaster)
		want  string
	}{
		"with all its lines, another cluster stays": {edits: []func(*fakeMaster){addCluster}},
		"without the CA, it is written anew":        {edits: []func(*fakeMaster){removeCA}},
		"unless it has another cluster":             {edits: []func(*fakeMaster){removeCA, addCluster}, want: wouldLose},
		"or another user":                           {edits: []func(*fakeMaster){removeCA, addUser}, want: wouldLose},
		"or a token":                                {edits: []func(*fakeMaster){removeCA, addToken}, want: wouldLose},
	} {
		t.Run(name, func(t *testing.T) {
			m := newFakeMaster(t)
			client := m.issue("kubernetes-admin", 10)
			m.putKubeconfig(admin, client)
			for _, edit := range c.edits {
				edit(m)
			}
			layout := m.layout()
			repaired := target{Found: kube.Find(kube.Inventory(layout, nil), "admin.conf"), damage: "any", want: client.Cert, cluster: cluster{server: layout.ServerFor(admin)}}
			obstacle := repaired.obstacle(layout, []*x509.Certificate{m.ca.Cert})
			require.Equal(t, c.want != "", obstacle != "", obstacle)
			require.Contains(t, obstacle, c.want)
		})
	}
}

func TestFileThatCannotBeReadIsInTheWay(t *testing.T) {
	m := newFakeMaster(t)
	m.Delete(apiserver + ".crt")
	m.Mkdir(apiserver + ".crt")
	m.stopAPIServer()
	_, err := (&RenewCerts{}).Check(t.Context(), m)
	require.ErrorContains(t, err, "move it away with 'mv "+apiserver+".crt "+apiserver+".crt.old'")
}
