//go:build compat

package compat

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestStoredProcedure has a release that has stored a command. Today's advice repeats it whole.
func TestStoredProcedure(t *testing.T) {
	eachReleaseSince(t, "0.12.0", func(u *upgrade) {
		u.masters("--try")
		u.write("window.yaml", "{version: 1, insert: [{at: before_run, steps: [{id: window, action: assert, with: {that: true}}]}]}")
		u.write("incident.yaml", "{version: 1, steps: [{id: backup_kubernetes, off: incident}]}")
		u.want(0, u.old, "run --yes -f incident.yaml --set keep_backups=3"+inWindow)

		u.alike("status")
		status := u.want(0, u.now, "status").stdout
		require.NotContains(u, status, "install-timer")
		require.Regexp(u, `of the last run: \S+incident.yaml, keep_backups=3`, status)
		label := "as remembered" // Releases up to 0.13.0 have stored no date.
		if position(u.T, u.old.name) >= position(u.T, "0.14.0") {
			label = `as on \d+ \w+ \d+`
		}
		require.Regexp(u, `Renew `+label+`:\n +certbook run .*incident.yaml -f \S+window.yaml --set keep_backups=3.*\n`+
			`or without incident.yaml \(turns off backup_kubernetes\), window.yaml \(your steps window\) and the variable keep_backups:`,
			u.want(3, u.now, "check --warn 400d"+hosts).stdout)

		u.write("new/inventory.yaml", read(u, u.dir, "inventory.yaml"))
		u.write("new/window.yaml", read(u, u.dir, "window.yaml"))
		require.Regexp(u, `to run with those steps: .* -i \S+ -f \S+incident.yaml -f \S+new/window.yaml --set keep_backups=3\n`,
			u.run(u.now, "plan --set force=true -i new/inventory.yaml").stderr)
	})
}

// TestStoredDateOfAProcedure moves the stored date into the past, so that the log of the run cannot stand in for it.
func TestStoredDateOfAProcedure(t *testing.T) {
	eachReleaseSince(t, "0.14.0", func(u *upgrade) {
		u.masters("--try")
		u.write("window.yaml", "{version: 1, insert: [{at: before_run, steps: [{id: window, action: assert, with: {that: true}}]}]}")
		u.want(0, u.old, "run --yes --set keep_backups=3"+inWindow)
		file := glob(u, u.dir, "runs/.status/*.json")[0]
		date := regexp.MustCompile(`"date": ?"[^"]+"`)
		require.Len(u, date.FindAllString(read(u, file), -1), 1)
		const past = `"date": "2020-02-03T12:00:00Z"`
		require.NoError(u, os.WriteFile(file, []byte(date.ReplaceAllString(read(u, file), past)), 0o600))
		old := u.fields(read(u, file))

		require.Regexp(u, `Renew as on 3 Feb 2020:\n +certbook run .*window.yaml --set keep_backups=3`,
			u.want(3, u.now, "check --warn 400d"+hosts).stdout)
		u.keeps("the procedures", old.below(".site"), u.fields(read(u, file)))
		require.Contains(u, read(u, file), "2020-02-03T12:00:00Z")
	})
}

// TestStoredPendingWork has a forced renewal that the release has not recognized as one. Only new certificates end it.
func TestStoredPendingWork(t *testing.T) {
	eachReleaseSince(t, "0.12.0", func(u *upgrade) {
		u.masters("--try")
		u.write("window.yaml", fmt.Sprintf(closing, "before_run", "true"))
		u.run(u.old, "run --yes --set closed=true --set force=True --set renew_before=1d"+inWindow)
		stored := func() facts { return u.fields(read(u, glob(u, u.dir, "runs/.status/*.json")[0])) }
		old := stored()

		u.run(u.now, "check"+hosts)
		u.keeps("the procedures and the pending work", old.below(".site"), stored())
		require.Regexp(u, `(?s)repeat the run: [^\n]*force=True[^\n]*window.yaml.*dismiss`, u.want(3, u.now, "status").stdout)

		u.want(0, u.now, "run --yes --run-dir colleague --set force=true"+hosts)
		u.want(0, u.now, "check"+hosts)
		u.want(0, u.now, "status")
	})
}

// TestStoredPendingRestart has a request that the release has not stored as one. New certificates do not end it.
func TestStoredPendingRestart(t *testing.T) {
	eachReleaseSince(t, "0.12.0", func(u *upgrade) {
		u.masters("--try")
		u.write("window.yaml", fmt.Sprintf(closing, "before_run", "true"))
		u.run(u.old, "run --yes --set closed=true --set restart_all=true"+inWindow)

		u.want(0, u.now, "run --yes --run-dir colleague"+hosts)
		u.want(0, u.now, "check"+hosts)
		require.Regexp(u, `repeat the run: [^\n]*restart_all=true`, u.want(3, u.now, "status").stdout)
	})
}

// below returns the facts whose names have a prefix.
func (f facts) below(prefix string) facts {
	some := maps.Clone(f)
	maps.DeleteFunc(some, func(name, _ string) bool { return !strings.HasPrefix(name, prefix) })
	return some
}

// TestKeptVariables resumes a run whose log lacks the password in a URL. Only set.json has it.
func TestKeptVariables(t *testing.T) {
	const url = "https://ops:hunter2secret@chat.example/hook"
	eachReleaseSince(t, "0.12.0", func(u *upgrade) {
		u.emptyHosts("")
		u.playbook("{id: begin, action: run-command, with: {argv: [echo]}}",
			"{id: ready, action: run-command, with: {argv: [test, -e, "+u.path("ready")+"], read_only: true}}",
			"{id: note, action: write-file, with: {dest: /run/note, text: '${vars.url}'}}")
		u.want(5, u.old, runOwn+" --set url="+url)
		id, _ := u.lastRun()
		require.Contains(u, read(u, u.dir, "runs", id, "set.json"), url)
		require.NotContains(u, u.alike("status"), "hunter2secret")

		u.write("ready", "")
		resumed := u.want(0, u.now, "resume --yes "+id)
		require.NotContains(u, resumed.stdout+resumed.stderr, "hunter2secret")
		require.Equal(u, url, read(u, u.dir, "m2/run/note"))
	})
}
