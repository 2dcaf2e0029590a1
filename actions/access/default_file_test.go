package access

import (
	"testing"

	"certbook/actions/kube/kubetest"
	"certbook/actions/node/nodetest"

	"github.com/stretchr/testify/require"
)

func TestFileThatIsPassedOverIsNamed(t *testing.T) {
	t.Chdir(t.TempDir())
	ca := kubetest.NewCA(t, "kubernetes")
	own := string(kubetest.Kubeconfig("https://api", ca, kubetest.Issue(t, ca, kubetest.Leaf(t, "dev")), "eA=="))
	warnings := func(file string) []string {
		p := &planner{Request: Request{User: "dev", Files: []string{file}}}
		p.warnOfPassedOverFiles()
		return p.warnings
	}
	nodetest.Put(t, "dev.kubeconfig", own, 0o600)
	require.Empty(t, warnings(FileOf("dev")))

	nodetest.Put(t, "dev.kubeconfig", own+"- {name: cloud, user: {token: abc}}\n", 0o600)
	require.Equal(t, []string{`dev.kubeconfig has other users besides "dev", so dev-2.kubeconfig is used in its place; ` +
		"to renew the certificate in it, add --kubeconfig dev.kubeconfig"}, warnings(FileOf("dev")))
	require.Empty(t, warnings("dev.kubeconfig"))
}
