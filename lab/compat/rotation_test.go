//go:build compat

package compat

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// allMasters is the inventory of the whole sandbox. A rotation must not leave out a master.
const allMasters = " -i box/inventory.yaml"

// keyPair names the files of a CA or of the service accounts' key, below /etc/kubernetes/pki.
type keyPair struct {
	trusted string // the certificates or public keys that are accepted
	private string // the key that signs
	leaf    string // a certificate that a CA has signed
}

// rotatedPairs has the pairs that each playbook replaces.
var rotatedPairs = map[string][]keyPair{
	"rotate-ca": {
		{trusted: "ca.crt", private: "ca.key", leaf: "apiserver.crt"},
		{trusted: "etcd/ca.crt", private: "etcd/ca.key", leaf: "etcd/peer.crt"},
		{trusted: "front-proxy-ca.crt", private: "front-proxy-ca.key", leaf: "front-proxy-client.crt"},
	},
	"rotate-sa-key": {{trusted: "sa.pub", private: "sa.key"}},
}

// rotation is one that a release begins in a sandbox, and today's program finishes.
type rotation struct {
	*upgrade
	playbook string
	before   map[string]string // the files of all masters
	oldKeys  map[keyPair]string
	newKeys  map[keyPair]string // those that the release has made
}

var bothPlaybooks = []string{"rotate-ca", "rotate-sa-key"}

// eachRotation runs a test for some playbooks of every release that has them. A rotation takes long, so not all
// tests ask for both playbooks. With FAULTS=all they get both.
func eachRotation(t *testing.T, playbooks []string, test func(*rotation)) {
	if os.Getenv("FAULTS") == "all" {
		playbooks = bothPlaybooks
	}
	eachReleaseSince(t, "0.3.0", func(u *upgrade) {
		for _, playbook := range playbooks {
			u.Run(playbook, func(t *testing.T) {
				t.Parallel()
				r := &rotation{upgrade: newUpgrade(t, u.old.name), playbook: playbook, oldKeys: map[keyPair]string{}}
				r.sandbox("--try")
				r.before = r.files("m1", "m2", "m3")
				for _, pair := range rotatedPairs[playbook] {
					r.oldKeys[pair] = r.trustedKeys("m1", pair)[0]
				}
				test(r)
			})
		}
	})
}

func (r *rotation) pki(master, file string) string {
	return r.path(filepath.Join("box", master, "etc/kubernetes/pki", file))
}

func (r *rotation) line(stage string) string {
	return "run " + r.playbook + " --yes --set stage=" + stage + allMasters
}

// succeeds runs a command that must not fail. The exit code is 3 as long as a rotation is open, and also
// afterwards if the rotation has not replaced the certificates that are due in a new sandbox.
func (r *rotation) succeeds(v version, line string) {
	r.Helper()
	e := r.run(v, line)
	require.Contains(r, []int{0, 3}, e.code, "%s: certbook %s\n%s\n%s", v.name, line, e.stdout, e.stderr)
}

