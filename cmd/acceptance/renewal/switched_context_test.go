//go:build full

package renewal_test

import (
	"encoding/json"
	"os/exec"
	"testing"

	"certbook/cmd/internal/clitest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// TestKubeconfigsKeepOtherEntries lets kubectl add a cluster and two tokens to three files, switch to that cluster,
// and write the files as JSON. It then shows what the renewals have left of them.
func TestKubeconfigsKeepOtherEntries(t *testing.T) {
	t.Parallel()
	const adminConf, copyOfRoot, devConf = "/etc/kubernetes/admin.conf", "/root/.kube/config", "/etc/kubernetes/dev.conf"
	kubectl := kubeadm.Package(t, "kubernetes-client", "1.34.3", "kubectl")
	m := clitest.Local(t, clitest.DueMaster(t, "1.34.3").Copy(t))
	config := func(file string, args ...string) string {
		out, err := exec.CommandContext(t.Context(), kubectl, append([]string{"--kubeconfig", m.Tree.Path(file), "config"}, args...)...).CombinedOutput()
		require.NoError(t, err, string(out))
		return string(out)
	}
	code, stderr := generateKubeconfig(t, m, "{name: dev, client_name: dev}")
	require.Zero(t, code, stderr)
	clitest.PutFile(t, m.Tree, copyOfRoot, clitest.FileText(t, m.Tree, adminConf))

	ownUsers := map[string]string{adminConf: "kubernetes-admin", copyOfRoot: "kubernetes-admin", devConf: "dev"}
	entriesBefore, certificatesBefore := map[string]string{}, map[string]string{}
	certificateIn := func(file string) string {
		return config(file, "view", "--raw", "-o", "jsonpath={.users[*].user.client-certificate-data}")
	}
	entriesIn := func(file string) string { // Without --raw, kubectl hides certificates, keys and tokens.
		return config(file, "view") + config(file, "view", "--raw", "-o", "jsonpath={.users[*].user.token}")
	}
	for file, user := range ownUsers {
		config(file, "set-credentials", user, "--token", "beside")
		config(file, "set-credentials", "cloud", "--token", "other")
		config(file, "set-cluster", "cloud", "--server", "https://127.0.0.1:9")
		config(file, "set-context", "cloud", "--cluster", "cloud", "--user", "cloud")
		config(file, "use-context", "cloud")
		clitest.PutFile(t, m.Tree, file, config(file, "view", "--raw", "-o", "json"))
		entriesBefore[file], certificatesBefore[file] = entriesIn(file), certificateIn(file)
	}

	code, _, stderr = m.Run(t, "run", "renew")
	require.Zero(t, code, stderr)
	code, stderr = generateKubeconfig(t, m, "{name: dev, client_name: dev, force: true}")
	require.Zero(t, code, stderr)
	for file := range ownUsers {
		require.Equal(t, entriesBefore[file], entriesIn(file), file)
		require.NotEqual(t, certificatesBefore[file], certificateIn(file), file)
		require.True(t, json.Valid([]byte(clitest.FileText(t, m.Tree, file))), file)
	}
}
