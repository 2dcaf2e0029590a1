package renewal_test

import (
	"regexp"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

func TestEmptyKeyStandsForAListThatIsEmptyByDefault(t *testing.T) {
	t.Parallel()
	s := splitSandbox{clitest.NewSandbox(t, 300*nodetest.Day, func(string) {})}
	inventory := nodetest.Text(t, s.Inventory)
	nodetest.Put(t, s.Inventory, inventory+"vars:\n  add_sans:\n  kubeconfig_users: null\n", 0o600)
	s.ends(0, "repair", "--yes")
	s.ends(0, "check")
	run := s.ends(0, "run", "--yes", "--set", "force=true", "--set", "names=apiserver")
	s.ends(0, "rollback", regexp.MustCompile(`run (\S+): ok`).FindStringSubmatch(run)[1], "--yes")

	nodetest.Put(t, s.Inventory, inventory+"vars:\n  names:\n", 0o600)
	require.Contains(t, s.ends(2, "plan"), "want a list", "an empty list would not mean all certificates")
}
