//go:build full

package customizing_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

const fetchingKeys = `version: 1
name: fetch
vars: {to: certbook-exchange}
plays:
  - name: fetch
    hosts: all
    steps:
      - id: fetch
        action: copy-file
        each: [server.key, bundle.crt]
        with: {src: /etc/key, to: controller, dest: "${vars.to}/m1/${item}", secret: true}
`

func TestGitDoesNotAddFetchedKeys(t *testing.T) {
	hosttest.Needs(t, "git")
	const request = "/m1/apiserver.csr"
	for name, c := range map[string]struct {
		exchange, present, added string
	}{
		"a new directory":            {exchange: "certbook-exchange"},
		"a new one of another name":  {exchange: "site/keys"},
		"one with the default name":  {exchange: "certbook-exchange", present: "/old.tar.gz"},
		"one that also has the CSRs": {exchange: "certbook-exchange", present: request, added: "certbook-exchange" + request},
		"one of the user":            {exchange: "keys", present: "/notes", added: "keys/m1/bundle.crt keys/m1/server.key keys/notes"},
		"one with the user's rules": {
			exchange: "certbook-exchange", present: "/.gitignore", added: "certbook-exchange/.gitignore certbook-exchange/m1/bundle.crt",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir, root := t.TempDir(), t.TempDir()
			nodetest.Put(t, root+"/fetch.yaml", fetchingKeys, 0o600)
			nodetest.Put(t, root+"/etc/key", "token: hunter2\n", 0o600)
			if c.present != "" {
				nodetest.Put(t, dir+"/"+c.exchange+c.present, "*.key\n", 0o600)
			}
			run := func(line string) string {
				t.Helper()
				code, out := inDirectory(t, dir, strings.Fields(line)...)
				require.Zero(t, code)
				return out
			}
			added := func() string {
				run("git add -A -- . :!runs")
				return strings.Join(strings.Fields(run("git ls-files")), " ")
			}
			flags := root + "/fetch.yaml --root " + root + " --exchange " + c.exchange + " --set to=" + c.exchange
			run("git init -q")

			before := run("find . -path ./runs -prune -o -print")
			run("certbook plan " + flags)
			require.Equal(t, before, run("find . -path ./runs -prune -o -print"), "a plan creates nothing")

			out := run("certbook run --yes " + flags)
			require.FileExists(t, dir+"/"+c.exchange+"/m1/server.key")
			require.Equal(t, c.added, added())
			if c.added == "" { // A rollback keeps a copy of what it removes.
				run("certbook rollback --yes " + regexp.MustCompile(`\d{8}T\d{6}Z-\w+`).FindString(out))
				require.Empty(t, added())
			}
		})
	}
}

func TestAnyRunHidesTheKeysOfEarlierOnesFromGit(t *testing.T) {
	for requests, isHidden := range map[string]bool{"certbook-requests": true, "certbook-exchange": false} {
		dir := t.TempDir()
		nodetest.Put(t, dir+"/certbook-exchange/old.tar.gz", "", 0o600)
		nodetest.Put(t, dir+"/idle.yaml", "version: 1\nname: idle\nvars: {exchange: "+requests+"}\n"+
			"plays: [{name: idle, hosts: all, steps: [{id: say, action: print, with: {message: '${vars.exchange}'}}]}]\n", 0o600)
		code, _ := inDirectory(t, dir, "certbook", "run", "./idle.yaml", "--yes", "--root", t.TempDir())
		require.Zero(t, code)
		_, err := os.Stat(dir + "/certbook-exchange/.gitignore")
		require.Equal(t, isHidden, err == nil, requests)
	}
}
