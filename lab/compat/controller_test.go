//go:build compat

package compat

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"
	"github.com/stretchr/testify/require"
)

// sealed encrypts a text for a new key, which it writes to age.key.
func (u *upgrade) sealed(text string) string {
	key, err := age.GenerateX25519Identity()
	require.NoError(u, err)
	u.write("age.key", key.String()+"\n")
	var out strings.Builder
	w, err := age.Encrypt(&out, key.Recipient())
	require.NoError(u, err)
	_, err = w.Write([]byte(text))
	require.NoError(u, err)
	require.NoError(u, w.Close())
	return out.String()
}

// take returns the text of a file, and removes it.
func (u *upgrade) take(name string) string {
	u.Helper()
	text := read(u, u.dir, name)
	require.NoError(u, os.Remove(u.path(name)))
	return text
}

func TestSecrets(t *testing.T) {
	eachRelease(t, func(u *upgrade) {
		u.write("secrets.age", u.sealed(`version: 1
sudo_password: for all hosts
key_passphrases: {~/.ssh/id_ed25519: of that key}
vars: {token: 'one ${and} #all'}
groups: {masters: {sudo_password: for the group}}
hosts: {m2: {sudo_password: for the host, vars: {token: only-m2}}}
`))
		u.emptyHosts("secrets: secrets.age")
		u.playbook(`{id: tell, action: run-command, with: {argv: [tee, -a, ` + u.path("told") + `], stdin: "${vars.token};"}}`)
		for _, v := range []version{u.old, u.now} {
			e := u.want(0, v, runOwn+" --age-identity age.key -o json")
			require.Equal(u, "one ${and} #all;only-m2;", u.take("told"), v.name)
			require.NotContains(u, e.stdout+e.stderr, "only-m2", v.name)
		}
	})
}

// TestPlugins compares what both programs tell a plug-in, and what they make of its answers.
func TestPlugins(t *testing.T) {
	withNewestRelease(t, func(u *upgrade) {
		u.emptyHosts("")
		u.write(".config/certbook/actions/certbook-action-pool", read(u, "testdata/pool.sh"))
		const (
			drain = "{id: drain, action: pool, with: {state: drained, ports: [443]}}"
			left  = `{id: left, action: assert, with: {that: "${steps.drain.left == 2}", message: wrong output}}`
		)
		for _, c := range []struct {
			code  int
			steps []string
			told  string
		}{
			{0, []string{drain, left}, "apply"},
			{1, []string{drain, "{id: refused, action: pool, with: {state: gone}}"}, "revert"},
		} {
			u.playbook(c.steps...)
			var told [][]string
			var reports []facts
			for _, v := range []version{u.old, u.now} {
				u.write("pool", "")
				reports = append(reports, u.fields(u.want(c.code, v, runOwn+" -o json").stdout))
				told = append(told, slices.Compact(strings.Split(u.take("told"), "\n")))
			}
			require.Contains(u, strings.Join(told[0], "\n"), c.told)
			require.Equal(u, told[0], told[1])
			u.keeps("the JSON of a run with a plug-in", reports[0], reports[1])
		}
	})
}

// TestSavedPlans: a plan is for the version that made it. It is read whole, so that is the only difference.
func TestSavedPlans(t *testing.T) {
	eachReleaseSince(t, "0.2.0", func(u *upgrade) {
		u.emptyHosts("")
		u.playbook("{id: note, action: write-file, with: {dest: /run/note, text: hello}}")
		u.want(0, u.old, "plan ./own.yaml --out plan.json"+hosts)
		for _, line := range []string{"run plan.json --yes", runOwn + " --expect plan.json"} {
			require.Contains(u, u.want(1, u.now, line).stderr, "is out of date:\n  this is certbook today; the plan was made by "+u.old.name+"\nnext: ")
			require.NoFileExists(u, u.path("m1/run/note"))
		}
		u.want(0, u.now, "plan ./own.yaml --out new.json"+hosts)
		u.keeps("a saved plan", u.fields(u.take("plan.json")), u.fields(u.take("new.json")))
	})
}

// TestMessages compares what the run of a timer tells others.
func TestMessages(t *testing.T) {
	withNewestRelease(t, func(u *upgrade) {
		bodies := make(chan []byte, 8)
		server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body) // a part of it is not JSON
			bodies <- body
		}))
		defer server.Close()
		u.emptyHosts("")
		u.write("notify.yaml", "version: 1\nchannels: [{webhook: '"+server.URL+"'}]\n")
		u.playbook("{id: command, action: run-command, with: {argv: [echo]}}")
		var messages, samples []facts
		for _, v := range []version{u.old, u.now} {
			u.want(0, v, "run ./own.yaml --unattended --notify notify.yaml --metrics certbook.prom"+hosts)
			require.Len(u, bodies, 1)
			messages, samples = append(messages, u.fields(string(<-bodies))), append(samples, metrics(u.take("certbook.prom")))
		}
		u.keeps("the message", messages[0], messages[1])
		u.keeps("the metrics of a run", samples[0], samples[1])
	})
}

// TestPrinted compares what the action print shows of the groups, and reads that from the log of the release.
func TestPrinted(t *testing.T) {
	eachReleaseSince(t, "0.6.0", func(u *upgrade) {
		u.emptyHosts("")
		u.playbook(`{id: show, action: print, with: {message: "${join(groups.masters, ' and ')} are masters, and ${len(groups.absent ?? [])} absent"}}`)
		const shown = "m1 and m2 are masters, and 0 absent"
		var reports []facts
		for _, v := range []version{u.old, u.now} {
			report := u.want(0, v, runOwn+" --limit m2 -o json").stdout
			require.Contains(u, report, `"printed": "`+shown, v.name)
			reports = append(reports, u.fields(report))
			id, _ := u.lastRun()
			require.Contains(u, u.want(0, u.now, "audit show "+id).stdout, shown, v.name)
			require.Contains(u, u.want(0, u.now, "report -o markdown "+id).stdout, shown, v.name)
		}
		u.keepsPrinted("the JSON of a run that prints", reports[0], reports[1])
		u.want(0, u.now, "audit verify")
	})
}

// TestTimerThatCouldNotStart reads the status that an unattended run has left when its playbook had a typo.
func TestTimerThatCouldNotStart(t *testing.T) {
	eachReleaseSince(t, "0.6.0", func(u *upgrade) {
		u.emptyHosts("")
		u.playbook("{id: typo, action: run-comand}")
		var samples []facts
		for _, v := range []version{u.old, u.now} {
			u.want(2, v, "run ./own.yaml --unattended --metrics certbook.prom"+hosts)
			samples = append(samples, metrics(u.take("certbook.prom")))
			require.Contains(u, u.alike("status"), "run-comand", v.name)
		}
		u.keepsPrinted("the metrics of a run that could not start", samples[0], samples[1])
	})
}
