//go:build full

package cas_test

import (
	"strings"
	"testing"

	"certbook/actions/kube/kubetest"
	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

func TestKeyInUseBeatsMostMasters(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 300*nodetest.Day, func(string) {})
	inUse, mistake := nodetest.Text(t, s.PKI("m3", "sa.key")), kubetest.NewCA(t, "sa")
	for _, master := range []string{"m1", "m2"} {
		nodetest.Put(t, s.PKI(master, "sa.key"), string(mistake.KeyPEM(t)), 0o600)
		nodetest.Put(t, s.PKI(master, "sa.pub"), string(mistake.PEM()), 0o600)
	}
	require.Contains(t, s.Ends(1, "plan", "restore-ca", "--set", "from=m1"), "the cluster seems to use the sa of m3")

	s.Ends(0, "repair", "--yes", "--run-dir", s.Runs)
	for _, master := range clitest.SandboxMasters {
		require.Equal(t, inUse, nodetest.Text(t, s.PKI(master, "sa.key")), master)
	}
}

func TestUnattendedRotationNeedsTheGuardsOfTheSite(t *testing.T) {
	t.Parallel()
	s := clitest.NewSandbox(t, 300*nodetest.Day, func(string) {})
	nodetest.Put(t, s.Dir+"/site.yaml", `version: 1
insert: [{before: gate, steps: [{id: approve, action: confirm, with: {message: "Now?", unattended: postpone}}]}]
`, 0o644)
	nodetest.Put(t, s.Inventory, nodetest.Text(t, s.Inventory)+"overlays: [site.yaml]\n", 0o600)
	before := s.KubernetesFiles()
	for _, playbook := range []string{"rotate-sa-key", "extend-ca"} {
		require.Regexp(t, `would\s+run\s+without\s+the\s+gate\s+approve`, s.Ends(2, "run", playbook, "--unattended"))
	}
	nodetest.Put(t, s.Dir+"/site.yaml", strings.Replace(nodetest.Text(t, s.Dir+"/site.yaml"), "before: gate", "at: before_host", 1), 0o644)
	for _, playbook := range []string{"rotate-sa-key", "extend-ca"} {
		_, _, notices := clitest.Certbook(t, "run", playbook, "--unattended", "-i", s.Inventory, "--run-dir", s.Runs)
		require.Contains(t, notices, "approve postpones an unattended run")
	}
	require.Equal(t, before, s.KubernetesFiles())
}