// openssl returns what openssl prints for some input.
func openssl(t testing.TB, input string, args ...string) string {
	t.Helper()
	cmd := exec.Command("openssl", args...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s\n%s", cmd, out)
	return string(out)
}

var pemBlock = regexp.MustCompile(`(?s)-----BEGIN .*?-----END [A-Z ]+-----\n`)

// publicKeys returns the public key of each certificate or key in a text.
func publicKeys(t testing.TB, text string) (keys []string) {
	t.Helper()
	for _, block := range pemBlock.FindAllString(text, -1) {
		if strings.Contains(block, "BEGIN CERTIFICATE") {
			block = openssl(t, block, "x509", "-noout", "-pubkey")
		}
		keys = append(keys, block)
	}
	return keys
}

func (r *rotation) trustedKeys(master string, pair keyPair) []string {
	return publicKeys(r, read(r, r.pki(master, pair.trusted)))
}

// noteNewKeys reads the new keys from a master that trusts both.
func (r *rotation) noteNewKeys() {
	r.Helper()
	r.newKeys = map[keyPair]string{}
	for pair, old := range r.oldKeys {
		keys := r.trustedKeys("m3", pair)
		require.Len(r, keys, 2, pair.trusted)
		require.Contains(r, keys, old, pair.trusted)
		for _, key := range keys {
			if key != old {
				r.newKeys[pair] = key
			}
		}
	}
}

// releaseReaches has the release go to a stage. Today's check must then name the command for the next one.
func (r *rotation) releaseReaches(stage, next string) {
	r.Helper()
	r.want(3, r.old, r.line(stage))
	r.noteNewKeys()
	require.Contains(r, r.want(3, r.now, "check"+allMasters).stdout, "certbook run "+r.playbook+" --set stage="+next)
}

// releaseIsKilled kills the release on its way to a stage, once it has changed a file on m2 and before it
// restarts anything there. m1 has reached the stage, and m3 has not begun it.
func (r *rotation) releaseIsKilled(stage, file string) {
	r.Helper()
	r.write("unchanged", read(r, r.pki("m2", file)))
	restore := r.killAtRestart("box/m2", fmt.Sprintf("! cmp -s '%s' '%s'", r.path("unchanged"), r.pki("m2", file)))
	require.Equal(r, -1, r.runExposed(r.old, r.line(stage)), read(r, r.dir, "output"))
	r.awaitAbandonedLocks(allMasters)
	restore()
	require.NotEqual(r, read(r, r.pki("m2", file)), read(r, r.pki("m3", file)))
	r.noteNewKeys()
}

// requireOnly checks that the rotation is over: all masters trust only these keys and sign with them, all
// processes use the files, and nothing is left behind.
func (r *rotation) requireOnly(keys map[keyPair]string) {
	r.Helper()
	for _, master := range []string{"m1", "m2", "m3"} {
		for pair, key := range keys {
			require.Equal(r, []string{key}, r.trustedKeys(master, pair), "%s on %s", pair.trusted, master)
			require.Equal(r, key, openssl(r, "", "pkey", "-pubout", "-in", r.pki(master, pair.private)), "%s on %s", pair.private, master)
			if pair.leaf != "" {
				openssl(r, "", "verify", "-no-CApath", "-CAfile", r.pki(master, pair.trusted), r.pki(master, pair.leaf))
			}
		}
		keptKeys, err := filepath.Glob(r.path("box/" + master + "/var/lib/certbook/rotation/*"))
		require.NoError(r, err)
		require.Empty(r, keptKeys)
	}
	for name, text := range r.files("m1", "m2", "m3") {
		require.Contains(r, r.before, name, "a file of the rotation is left")
		if strings.Contains(name, "/manifests/") {
			require.Equal(r, r.before[name], text, name)
		}
	}
	r.want(0, r.now, "check --warn 1d"+allMasters)
	require.NotContains(r, r.run(r.now, "status").stdout, "unfinished")
	r.want(0, r.now, "audit verify")
}

func TestRotationAtStageTrust(t *testing.T) {
	eachRotation(t, bothPlaybooks, func(r *rotation) {
		r.releaseReaches("trust", "sign")
		r.want(3, r.now, r.line("sign"))
		r.succeeds(r.now, r.line("drop"))
		r.requireOnly(r.newKeys)
	})
}

func TestRotationAtStageSign(t *testing.T) {
	eachRotation(t, bothPlaybooks, func(r *rotation) {
		r.releaseReaches("sign", "drop")
		r.succeeds(r.now, r.line("drop"))
		r.requireOnly(r.newKeys)
	})
}

// TestRotationBackedOut needs the old keys where the release has kept them, and its log.
func TestRotationBackedOut(t *testing.T) {
	eachRotation(t, []string{"rotate-sa-key"}, func(r *rotation) {
		r.releaseReaches("sign", "drop")
		id, _ := r.lastRun()
		r.succeeds(r.now, "rollback --yes "+id)
		r.requireOnly(r.oldKeys)
	})
}

// TestRotationKilledInStageSign runs the playbook that the release has kept with today's actions.
func TestRotationKilledInStageSign(t *testing.T) {
	eachRotation(t, []string{"rotate-ca"}, func(r *rotation) {
		r.releaseIsKilled("sign", rotatedPairs[r.playbook][0].private)
		r.want(3, r.now, "resume --yes")
		r.succeeds(r.now, r.line("drop"))
		r.requireOnly(r.newKeys)
	})
}

func TestRotationKilledInStageDrop(t *testing.T) {
	eachRotation(t, []string{"rotate-sa-key"}, func(r *rotation) {
		r.want(3, r.old, r.line("sign"))
		r.releaseIsKilled("drop", rotatedPairs[r.playbook][0].trusted)
		r.succeeds(r.now, "resume --yes")
		r.requireOnly(r.newKeys)
	})
}
