//go:build full

package cas_test

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

func TestKubeletWithItsOwnCopyOfTheCA(t *testing.T) {
	t.Parallel()
	const copyOfCA = "/var/lib/kubelet/client-ca.crt"
	m1, _, foreign := clitest.MastersOfTwoClusters(t)
	rotate := []string{"rotate-ca", "--set", "cas=[ca]"}

	// stopped returns a site whose rotation has stopped at the copy on one host, and the error.
	stopped := func(t *testing.T, host, otherCAs string) (caSite, string) {
		s := newCASite(t, map[string]kubeadm.Tree{"m1": m1, "w1": clitest.Worker(t, m1, "w1", time.Now().AddDate(1, 0, 0))})
		old := s.pki(t, "m1", "ca.crt")
		nodetest.Put(t, s.trees[host].Path(copyOfCA), otherCAs+strings.TrimSpace(old), 0o644)
		nodetest.Put(t, s.trees[host].Path("/var/lib/kubelet/config.yaml"), "authentication: {x509: {clientCAFile: "+copyOfCA+"}}\n", 0o644)
		s.goes(t, clitest.AttentionCode, rotate...)
		code, _, stderr := s.Run(t, append([]string{"run"}, rotate...)...)
		require.Equal(t, clitest.AttentionCode, code, stderr)
		require.Contains(t, stderr, host+": kubelet_trust: the kubelet has its own copy of the CA")
		require.Equal(t, old, blocks(s.pki(t, "m1", "ca.crt"))[0], "the old CA still signs")
		return s, stderr
	}
	// paste runs the command of the error on the files of a host. No kubelet runs there.
	paste := func(t *testing.T, tree kubeadm.Tree, message string) {
		found := regexp.MustCompile(`continue:\s+(.*) && sudo systemctl restart kubelet\n`).FindStringSubmatch(message)
		require.NotNil(t, found, message)
		command := strings.NewReplacer("sudo ", "", " /", " "+tree.Root+"/").Replace(found[1])
		out, err := exec.Command("sh", "-c", command).CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	acceptsAPIServer := func(t *testing.T, s caSite, host string) bool {
		return verifies(t, nodetest.Text(t, s.trees[host].Path(copyOfCA)), s.pki(t, "m1", "apiserver-kubelet-client.crt"))
	}

	t.Run("on a worker", func(t *testing.T) {
		t.Parallel()
		s, message := stopped(t, "w1", "")
		paste(t, s.trees["w1"], message)
		require.Contains(t, s.goes(t, clitest.AttentionCode, rotate...), "is at stage 2 of 3")
		s.goes(t, 0, append(rotate, "--set", "stage=drop")...)
		require.True(t, acceptsAPIServer(t, s, "w1"))
		require.Len(t, blocks(nodetest.Text(t, s.trees["w1"].Path(copyOfCA))), 1)
	})
	t.Run("in a bundle on a master", func(t *testing.T) {
		t.Parallel()
		other := nodetest.Text(t, foreign.CertFile("ca"))
		s, message := stopped(t, "m1", other)
		paste(t, s.trees["m1"], message)
		require.Contains(t, s.goes(t, clitest.AttentionCode, rotate...), "is at stage 2 of 3")
		require.True(t, acceptsAPIServer(t, s, "m1"))
		require.Contains(t, nodetest.Text(t, s.trees["m1"].Path(copyOfCA)), other)
	})
	t.Run("left out", func(t *testing.T) {
		t.Parallel()
		s, message := stopped(t, "w1", "")
		require.Contains(t, message, "--set 'leave_out=["+copyOfCA+"]'")
		require.Contains(t, s.goes(t, clitest.AttentionCode, append(rotate, "--set", "leave_out=["+copyOfCA+"]")...), "is at stage 2 of 3")
		require.False(t, acceptsAPIServer(t, s, "w1"))
	})
}
