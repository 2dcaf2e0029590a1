//go:build full

package commands_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"

	"filippo.io/age"
	"github.com/stretchr/testify/require"
)

// leakyPlaybook writes a secret to files, copies one, and has a program print it.
const leakyPlaybook = `version: 1
name: p
plays:
- name: p
  hosts: all
  steps:
  - {id: bare, action: write-file, with: {text: "${vars.pw}", dest: /bare}}
  - {id: public, action: write-file, with: {text: "auth admin:${vars.pw}\n", dest: /public, mode: 0644}}
  - {id: named, action: write-file, with: {text: "password: ${vars.pw}\n", dest: /named, mode: 0644}}
  - {id: copy, action: copy-file, when: "!run.dry", with: {src: /public, dest: /copy}}
  - id: print
    action: run-command
    on_error: warn
    with: {argv: [sh, -c, 'read -r p; printf "%s\n" "$p" | base64; sha256sum <bare; sed "s/&/\\\\u0026/" public; exit 1'], stdin: "${vars.pw}", harmless: true}
`

// TestNoSecretIsStoredOrPrinted plans and runs with a random secret, does so again with the next one,
// and rolls both runs back. Nothing on the controller may tell any of them.
func TestNoSecretIsStoredOrPrinted(t *testing.T) {
	t.Parallel()
	in, out, root := t.TempDir(), t.TempDir(), t.TempDir()
	put := func(name, text string) string {
		require.NoError(t, os.WriteFile(filepath.Join(in, name), []byte(text), 0o600))
		return filepath.Join(in, name)
	}
	get := func(name string) string {
		data, err := os.ReadFile(name)
		require.NoError(t, err)
		return string(data)
	}
	key, err := age.GenerateX25519Identity()
	require.NoError(t, err)
	flags := []string{"--run-dir", filepath.Join(out, "runs"), "--age-identity", put("key", key.String()), "-v"}
	playbook := put("p.yaml", leakyPlaybook)
	inventory := put("i.yaml", "version: 1\nsecrets: s.age\nhosts: {m1: {connection: local, root: "+root+"}}\n")
	var seen string
	run := func(want int, args ...string) string {
		code, stdout, stderr := clitest.Certbook(t, append(args, flags...)...)
		require.Equal(t, want, code, stdout+stderr)
		seen += stdout + stderr
		return stdout + stderr
	}

	random := rand.New(rand.NewPCG(4, 0))
	var secrets, telling, runs []string
	for i := range 2 {
		head, tail := fmt.Sprintf("h%x", random.Uint64()), fmt.Sprintf("t%x", random.Uint64())
		odd := []rune(`&<" %'é`)
		random.Shuffle(len(odd), func(i, j int) { odd[i], odd[j] = odd[j], odd[i] })
		secret := head + string(odd) + tail
		var sealed bytes.Buffer
		w, err := age.Encrypt(&sealed, key.Recipient())
		require.NoError(t, err)
		fmt.Fprintf(w, "version: 1\nvars: {pw: %q}\n", secret)
		require.NoError(t, w.Close())
		put("s.age", sealed.String())

		plan := filepath.Join(out, fmt.Sprint(i, ".json"))
		if i > 0 { // without a hash, a saved plan still notices that the file was changed
			run(0, "plan", playbook, "-i", inventory, "--out", plan)
			require.NoError(t, os.Chtimes(filepath.Join(root, "bare"), time.Time{}, time.Now().Add(-time.Hour)))
			require.Contains(t, run(1, "run", plan, "--yes"), "which are different now: /bare")
		}
		run(0, "plan", playbook, "-i", inventory, "--diff", "--out", plan)
		runs = append(runs, regexp.MustCompile(`"run": "(.*)"`).FindStringSubmatch(run(3, "run", plan, "--yes", "-o", "json"))[1])
		secrets, telling = append(secrets, secret), append(telling, head, tail, base64.StdEncoding.EncodeToString([]byte(head[:12])))
		for _, name := range []string{"bare", "public", "named", "copy"} {
			telling = append(telling, fmt.Sprintf("%.6x", sha256.Sum256([]byte(get(filepath.Join(root, name))))))
		}
	}
	run(0, "rollback", runs[1], "--yes")
	require.Equal(t, secrets[0], get(filepath.Join(root, "bare")))
	run(0, "rollback", runs[0], "--yes")
	require.NoFileExists(t, filepath.Join(root, "bare"))

	require.NoError(t, filepath.WalkDir(out, func(name string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			seen += get(name)
		}
		return err
	}))
	require.Contains(t, seen, `"before":"secret","after":"secret"`)
	require.Contains(t, seen, "auth admin:***")
	for _, text := range telling {
		require.Empty(t, regexp.MustCompile(".*"+regexp.QuoteMeta(text)+".*").FindString(seen), text)
	}
}
