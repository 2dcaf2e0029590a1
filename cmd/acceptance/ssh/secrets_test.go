//go:build full

package ssh_test

import (
	"context"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"certbook/cmd/internal/clitest"
	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
)

const (
	token   = "hunter2 '$(x)' \"tökën\""
	pemBody = "QUJDREVGR0hJSktMTU5PUFFSU1RVVldYWVo"
)

// forms returns the forms in which a secret must not be visible.
func forms(secret string) []string {
	return []string{secret, base64.StdEncoding.EncodeToString([]byte(secret))[:16], secret[:8]}
}

// TestSecretsAreNeverShown runs a playbook that passes secrets to commands, which print
// them and fail, and that copies a file with a secret. The secrets must not be in anything
// that others can see: the output, the log, the report, and the arguments and environment
// of any process.
func TestSecretsAreNeverShown(t *testing.T) {
	hosttest.Needs(t, "root")
	dir := t.TempDir()
	in := func(name string) string { return filepath.Join(dir, name) }
	write := func(name, text string) {
		require.NoError(t, os.WriteFile(in(name), []byte(text), 0o600))
	}
	key := "-----BEGIN PRIVATE KEY-----\n" + pemBody + "\n-----END PRIVATE KEY-----\n"
	clitest.SealFile(t, in("secrets.age"), "version: 1\nvars:\n  token: "+quoteYAML(token)+"\n", clitest.TestRecipient)
	write("inventory.yaml", "version: 1\nsecrets: secrets.age\nhosts: {m1: {connection: local}}\n")
	write("source", token+"\n"+key)
	require.NoError(t, syscall.Mkfifo(in("gate"), 0o600))
	write("p.yaml", strings.NewReplacer("DIR", dir).Replace(`version: 1
name: p
vars: {url: "https://jane:${vars.token}@example.org"}
plays:
- name: one
  hosts: all
  on_failure: stop
  steps:
  - id: write
    action: run-command
    with: {argv: [sh, -c, 'umask 077; cat >DIR/written; cat DIR/gate'], creates: DIR/written, stdin: "${vars.token}"}
  - {id: copy, action: copy-file, with: {from: controller, src: DIR/source, secret: true, dest: DIR/copied}}
  - {id: say, action: run-command, with: {argv: [tee, /dev/stderr], log_output: true, stdin: "${vars.url} ${upper(vars.token)} ${toBase64(vars.token)}"}}
  - {id: judge, action: assert, with: {that: "${vars.token startsWith 'hunter'}", message: "it is not as expected"}}
  - {id: key, action: run-command, with: {argv: [cat, DIR/copied], log_output: true, failed_when: "false"}}
  - {id: fail, action: run-command, with: {argv: [sh, -c, 'cat DIR/source >&2; cat >&2; exit 3'], stdin: "${steps.say.stdout} ${vars.token}"}}
`))
	r := clitest.Prepare(t, "run", in("p.yaml"), "-i", in("inventory.yaml"), "--age-identity", clitest.KeyFile(t), "--yes", "--run-dir", in("runs"), "--exchange", dir, "-v", "-o", "json")
	r.Starts(t)
	seen := watchProcesses(t, r.Process.Pid)
	var gate *os.File
	require.Eventually(t, func() bool {
		var err error
		gate, err = os.OpenFile(in("gate"), os.O_WRONLY|syscall.O_NONBLOCK, 0) // fails while nobody reads
		return err == nil
	}, clitest.Patience, clitest.Tick)
	defer gate.Close()
	require.Eventually(t, func() bool { return strings.Contains(seen.String(), "cat\x00"+in("gate")) }, clitest.Patience, clitest.Tick, "the processes of the run are watched")
	require.Contains(t, seen.String(), "PATH=", "their environment too")
	require.NoError(t, gate.Close())
	require.Equal(t, 5, r.Ends(t))
	seen.stop()

	for name, want := range map[string]string{"written": token, "copied": token + "\n" + key} {
		have, err := os.ReadFile(in(name))
		require.NoError(t, err)
		require.Equal(t, want, string(have))
	}
	require.Contains(t, r.Out.String(), `"reason": "sh -c`)
	require.Contains(t, r.Out.String(), `"stdout": "*** *** ***"`, "the report has the output where it was asked for")
	all := r.Out.String() + r.Errors.String() + clitest.AllContent(t, in("runs")) + seen.String()
	for _, secret := range append(append(forms(token), forms(strings.ToUpper(token))...), pemBody, "HUNTER2") {
		require.NotContains(t, all, secret)
	}
}

func quoteYAML(s string) string { return "'" + strings.ReplaceAll(s, "'", "''") + "'" }

