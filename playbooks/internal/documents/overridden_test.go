package documents

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/internal/unprefixed"
)

func TestWarningThatAnAnsibleVariableLacksItsPrefix(t *testing.T) {
	warnings := func(set ...string) []string {
		docs := mustLoad(t, usingURL(t, set...))
		unprefixed.Add(docs.Inventory, map[string]string{"url": "hosts.ini:1:1", "unread": "hosts.ini:2:1", "ntp": "hosts.ini:3:1"})
		return docs.UnprefixedVariables(planOf(t, docs))
	}
	require.Equal(t, []string{"hosts.ini:1:1: url is not used; to set that variable of Certbook, write certbook_url"}, warnings())
	assert.Empty(t, warnings("url=y"), "--set would override it anyway")
}
