package rules_test

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/actions"
	"certbook/engine"
	"certbook/playbooks"
	"certbook/schema"
)

// TestDefaultsAreTold holds what the documentation of the settings of SSH says to
// what is used.
func TestDefaultsAreTold(t *testing.T) {
	told := map[string]string{}
	for _, f := range schema.Fields(reflect.TypeFor[schema.SSH]()) {
		_, told[f.Name], _ = strings.Cut(f.Doc, "; ")
	}
	for name, used := range map[string]time.Duration{
		"connect_timeout": schema.DefaultConnectTimeout,
		"keepalive":       schema.DefaultKeepAlive,
		"command_timeout": schema.DefaultCommandTimeout,
	} {
		require.Equal(t, schema.Duration(used).String(), strings.Split(told[name], ",")[0], name)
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
