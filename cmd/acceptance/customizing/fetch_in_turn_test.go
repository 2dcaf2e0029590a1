package customizing_test

import (
	"path/filepath"
	"strings"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"

	"github.com/stretchr/testify/require"
)

func TestHostsFetchToOneFileOnlyIfAStepUsesIt(t *testing.T) {
	t.Parallel()
	s := clitest.NewCustomized(t)
	steps := strings.NewReplacer(
		"FETCH", "action: copy-file, with: {src: /etc/hostname, to: controller, dest: "+s.Dir+"/name}",
		"SEND", "action: copy-file, with: {from: controller, src: "+s.Dir+"/name, dest: /srv/name}",
		"READ", "action: run-command, on: controller, with: {argv: [cat, "+s.Dir+"/name], read_only: true}",
	)
	certbook := func(code int, command string, plays ...string) string {
		playbook := filepath.Join(s.Dir, "fetch.yaml")
		nodetest.Put(t, playbook, steps.Replace("version: 1\nname: fetch\nplays:\n- "+strings.Join(plays, "\n- ")), 0o644)
		return s.Exits(t, code, append(append([]string{"certbook"}, strings.Fields(command)...), playbook, "-i", s.Inventory)...)
	}
	const inTurn = "{name: a, hosts: masters, serial: 1, steps: "

	out := certbook(5, "run --yes", inTurn+"[{id: fetch, FETCH}]}", "{name: b, hosts: m1, steps: [{id: send, SEND}]}")
	require.Contains(t, out, "several hosts write")
	require.NotContains(t, out, "certbook resume")
	require.Equal(t, "m1\n", nodetest.Text(t, s.Dir+"/name"))

	certbook(1, "plan", inTurn+"[{id: read, READ}, {id: fetch, FETCH}]}")
	certbook(0, "plan", inTurn+"[{id: fetch, FETCH}, {id: read, READ}]}")
	certbook(1, "plan", inTurn+"[{id: fetch, FETCH}, {id: read, when: 'false', READ}]}")
	certbook(1, "plan", inTurn+"[{id: fetch, FETCH}, {id: read, when: 'steps.fetch.changed && 1 > 2', READ}]}")
	certbook(0, "plan", inTurn+"[{id: fetch, FETCH}, {id: read, when: 'steps.fetch.changed', READ}]}")
	certbook(0, "plan", inTurn+"[{id: fetch, FETCH}, {id: read, when: '!run.dry', READ}]}")
	certbook(1, "plan", "{name: a, hosts: m1, steps: [{id: first, FETCH}]}", "{name: b, hosts: m3, steps: [{id: send, when: 'false', SEND}]}",
		"{name: c, hosts: m2, steps: [{id: second, FETCH}]}")
	certbook(0, "plan", inTurn+"[{id: fetch, FETCH}], finally: [{id: send, SEND}]}")
	certbook(0, "plan", "{name: a, hosts: m1, steps: [{id: first, FETCH}]}", "{name: b, hosts: m3, steps: [{id: send, SEND}]}",
		"{name: c, hosts: m2, steps: [{id: second, FETCH}]}")
}
