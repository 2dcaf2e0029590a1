//go:build full

package ssh_test

import (
	"encoding/base64"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"certbook/cmd/internal/clitest"
	"certbook/engine/host/hosttest"

	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/ssh"
)

// These tests run certbook against a real sshd. A problem with connecting to a host must
// cause one clear message and exit code 1.

// site is a directory on the controller with an inventory of one host, m1, and a playbook
// that creates a file there.
type site struct {
	dir, made  string
	knownHosts string // by sshConfig: a password goes to no host that only the inventory vouches for
	sshConfig  string
	ssh        map[string]string
	secrets    string // the inventory's, "" for none
	address    string // of m1
}

func newSite(t *testing.T, s *hosttest.Server, user string) *site {
	t.Helper()
	dir := t.TempDir()
	// The user on the "remote" machine writes here.
	out, err := os.MkdirTemp("", "certbook-made-")
	require.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(out) })
	c := &site{dir: dir, made: filepath.Join(out, "file"), knownHosts: filepath.Join(dir, "known_hosts"), sshConfig: filepath.Join(dir, "ssh_config"), address: "127.0.0.1", ssh: map[string]string{
		"user": user, "port": fmt.Sprint(s.Port), "identity": "[" + s.Identity + "]", "connect_timeout": "20s",
	}}
	known, err := os.ReadFile(s.KnownHosts)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(c.knownHosts, known, 0o600))
	require.NoError(t, os.WriteFile(c.sshConfig, []byte("UserKnownHostsFile "+c.knownHosts+"\n"), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "p.yaml"), fmt.Appendf(nil, `version: 1
name: p
plays:
- {name: one, hosts: all, steps: [{id: make, action: run-command, with: {argv: [touch, %s], creates: %s}}]}
`, c.made, c.made), 0o600))
	return c
}

// run runs the playbook and returns what certbook printed.
func (c *site) run(t *testing.T, flags ...string) (code int, stdout, stderr string) {
	t.Helper()
	return clitest.Certbook(t, append([]string{"run", filepath.Join(c.dir, "p.yaml"), "-i", c.inventory(t), "--yes",
		"--run-dir", filepath.Join(c.dir, "runs"), "--ssh-config", c.sshConfig}, flags...)...)
}

