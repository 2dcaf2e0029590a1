package documents

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/schema"
)

func TestWarningThatAnAnsibleVariableLacksItsPrefix(t *testing.T) {
	warnings := func(set ...string) []string {
		docs := mustLoad(t, usingURL(t, set...))
		at := schema.Pos{Source: &schema.Source{Name: "hosts.ini"}, Line: 1, Column: 1}
		docs.Inventory.Unprefixed = map[string]schema.Pos{"url": at, "unread": at, "ntp": at}
		return docs.UnprefixedVariables(planOf(t, docs))
	}
	require.Equal(t, []string{"hosts.ini:1:1: url is not used; to set that variable of Certbook, write certbook_url"}, warnings())
	assert.Empty(t, warnings("url=y"), "--set would override it anyway")
}

func TestInventoryOverridesAnOverlayButNoFileOfVariables(t *testing.T) {
	for _, playbook := range []string{"check", "renew", "kubelets"} {
		r := request(t, playbook, siteHosts+"vars: {backup_root: /srv/usual}")
		r.Overlays = []string{writeTemp(t, "site.yaml", "{version: 1, vars: {backup_root: /srv/site}}")}
		assert.Len(t, mustLoad(t, r).OverriddenVariables(), 1, playbook)
		r.Vars = []string{writeTemp(t, "today.yaml", "backup_root: /srv/today")}
		assert.Empty(t, mustLoad(t, r).OverriddenVariables(), playbook)
		r.Overlays = nil
		assert.Empty(t, mustLoad(t, r).OverriddenVariables(), playbook)
	}
}
