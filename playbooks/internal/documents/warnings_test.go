package documents

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/playbooks"
)

// localHosts are on this machine, so that no command of theirs gets the user's KUBECONFIG.
const localHosts = `version: 1
hosts: {m1: {connection: local}, w1: {}, e1: {}, lb1: {}}
groups: {masters: {hosts: [m1]}, workers: {hosts: [w1]}, etcd: {hosts: [e1]},
  admins: {hosts: [lb1]}, monitoring: {hosts: [lb1]}}
`

func warningsFor(t *testing.T, r Request) string {
	t.Helper()
	docs := mustLoad(t, r)
	return strings.Join(docs.Warnings(planOf(t, docs)), "\n")
}

func TestKubeconfigWarningIsOnlyForAUserWhoHasChosenAnother(t *testing.T) {
	t.Setenv("HOME", "/home/kim")
	book := writeTemp(t, "own.yaml", "version: 1\nname: own\nplays: [{name: p, hosts: m1, steps: "+
		"[{id: ask, action: wait-for, with: {argv: [kubectl, get, nodes]}}]}]")
	for chosen, warns := range map[string]bool{"": false, "/home/kim/.kube/config": false, "/home/kim/staging.conf": true} {
		t.Setenv("KUBECONFIG", chosen)
		warnings := warningsFor(t, request(t, book, localHosts))
		assert.Equal(t, warns, strings.Contains(warnings, "the step ask does not get your KUBECONFIG"), chosen)
		assert.Empty(t, warningsFor(t, request(t, book, siteHosts)), "a host over SSH has its own environment")
	}
}

func TestShippedDocumentsGetNoWarningOfCommandsOrTypes(t *testing.T) {
	t.Setenv("KUBECONFIG", "/home/kim/staging.conf")
	const unwanted = "KUBECONFIG|wildcard|never equal"
	for _, name := range playbooks.Names() {
		source, err := playbooks.Source(name)
		require.NoError(t, err)
		asUsersFile := writeTemp(t, name+".yaml", string(source.Data)) // Some warnings leave out the built-in documents.
		assert.NotRegexp(t, unwanted, warningsFor(t, request(t, asUsersFile, localHosts)), name)
	}

	overlays, err := filepath.Glob("../../examples/*/overlay.yaml")
	require.NoError(t, err)
	require.NotEmpty(t, overlays)
	for _, overlay := range overlays {
		r := request(t, "renew", localHosts)
		r.Overlays = []string{overlay}
		assert.NotRegexp(t, unwanted, warningsFor(t, r), overlay)
	}

	r := request(t, "renew", localHosts)
	r.Overlays = []string{"../../examples/environments/rules.yaml"}
	r.Inventory = InventorySource{Inventory: "../../examples/environments/production.yaml"}.Read
	assert.NotRegexp(t, unwanted, warningsFor(t, r))
}