// inventory writes the inventory and returns its path.
func (c *site) inventory(t *testing.T) string {
	t.Helper()
	var settings []string
	for name, value := range c.ssh {
		settings = append(settings, name+": "+value)
	}
	file := filepath.Join(c.dir, "inventory.yaml")
	text := fmt.Sprintf("version: 1\nssh: {%s}\nhosts: {m1: {address: %s}}\ngroups: {masters: {hosts: [m1]}, others: {}}\n", strings.Join(settings, ", "), c.address)
	if c.secrets != "" {
		text += "secrets: " + c.secrets + "\n"
	}
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

// refused checks that the run fails before it starts, with a single message on one line
// that contains the texts.
func (c *site) refused(t *testing.T, texts []string, flags ...string) {
	t.Helper()
	code, stdout, stderr := c.run(t, flags...)
	require.Equal(t, 1, code)
	require.Contains(t, stdout, "failed, nothing was changed\nm1: cannot be reached\n")
	last := regexp.MustCompile(`(?m)^certbook: m1: .*\nnext: .*\n\z`).FindString(stderr)
	require.NotEmpty(t, last)
	require.Equal(t, 1, strings.Count(last, "m1: "), "the host is named once: %s", last)
	for _, text := range texts {
		require.Contains(t, last, text)
	}
	require.NotRegexp(t, `(?m)^  m1  +failed  `, stderr, "it is said once")
	require.NoFileExists(t, c.made)
}

func TestHostKeyUnknown(t *testing.T) {
	s := hosttest.SSHD(t, hosttest.SSHDOptions{HostKeys: []string{"rsa"}})
	c := newSite(t, s, "root")
	require.NoError(t, os.Remove(c.knownHosts))
	c.refused(t, []string{
		"unknown host key", hostFingerprint(t, s, "rsa"), c.knownHosts, "ssh-keygen -lf", "--accept-new",
	})
	require.NoFileExists(t, c.knownHosts)

	code, _, _ := c.run(t, "--accept-new")
	require.Zero(t, code)
	require.FileExists(t, c.made)
	recorded, err := os.ReadFile(c.knownHosts)
	require.NoError(t, err)
	require.Contains(t, string(recorded), publicKey(t, s, "rsa"))
	code, _, _ = c.run(t) // the key is known now
	require.Zero(t, code)
}

func TestHostKeyChanged(t *testing.T) {
	s := hosttest.SSHD(t, hosttest.SSHDOptions{})
	c := newSite(t, s, "root")
	hosttest.Keygen(t, s.Dir+"/host_other", "ed25519", "")
	other := fmt.Sprintf("[127.0.0.1]:%d %s\n", s.Port, publicKey(t, s, "other"))
	require.NoError(t, os.WriteFile(c.knownHosts, []byte(other), 0o600))
	for _, flags := range [][]string{nil, {"--accept-new"}} {
		c.refused(t, []string{
			"THE HOST KEY HAS CHANGED", hostFingerprint(t, s, "ed25519"), hostFingerprint(t, s, "other"), c.knownHosts + ":1", "ssh-keygen -R",
		}, flags...)
		recorded, err := os.ReadFile(c.knownHosts)
		require.NoError(t, err)
		require.Equal(t, other, string(recorded))
	}
}

func TestWrongKey(t *testing.T) {
	s := hosttest.SSHD(t, hosttest.SSHDOptions{})
	c := newSite(t, s, "root")
	key := filepath.Join(c.dir, "id")
	hosttest.Keygen(t, key, "ed25519", "")
	c.ssh["identity"] = "[" + key + "]"
	c.refused(t, []string{"rejects the login of user root with these keys: " + key + " (SHA256:", "check the name of the user, or add one of the keys to authorized_keys there"})

	// A key with a passphrase, and nobody to ask.
	locked := filepath.Join(c.dir, "locked")
	hosttest.Keygen(t, locked, "ed25519", "a passphrase")
	public, err := os.ReadFile(locked + ".pub")
	require.NoError(t, err)
	s.Authorize(t, string(public))
	c.ssh["identity"] = "[" + locked + "]"
	c.refused(t, []string{locked, "has a passphrase, and there is no terminal to ask for it; load the key into ssh-agent"})
}

func TestNobodyListens(t *testing.T) {
	s := hosttest.SSHD(t, hosttest.SSHDOptions{})
	c := newSite(t, s, "root")
	_, port, err := net.SplitHostPort(hosttest.Refusing(t))
	require.NoError(t, err)
	c.ssh["port"] = port
	c.refused(t, []string{"127.0.0.1:" + port, "connection refused; check the address and port in the inventory, and that sshd is running"})

	code, stdout, stderr := clitest.Certbook(t, "check", "-i", c.inventory(t), "--ssh-config", c.sshConfig)
	require.Equal(t, 1, code)
	require.Empty(t, stdout, "no table without a line")
	require.Contains(t, stderr, "connection refused")
}

func TestSudo(t *testing.T) {
	t.Parallel()
	const password = "cörrect horse'$(x) battery"
	user := hosttest.SudoUser(t, password)
	s := hosttest.SSHD(t, hosttest.SSHDOptions{})
	c := newSite(t, s, user)
	require.NoError(t, os.Chmod(filepath.Dir(c.made), 0o755)) // only root may write there
	c.refused(t, []string{"sudo: a password is required; use --ask-sudo-pass or --sudo-password-file"})
	c.refused(t, []string{"--ask-sudo-pass: no terminal to ask for the password; use --sudo-password-file"}, "-K")

	file := filepath.Join(c.dir, "password")
	code, _, stderr := c.run(t, "--sudo-password-file", file)
	require.Equal(t, 2, code)
	require.Equal(t, "certbook: --sudo-password-file: open "+file+": no such file or directory\n", stderr)
	require.NoError(t, os.WriteFile(file, []byte("wrong\n"), 0o640))
	code, _, stderr = c.run(t, "--sudo-password-file", file)
	require.Equal(t, 2, code)
	require.Equal(t, "certbook: --sudo-password-file: "+file+": other users have access to it (mode 0640); run chmod 600\n", stderr)
	require.NoError(t, os.Chmod(file, 0o600))
	c.refused(t, []string{"sudo rejected the password"}, "--sudo-password-file", file)

	require.NoError(t, os.WriteFile(file, []byte(password+"\r\nsecond line\n"), 0o600))
	code, stdout, stderr := c.run(t, "--sudo-password-file", file, "-v")
	require.Zero(t, code)
	require.FileExists(t, c.made)

	key, err := os.ReadFile(s.Identity)
	require.NoError(t, err)
	logs := stdout + stderr + clitest.AllContent(t, filepath.Join(c.dir, "runs"))
	require.Contains(t, logs, `"event":"step-changed"`)
	for _, secret := range []string{password, "wrong", base64.StdEncoding.EncodeToString([]byte(password)), strings.Split(string(key), "\n")[2]} {
		require.NotContains(t, logs, secret)
	}
}

// publicKey returns type and key of one of the server's host keys.
func publicKey(t *testing.T, s *hosttest.Server, kind string) string {
	t.Helper()
	data, err := os.ReadFile(s.Dir + "/host_" + kind + ".pub")
	require.NoError(t, err)
	return regexp.MustCompile(`^\S+ \S+`).FindString(string(data))
}

func hostFingerprint(t *testing.T, s *hosttest.Server, kind string) string {
	t.Helper()
	key, _, _, _, err := ssh.ParseAuthorizedKey([]byte(publicKey(t, s, kind)))
	require.NoError(t, err)
	return ssh.FingerprintSHA256(key)
}
