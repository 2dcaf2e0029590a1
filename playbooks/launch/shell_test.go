package launch

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/engine"
	"certbook/engine/history"
	"certbook/schema"
)

func TestDirectoryOfARunThatHasNotLoggedIt(t *testing.T) {
	for name, c := range map[string]struct {
		typed          []string
		exchange, want string
	}{
		"a relative name":         {[]string{"./sub/mine.yaml", "/site/mine.yaml"}, "/keys/" + DefaultExchange, "/site"},
		"one name ends the other": {[]string{"sub/mine.yaml", "mine.yaml"}, "/keys", "/site"},
		"the default exchange":    {[]string{"/site/sub/mine.yaml"}, "/home/jane/" + DefaultExchange, "/home/jane"},
		"no hint":                 {[]string{"/site/sub/mine.yaml"}, "/keys", ""},
	} {
		run := &history.Run{Origin: engine.Origin{Documents: map[string]string{}}}
		run.Origin.Invocation = &engine.Invocation{Playbook: "/site/sub/mine.yaml", Overlays: []string{"/site/mine.yaml"}, Exchange: c.exchange}
		for _, typed := range c.typed {
			run.Origin.Documents[typed] = "hash"
		}
		assert.Equal(t, c.want, directoryOf(run), name)
	}
}

func TestSubstituteForTheDirectoryOfARun(t *testing.T) {
	const text = "version: 1\n"
	for name, c := range map[string]struct {
		playbook string            // The run was started with it in the directory "old".
		files    map[string]string // These exist now, and the current directory is "here".
		want     string
	}{
		"it is still there":        {"old/p.yaml", map[string]string{"old/p.yaml": text, "here/p.yaml": text}, "old"},
		"its playbook was edited":  {"old/p.yaml", map[string]string{"old/p.yaml": "edited", "here/p.yaml": text}, "old"},
		"it was moved":             {"old/p.yaml", map[string]string{"here/p.yaml": text}, "here"},
		"it was emptied":           {"old/p.yaml", map[string]string{"old/other": "", "here/p.yaml": text}, "here"},
		"another playbook is here": {"old/p.yaml", map[string]string{"old/other": "", "here/p.yaml": "other"}, "old"},
		"the playbook is outside":  {"site/p.yaml", map[string]string{"site/p.yaml": text, "here/p.yaml": text}, "site"},
	} {
		top := t.TempDir()
		for file, content := range c.files {
			require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(top, file)), 0o700))
			require.NoError(t, os.WriteFile(filepath.Join(top, file), []byte(content), 0o600))
		}
		in := &engine.Invocation{Playbook: filepath.Join(top, c.playbook), Shell: engine.Shell{Directory: top + "/old"}}
		in.Exchange = filepath.Join(top, "old", DefaultExchange)
		documents := map[string]string{in.Playbook: (&schema.Source{Data: []byte(text)}).SHA256()}
		run := &history.Run{Origin: engine.Origin{Invocation: in, Documents: documents}}

		o := Options{earlierShell: &engine.Shell{Directory: top + "/here"}}
		require.NoError(t, o.Repeat(run))
		assert.Equal(t, filepath.Join(top, c.want), o.shell().Directory, name)
		assert.Equal(t, filepath.Join(top, c.want, DefaultExchange), o.Exchange, name)
	}
}

func TestSavedPlanOnlyGivesItsKubeconfigToAShellWithoutOne(t *testing.T) {
	plan := &history.Run{Origin: engine.Origin{Invocation: &engine.Invocation{Shell: engine.Shell{Kubeconfig: "/planned"}}}}
	for present, want := range map[string]string{"": "/planned", "/present": "/present"} {
		t.Setenv("KUBECONFIG", present)
		o := Options{SavedPlan: "plan.json"}
		require.NoError(t, o.Repeat(plan))
		assert.Equal(t, want, o.shell().Kubeconfig)
	}
}

func TestExchangeAsTheRunHadItMeansTheSameDirectory(t *testing.T) {
	then := t.TempDir()
	in := &engine.Invocation{Exchange: then + "/keys", Shell: engine.Shell{Directory: then}}
	for typed, want := range map[string]string{"": in.Exchange, "keys": in.Exchange, "./keys/": in.Exchange, "a/keys": "a/keys", "/keys": "/keys"} {
		o := Options{Exchange: typed}
		require.NoError(t, o.Repeat(&history.Run{Origin: engine.Origin{Invocation: in}}))
		assert.Equal(t, want, o.Exchange, typed)
	}
}

func TestLostKubeconfigDoesNotLeadToTheNextCluster(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	require.NoError(t, os.Mkdir("then", 0o700))
	require.NoError(t, os.WriteFile("then/staging", nil, 0o600))
	require.NoError(t, os.WriteFile("production", nil, 0o600))
	list := func(text string) string { return strings.ReplaceAll(text, "DIR", dir) }
	in := &engine.Invocation{Shell: engine.Shell{Directory: list("DIR/then"), Kubeconfig: list("DIR/never:DIR/then/staging:DIR/production")}}
	in.AbsentKubeconfigs = absentKubeconfigs(in.Shell)
	assert.Equal(t, in.Kubeconfig, kubeconfigOf(in, in.Directory))

	require.NoError(t, os.Rename("then", "now"))
	assert.Equal(t, list("DIR/never:DIR/now/staging:DIR/production"), kubeconfigOf(in, list("DIR/now")))

	require.NoError(t, os.Remove("now/staging"))
	assert.Equal(t, list("DIR/never:DIR/now/staging"), kubeconfigOf(in, list("DIR/now")))
}
