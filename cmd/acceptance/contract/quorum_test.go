package contract_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"certbook/cmd/internal/clitest"
	"certbook/playbooks"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const lostQuorum = "loses its quorum"

func TestLintKnowsTheQuorum(t *testing.T) {
	t.Parallel()
	const three, five, pods = "a,b,c", "a,b,c,d,e", "action: restart-container"
	for _, c := range []struct {
		masters, serial, step string
		warns                 bool
	}{
		{three, "all", pods, true},
		{three, "[1, 2]", pods, true},
		{three, "1", pods, false},
		{five, "2", pods, false},
		{five, "3", pods, true},
		{"a,", "all", pods, false},
		{three, "all", pods + ", once: true", false},
		{three, "all", pods + `, when: host.name == "a"`, false},
		{three, "all", pods + ", with: {components: [kube-scheduler]}", false},
		{three, "all", pods + `, each: [kube-scheduler, etcd], with: {components: ["${item}"]}`, true},
		{three, "all", "action: restart-service, with: {name: etcd.service}", true},
		{three, "all", "action: write-file, with: {dest: /etc/kubernetes/manifests/etcd.yaml, text: x}", true},
	} {
		book := filepath.Join(t.TempDir(), "mine.yaml")
		text := fmt.Sprintf("version: 1\nname: mine\nplays: [{name: mine, hosts: masters, serial: %s, steps: [{id: one, %s}]}]\n", c.serial, c.step)
		require.NoError(t, os.WriteFile(book, []byte(text), 0o600))
		code, stdout, stderr := clitest.Certbook(t, "lint", book, "-i", c.masters)
		require.Zero(t, code)
		assert.Equal(t, c.warns, strings.Contains(stdout+stderr, lostQuorum), "%+v", c)
	}
}

func TestShippedPlaybooksKeepTheQuorum(t *testing.T) {
	t.Parallel()
	inventory := filepath.Join(t.TempDir(), "inventory.yaml")
	text := "version: 1\nhosts: {a: {}, b: {}, c: {}, w: {}}\ngroups: {masters: {hosts: [a, b, c]}, etcd: {hosts: [a, b, c]}, workers: {hosts: [w]}}\n"
	require.NoError(t, os.WriteFile(inventory, []byte(text), 0o600))
	for _, name := range playbooks.Names() {
		code, stdout, stderr := clitest.Certbook(t, "lint", name, "-i", inventory)
		assert.Zero(t, code, name)
		assert.NotContains(t, stdout+stderr, lostQuorum, name)
	}
}
