package rules_test

import (
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/actions"
	"certbook/engine"
	"certbook/playbooks"
	"certbook/schema"
)

// TestDefaultsAreTold checks that the help for each time limit of SSH names its default, in any wording.
func TestDefaultsAreTold(t *testing.T) {
	told := map[string]string{}
	for _, f := range schema.Fields(reflect.TypeFor[schema.SSH]()) {
		told[f.Name] = f.Doc
	}
	for name, used := range map[string]time.Duration{
		"connect_timeout": schema.DefaultConnectTimeout,
		"keepalive":       schema.DefaultKeepAlive,
		"command_timeout": schema.DefaultCommandTimeout,
	} {
		require.Regexp(t, `\b`+schema.Duration(used).String()+`\b`, told[name], name)
	}
}

// TestDueIsOneTime holds all that says when a certificate is due to one time: an
// action that looks must not differ from the one that renews.
func TestDueIsOneTime(t *testing.T) {
	due := map[string]string{}
	for name, spec := range actions.Registry(actions.Context{}) {
		for _, f := range schema.Fields(reflect.TypeOf(spec.New(engine.Workspace{})).Elem()) {
			if f.Name == "before" || f.Name == "memory_before" {
				due[name+" "+f.Name] = f.Default
			}
		}
	}
	require.Greater(t, len(due), 5)
	for _, name := range playbooks.Names() {
		src, err := playbooks.Source(name)
		require.NoError(t, err)
		book, err := schema.ParsePlaybook(src)
		require.NoError(t, err)
		if v, ok := book.Vars["renew_before"]; ok {
			due[name] = v.Default.Node.Value
		}
	}
	for where, before := range due {
		require.Equal(t, "30d", before, where)
	}
}
