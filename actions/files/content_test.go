package files

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"certbook/actions/controller"
	"certbook/actions/node/nodetest"
	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// TestContent checks that a plan has the text of the files that a step would write, and none of
// their secrets, wherever the files are.
func TestContent(t *testing.T) {
	const secret = "correct-horse-battery"
	h, at := nodetest.TempHost(t)
	check := func(a *CopyFile) (before, after string) {
		t.Helper()
		res, err := a.Check(t.Context(), h)
		require.NoError(t, err)
		require.Len(t, res.Changes, 1)
		c := res.Changes[0]
		require.NotContains(t, c.Content.Old+c.Content.New, secret)
		require.NotContains(t, c.Content.Old+c.Content.New, "BEGIN PRIVATE KEY")
		return c.Content.Old, c.Content.New
	}
	nodetest.Put(t, at("/src"), "port: 2\npassword: "+secret+"\n", 0o644)
	nodetest.Put(t, at("/dest"), "port: 1\npassword: old-"+secret+"\n", 0o644)
	before, after := check(copyOf("/src", "/dest"))
	require.Equal(t, "port: 1\npassword: REDACTED\n", before)
	require.Equal(t, "port: 2\npassword: REDACTED\n", after)
	res, err := copyOf("/src", "/dest").Check(t.Context(), h)
	require.NoError(t, err)
	require.Equal(t, engine.Withheld, res.Changes[0].Before["sha256"])
	require.Equal(t, engine.Withheld, res.Changes[0].After["sha256"])

	exchange := t.TempDir()
	push := copyOf(filepath.Join(exchange, "mine"), "/dest")
	push.From, push.Secret, push.exchange = "controller", true, exchange
	nodetest.Put(t, push.Src, "port: 3\npassword: "+secret+"\n", 0o644)
	_, after = check(push)
	require.Equal(t, "port: 3\npassword: REDACTED\n", after)

	nodetest.Put(t, push.Src, "db:5432:*:app:"+secret+"\n", 0o600)
	res, err = push.Check(t.Context(), h)
	require.NoError(t, err)
	require.Nil(t, res.Changes[0].Content, "others cannot read the controller's file")
	nodetest.Put(t, at("/src"), "db:5432:*:app:"+secret+"\n", 0o640)
	res, err = copyOf("/src", "/dest").Check(t.Context(), h)
	require.NoError(t, err)
	require.Nil(t, res.Changes[0].Content, "others cannot read the host's file")
	nodetest.Put(t, at("/src"), "port: 2\n", 0o644)
	nodetest.Put(t, at("/dest"), "db:5432:*:app:"+secret+"\n", 0o600)
	res, err = copyOf("/src", "/dest").Check(t.Context(), h)
	require.NoError(t, err)
	require.Nil(t, res.Changes[0].Content, "nor the one that is replaced")

	nodetest.Put(t, at("/dest"), strings.Repeat("x", maxContent+1), 0o644)
	res, err = copyOf("/src", "/dest").Check(t.Context(), h)
	require.NoError(t, err)
	require.Nil(t, res.Changes[0].Content, "too large to be read by people")
	require.Equal(t, controller.HashOf([]byte(strings.Repeat("x", maxContent+1))), res.Changes[0].Before["sha256"])
	require.Equal(t, controller.HashOf([]byte("port: 2\n")), res.Changes[0].After["sha256"])
}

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
