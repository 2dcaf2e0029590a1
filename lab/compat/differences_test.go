//go:build compat

package compat

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestDifferences has what the first release accepted and the second refused. Either it works again, or
// the error is the one in the manual.
func TestDifferences(t *testing.T) {
	t.Parallel()
	page := documentedDifferences(t)
	const echo = "{id: echo, action: run-command, with: {argv: [echo], read_only: true}}, "
	holds := func(code string) string {
		return `{id: holds, action: assert, with: {that: "${` + code + `}", message: it does not}}`
	}
	for _, c := range []struct{ vars, steps, overlay, flags, message string }{
		{vars: "m: {a: 1}", steps: holds("vars.m.a == 1")},
		{steps: holds("facts == nil || len(facts) == 0")},
		{steps: "{id: renew, action: renew-certs, when: 'false'}, {id: never, action: assert, when: len(steps.renew.renewed) > 0, with: {that: false, message: it ran}}"},

		{steps: echo, overlay: "vars: {region: north}", message: "; remove it"},
		{vars: "count: 1", steps: echo, flags: " --set count=many", message: "want a number"},
		{vars: "v: 1.30", steps: holds("vars.v > 1"), message: "mismatched types string and int"},
		{vars: "disk: {type: nfs}", steps: echo, message: "write {default: {...}}"},
		{steps: echo + holds("steps.echo.rc == 0"), overlay: "steps: [{id: echo, off: not here}]", message: "disable them as well"},
		{steps: echo + holds("hosts.m2.steps.echo.rc == 0"), message: "use X ?? Y"},
		{steps: echo, flags: " --run-dir open", message: "use a --run-dir that only you can write to"},
		{steps: "{id: lock, action: lock-cluster, when: 'false', with: {kubeconfig: /root/config}}", message: "copy it there"},
		{steps: "{id: fetch, action: copy-file, with: {src: /run/key, to: controller, dest: fetched}}", flags: " --limit m1", message: "set secret: true"},
	} {
		t.Run("", func(t *testing.T) {
			u := newUpgrade(t, "0.1.0")
			u.emptyHosts("")
			u.signingKey()
			u.write("m1/run/key", u.take("sign.key"))
			u.write("open/.keep", "")
			require.NoError(t, os.Chmod(u.path("open"), 0o777))
			u.write("own.yaml", "version: 1\nname: own\nvars: {"+c.vars+"}\nplays: [{name: own, hosts: all, serial: 1, steps: ["+c.steps+"]}]\n")
			u.write("site.yaml", "version: 1\nname: site\n"+c.overlay)
			line := runOwn + " -f site.yaml" + c.flags
			now := u.run(u.now, line)
			u.want(0, u.old, line)
			require.Equal(t, c.message == "", now.code == 0, now.stderr)
			if c.message != "" {
				require.Contains(t, now.stderr, c.message)
				require.Contains(t, page, "| `"+c.message+"`")
			}
		})
	}
}