// processList has the arguments and environments of processes.
type processList struct {
	clitest.Output
	stop func()
}

// watchProcesses records the arguments and environment of a process and its descendants
// until it is stopped.
func watchProcesses(t *testing.T, pid int) *processList {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	p := &processList{}
	var done sync.WaitGroup
	p.stop = sync.OnceFunc(func() { cancel(); done.Wait() })
	t.Cleanup(p.stop)
	known := map[string]bool{}
	done.Go(func() {
		for ctx.Err() == nil {
			for _, id := range descendants(pid) {
				for _, file := range []string{"cmdline", "environ"} {
					data, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", id, file))
					if err == nil && !known[string(data)] {
						known[string(data)] = true
						_, _ = p.Write(append(data, '\n'))
					}
				}
			}
		}
	})
	return p
}

// descendants returns a process and all its descendants.
func descendants(pid int) []int {
	list := []int{pid}
	for i := 0; i < len(list); i++ {
		files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", list[i]))
		for _, file := range files {
			data, _ := os.ReadFile(file) // it may have ended
			for word := range strings.FieldsSeq(string(data)) {
				var child int
				if _, err := fmt.Sscan(word, &child); err == nil {
					list = append(list, child)
				}
			}
		}
	}
	return list
}

// TestSecretsSSHKeys decrypts secrets with SSH private keys.
func TestSecretsSSHKeys(t *testing.T) {
	t.Parallel()
	hosttest.Needs(t, "ssh-keygen")
	dir := t.TempDir()
	inventory := filepath.Join(dir, "inventory.yaml")
	require.NoError(t, os.WriteFile(inventory, []byte("version: 1\nsecrets: s.age\nhosts: {m1: {connection: local}}\ngroups: {masters: {hosts: [m1]}}\n"), 0o600))
	for _, c := range []struct{ kind, phrase string }{{"ed25519", ""}, {"rsa", ""}, {"ed25519", "open sesame"}, {"rsa", "open sesame"}} {
		t.Run(c.kind+" "+c.phrase, func(t *testing.T) {
			key := filepath.Join(t.TempDir(), "id")
			hosttest.Keygen(t, key, c.kind, c.phrase)
			public, err := os.ReadFile(key + ".pub")
			require.NoError(t, err)
			clitest.SealFile(t, filepath.Join(dir, "s.age"), "version: 1\n", string(public))
			r := clitest.Prepare(t, "plan", "check", "-i", inventory, "--age-identity", key)
			if c.phrase != "" {
				code, _, stderr := clitest.Certbook(t, "plan", "check", "-i", inventory, "--age-identity", key)
				require.Equal(t, 2, code)
				require.Contains(t, stderr, "s.age: key "+key+" has a passphrase, and there is no terminal to ask for it\n")
				console := clitest.OpenTerminal(t)
				r.Stdin = console.TTY
				r.Starts(t)
				r.Errors.Waits(t, "passphrase for "+key+": ")
				require.Eventually(t, func() bool { return !console.Echoes(t) }, clitest.Patience, clitest.Tick)
				console.Types(t, c.phrase+"\n")
			} else {
				r.Starts(t)
			}
			require.Zero(t, r.Ends(t))
		})
	}
}

