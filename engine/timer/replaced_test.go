package timer

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSecondTimerKeepsItsVariables(t *testing.T) {
	const proxy = "HTTPS_PROXY=http://a:$e\"c\\r`et@b"
	first := Timer{Name: "prod", Dir: t.TempDir(), Env: []string{proxy, "NO_PROXY=old"}}
	require.Empty(t, first.KeepEnv(), "there is no timer yet")
	require.NoError(t, first.writeEnv())

	second := Timer{Name: "prod", Dir: first.Dir, Env: []string{"no_proxy=new"}}
	require.Equal(t, []string{"HTTPS_PROXY"}, second.KeepEnv())
	require.Equal(t, []string{"no_proxy=new", proxy}, second.Env)
}
