package files

import (
	"path/filepath"
	"strings"
	"testing"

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