// TestSudoPasswordFromSecrets takes the sudo password and a key's passphrase from the
// inventory's secrets. A flag overrides them.
func TestSudoPasswordFromSecrets(t *testing.T) {
	t.Parallel()
	const password, phrase = "cörrect horse'$(x) battery", "open sesame"
	user := hosttest.SudoUser(t, password)
	s := hosttest.SSHD(t, hosttest.SSHDOptions{})
	c := newSite(t, s, user)
	key := filepath.Join(c.dir, "id")
	hosttest.Keygen(t, key, "ed25519", phrase)
	public, err := os.ReadFile(key + ".pub")
	require.NoError(t, err)
	s.Authorize(t, string(public))
	c.ssh["identity"] = "[" + key + "]"
	c.secrets = "secrets.age"
	identity := []string{"--age-identity", clitest.KeyFile(t), "-v"}
	seal := func(text string) {
		clitest.SealFile(t, filepath.Join(c.dir, "secrets.age"), "version: 1\n"+text, clitest.TestRecipient)
	}
	phrases := "key_passphrases: {" + key + ": " + phrase + "}\n"

	seal("sudo_password: " + quoteYAML(password) + "\n")
	c.refused(t, []string{key, "has a passphrase, and there is no terminal to ask for it"}, identity...)
	seal(phrases)
	c.refused(t, []string{"sudo: a password is required; use --ask-sudo-pass or --sudo-password-file, or add it to the inventory's secrets"}, identity...)
	seal("key_passphrases: {" + key + ": barley}\n")
	c.refused(t, []string{"key file " + key + ": wrong passphrase"}, identity...)

	seal(phrases + "sudo_password: barley\nhosts: {m1: {sudo_password: " + quoteYAML(password) + "}}\n")
	wrong := filepath.Join(c.dir, "password")
	require.NoError(t, os.WriteFile(wrong, []byte("wrong\n"), 0o600))
	c.refused(t, []string{"sudo rejected the password"}, append(identity, "--sudo-password-file", wrong)...)
	c.refused(t, []string{"--ask-sudo-pass: no terminal to ask for the password"}, append(identity, "-K")...)

	inventory := c.inventory(t)
	r := clitest.Prepare(t, append([]string{"run", filepath.Join(c.dir, "p.yaml"), "-i", inventory, "--yes",
		"--run-dir", filepath.Join(c.dir, "runs"), "--ssh-config", c.sshConfig}, identity...)...)
	r.Starts(t)
	seen, far := watchProcesses(t, r.Process.Pid), watchProcesses(t, s.Pid())
	require.Zero(t, r.Ends(t))
	seen.stop()
	far.stop()
	require.FileExists(t, c.made)
	require.Contains(t, far.String(), "sudo\x00-S\x00", "the processes on the host are watched")
	all := r.Out.String() + r.Errors.String() + clitest.AllContent(t, filepath.Join(c.dir, "runs")) + seen.String() + far.String()
	for _, secret := range append(forms(password), forms(phrase)...) {
		require.NotContains(t, all, secret)
	}
}

// TestInventoryGetsNoPassword checks that somebody who can edit the inventory cannot
// redirect passwords by changing the address and known host keys of a host.
func TestInventoryGetsNoPassword(t *testing.T) {
	const password = "correct horse"
	user := hosttest.SudoUser(t, password)
	s := hosttest.SSHD(t, hosttest.SSHDOptions{})
	c := newSite(t, s, user)
	c.secrets = "secrets.age"
	identity := []string{"--age-identity", clitest.KeyFile(t)}
	seal := func(text string) {
		clitest.SealFile(t, filepath.Join(c.dir, "secrets.age"), "version: 1\n"+text, clitest.TestRecipient)
	}
	file := filepath.Join(c.dir, "password")
	require.NoError(t, os.WriteFile(file, []byte(password+"\n"), 0o600))
	c.ssh["known_hosts"] = "[" + c.knownHosts + "]"
	for _, secrets := range []string{"sudo_password: " + password + "\n", "hosts: {m1: {sudo_password: " + password + "}}\n", "vars: {token: hunter2}\n"} {
		seal(secrets)
		c.refused(t, []string{"the inventory sets known_hosts", "host_keys: [ssh-ed25519 AAAA", "/etc/ssh/ssh_host_ed25519_key.pub"}, identity...)
	}
	seal("")
	c.refused(t, []string{"the inventory sets known_hosts"}, append(identity, "--sudo-password-file", file)...)

	hosttest.Keygen(t, s.Dir+"/host_other", "ed25519", "")
	pin := func(host, kind string) string {
		return "sudo_password: " + password + "\nhosts: {" + host + ": {host_keys: [" + publicKey(t, s, kind) + "]}}\n"
	}
	seal(pin("m1", "other"))
	c.refused(t, []string{"THE HOST KEY HAS CHANGED", hostFingerprint(t, s, "other") + " (the inventory's secrets)", "pin the new key there"}, identity...)
	c.refused(t, []string{"THE HOST KEY HAS CHANGED"}, append(identity, "--accept-new")...)
	delete(c.ssh, "known_hosts")
	seal("sudo_password: " + password + "\ngroups: {others: {host_keys: [" + publicKey(t, s, "rsa") + "]}}\n")
	c.refused(t, []string{"have the keys of other hosts but not of this one", "host_keys: ["}, identity...)

	require.NoError(t, os.Remove(c.knownHosts)) // whoever answers at the address
	seal("")
	for _, secrets := range [][]string{{"--sudo-password-file", file}, nil} {
		c.refused(t, []string{"its key was recorded in this run, and no passwords or secrets are sent"}, slices.Concat(identity, []string{"--accept-new"}, secrets)...)
		require.NoError(t, os.Remove(c.knownHosts)) // the pin suffices
		seal("sudo_password: " + password + "\n")
	}
	seal(pin("m1", "rsa"))
	code, _, stderr := c.run(t, identity...)
	require.Zero(t, code, stderr)
	require.FileExists(t, c.made)
}
