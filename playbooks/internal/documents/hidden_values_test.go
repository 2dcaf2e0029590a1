package documents

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/actions"
	"certbook/engine"
)

// usingURL returns the request for a playbook that reads the variable url.
func usingURL(t *testing.T, set ...string) Request {
	t.Helper()
	text := "version: 1\nname: own\nvars: {url: x, unread: y, token: ''}\nplays: [{name: p, hosts: all, steps: [" + printing("tell", "vars.url") + "]}]"
	r := request(t, writeTemp(t, "own.yaml", text), siteHosts)
	r.Set = set
	return r
}

func planOf(t *testing.T, docs *Loaded) *engine.Plan {
	t.Helper()
	plan, err := docs.Compile(docs.Actions(actions.Context{}), NewDryRun())
	require.NoError(t, err)
	return plan
}

func TestOnlyANewRunRefusesAHiddenValue(t *testing.T) {
	r := usingURL(t, "unread=z", "url=https://ops:REDACTED@example.org")
	_, err := Load(r)
	require.ErrorContains(t, err, "--set url has REDACTED instead of a secret")

	linted, resumed := r, r
	linted.Lint, resumed.AcceptSlips = true, true
	mustLoad(t, linted)
	mustLoad(t, resumed)
}

func TestValueThatIsNotStoredGetsAWarningWithoutIt(t *testing.T) {
	warnings := func(assignment string) string {
		docs := mustLoad(t, usingURL(t, assignment))
		return strings.Join(docs.Warnings(planOf(t, docs)), "\n")
	}
	told := warnings("token=hunter2")
	assert.Contains(t, told, "--set token looks like a secret and is not stored")
	assert.NotContains(t, told, "hunter2")
	assert.NotContains(t, warnings("url=https://ops:hunter2@chat.corp"), "secret", "such a value is kept beside the log")
}
