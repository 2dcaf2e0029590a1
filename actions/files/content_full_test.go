//go:build full

package files

import (
	"strings"
	"testing"
	"time"

	"certbook/actions/node/nodetest"

	"github.com/stretchr/testify/require"
)

// TestKubeconfigContent checks that a plan shows a kubeconfig as it will be once it has the new
// certificate, without keys.
func TestKubeconfigContent(t *testing.T) {
	nodetest.NeedRoot(t)
	h, at := nodetest.TempHost(t)
	now := time.Now()
	ca := nodetest.Issue(t, nil, "kubernetes", now.Add(-nodetest.Day), now.Add(100*nodetest.Day))
	old, fresh := nodetest.Issue(t, &ca, "kubernetes-admin", now.Add(-nodetest.Day), now.Add(nodetest.Day)), nodetest.Issue(t, &ca, "kubernetes-admin", now.Add(-nodetest.Day), now.Add(90*nodetest.Day))
	nodetest.Put(t, at("/etc/kubernetes/admin.conf"), nodetest.Kubeconfig(t, ca, fresh, "kubernetes", "kubernetes-admin"), 0o600)
	nodetest.Put(t, at("/root/.kube/config"), nodetest.Kubeconfig(t, ca, old, "prod", "admin-prod"), 0o600)
	a := copyOf("/etc/kubernetes/admin.conf", ".kube/config")
	a.Users, a.Merge = []string{"root"}, "kubeconfig"
	res, err := a.Check(t.Context(), h)
	require.NoError(t, err)
	content := res.Changes[0].Content
	require.Contains(t, content.New, "name: prod")
	require.Contains(t, content.New, "client-key-data: REDACTED")
	require.NotEqual(t, content.Old, content.New)
	certificate := func(text string) string {
		_, rest, _ := strings.Cut(text, "client-certificate-data: ")
		value, _, _ := strings.Cut(rest, "\n")
		return value
	}
	require.NotEqual(t, certificate(content.Old), certificate(content.New))
	require.Equal(t, content.New, strings.ReplaceAll(content.Old, certificate(content.Old), certificate(content.New)), "nothing else changes")
}
