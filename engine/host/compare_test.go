//go:build full

package host_test

import (
	"context"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/ssh"

	"certbook/engine"
	"certbook/engine/host"
	"certbook/engine/host/hosttest"
)

// sshCase is a server to which both clients connect, and the files that both read.
type sshCase struct {
	*hosttest.Server
	t      *testing.T
	user   string
	lines  []string // of the ssh configuration, before the usual ones
	known  string   // known_hosts; the server's own when ""
	keys   []string // IdentityFile; the server's own when nil
	accept bool     // new keys may be recorded
	agent  string   // socket
	answer string   // to every question
}

// sshCases compare Certbook with ssh. Wherever ssh runs a command, Certbook does too. Where both fail
// with different messages, a case has both of them; otherwise certbook is "".
var sshCases = []struct {
	what     string
	server   hosttest.SSHDOptions
	arrange  func(m *sshCase)
	ssh      string // "reached", or what it says
	certbook string // "" for the same
}{
	{"known_hosts with invalid lines, SSH1 keys and newer types of keys", hosttest.SSHDOptions{}, func(m *sshCase) {
		m.known = "\x00rubbish\n127.0.0.1 1024 35 1234567\n* ssh-newer AAAA\n127.0.0.1 ssh-rsa !!!\n" + m.line("[127.0.0.1]:"+fmt.Sprint(m.Port), "ed25519")
	}, "reached", ""},
	{"a host that is recorded without its port", hosttest.SSHDOptions{}, func(m *sshCase) { m.known = m.line("127.0.0.1", "ed25519") }, "reached", ""},
	{"a host that is recorded by a pattern", hosttest.SSHDOptions{}, func(m *sshCase) { m.known = m.line("*.example.com,127.*", "ed25519") }, "reached", ""},
	{"a pattern that excludes the host", hosttest.SSHDOptions{}, func(m *sshCase) { m.known = m.line("*,!*127*", "ed25519") }, "Host key verification failed", "unknown host key"},
	{"HostKeyAlias", hosttest.SSHDOptions{}, func(m *sshCase) {
		m.lines, m.known = []string{"HostKeyAlias the-master"}, m.line("the-master", "ecdsa")
	}, "reached", ""},
	{"a host certificate signed by a recorded CA", hosttest.SSHDOptions{HostKeys: []string{"ed25519"}, Prepare: certifyHost("127.0.0.1")}, func(m *sshCase) {
		m.known = "@cert-authority * " + m.read("/authority.pub")
	}, "reached", ""},
	{"a host certificate for another name", hosttest.SSHDOptions{HostKeys: []string{"ed25519"}, Prepare: certifyHost("m9")}, func(m *sshCase) {
		m.known = "@cert-authority * " + m.read("/authority.pub")
	}, "Host key verification failed", "the host certificate \"id\" of [127.0.0.1]:PORT is invalid"},
	{"a host certificate, nothing recorded, new keys accepted", hosttest.SSHDOptions{HostKeys: []string{"ed25519"}, Prepare: certifyHost("127.0.0.1")}, func(m *sshCase) {
		m.known, m.accept = "# nothing\n", true
	}, "reached", ""},
	{"a new type of key, and another one recorded for port 22", hosttest.SSHDOptions{HostKeys: []string{"rsa"}}, func(m *sshCase) {
		m.known, m.accept = "127.0.0.1 "+m.read("/id_ed25519.pub"), true
	}, "reached", ""},
	{"a revoked host key", hosttest.SSHDOptions{HostKeys: []string{"ed25519"}}, func(m *sshCase) {
		m.known = m.line("*", "ed25519") + "@revoked " + m.line("*", "ed25519")
	}, "Host key verification failed", "is revoked in"},
	{"another host key than the recorded one", hosttest.SSHDOptions{}, func(m *sshCase) {
		m.known = "[127.0.0.1]:" + fmt.Sprint(m.Port) + " " + m.read("/id_ed25519.pub")
	}, "Host key verification failed", "THE HOST KEY HAS CHANGED"},
	{"a server that only supports SHA-1 for its host key", hosttest.SSHDOptions{HostKeys: []string{"rsa"}, Config: []string{"HostKeyAlgorithms ssh-rsa"}}, func(*sshCase) {},
		"no matching host key type found", "only supports ssh-rsa (SHA-1) for its host key"},

	{"a server that only supports rsa-sha2-512", hosttest.SSHDOptions{Config: []string{"PubkeyAcceptedAlgorithms rsa-sha2-512"}}, func(m *sshCase) {
		m.keys = []string{m.key("id_rsa", "rsa", "", true)}
	}, "reached", ""},
	{"a key with a passphrase and no terminal, then a usable one", hosttest.SSHDOptions{}, func(m *sshCase) {
		m.keys = []string{m.key("locked", "ed25519", "phrase", true), m.Identity}
	}, "reached", ""},
	{"a key on a hardware token that is not here, then a usable one", hosttest.SSHDOptions{}, func(m *sshCase) {
		m.keys = []string{m.token(), m.Identity}
	}, "reached", ""},
	{"a key that others can read, then a usable one", hosttest.SSHDOptions{}, func(m *sshCase) {
		open := m.key("open", "ed25519", "", false)
		require.NoError(m.t, os.Chmod(open, 0o644))
		m.keys = []string{open, m.Identity}
	}, "reached", ""},
	{"six keys in the agent, and a server that allows two attempts", hosttest.SSHDOptions{Config: []string{"MaxAuthTries 2"}}, func(m *sshCase) {
		m.load("a", "b", "c", "d", "e", "f")
		m.keys = []string{"/none"}
	}, "Too many authentication failures", "closes the connection of user root after too many keys"},
	{"the same, with the right key selected by its public key", hosttest.SSHDOptions{Config: []string{"MaxAuthTries 2"}}, func(m *sshCase) {
		m.load("a", "b", "c", "d", "e", "f")
		pub := m.Dir + "/named.pub"
		require.NoError(m.t, os.WriteFile(pub, []byte(m.read("/f.pub")), 0o644))
		m.Authorize(m.t, m.read("/f.pub"))
		m.lines, m.keys = []string{"IdentitiesOnly yes"}, []string{pub}
	}, "reached", ""},
	{"a key that only the agent has, and its .pub on disk", hosttest.SSHDOptions{Config: []string{"MaxAuthTries 2"}}, func(m *sshCase) {
		m.load("a", "b", "c", "d")
		m.Authorize(m.t, m.read("/d.pub"))
		require.NoError(m.t, os.Remove(m.Dir+"/d"))
		m.lines, m.keys = []string{"IdentitiesOnly yes"}, []string{m.Dir + "/d"}
	}, "reached", ""},
	{"a user certificate beside the key", hosttest.SSHDOptions{Prepare: trustUsers}, func(m *sshCase) {
		m.keys = []string{m.certified()}
	}, "reached", ""},
	{"a user certificate by CertificateFile", hosttest.SSHDOptions{Prepare: trustUsers}, func(m *sshCase) {
		key := m.certified()
		require.NoError(m.t, os.Rename(key+"-cert.pub", key+".elsewhere"))
		m.lines, m.keys = []string{"CertificateFile " + key + ".elsewhere"}, []string{key}
	}, "reached", ""},
	{"a user certificate that has expired", hosttest.SSHDOptions{Prepare: trustUsers}, func(m *sshCase) {
		m.keys = []string{m.certified("-V", "20200101:20200102")}
	}, "Permission denied", `whose SSH certificate "id" expired at`},
	{"an expired user certificate in the agent", hosttest.SSHDOptions{Prepare: trustUsers}, func(m *sshCase) {
		m.load()
		add := exec.Command("ssh-add", m.certified("-V", "20200101:20200102"))
		add.Env = append(os.Environ(), "SSH_AUTH_SOCK="+m.agent)
		require.NoError(m.t, add.Run())
		m.keys = []string{"/none"}
	}, "Permission denied", `whose SSH certificate "id" expired at`},
	{"a user certificate that is not valid yet", hosttest.SSHDOptions{Prepare: trustUsers}, func(m *sshCase) {
		m.keys = []string{m.certified("-V", "+1d:+2d")}
	}, "Permission denied", `whose SSH certificate "id" is not valid before`},
	{"a password", hosttest.SSHDOptions{Config: []string{"PasswordAuthentication yes"}, Password: "pass 'word"}, func(m *sshCase) {
		m.keys, m.answer = []string{"/none"}, "pass 'word"
	}, "reached", ""},
	{"a wrong password", hosttest.SSHDOptions{Config: []string{"PasswordAuthentication yes"}, Password: "pass 'word"}, func(m *sshCase) {
		m.keys, m.answer = []string{"/none"}, "wrong"
	}, "Permission denied", "rejects the password of user"},
	{"a key and a password", hosttest.SSHDOptions{Config: []string{"PasswordAuthentication yes", "AuthenticationMethods publickey,password"}, Password: "second"}, func(m *sshCase) {
		m.answer = "second"
	}, "reached", ""},
	{"a key and a password, and nobody to ask", hosttest.SSHDOptions{Config: []string{"PasswordAuthentication yes", "AuthenticationMethods publickey,password"}, Password: "second"}, func(*sshCase) {},
		"Permission denied", "has accepted publickey for user"},
	{"a server that only accepts passwords, and nobody to ask", hosttest.SSHDOptions{Config: []string{"PasswordAuthentication yes", "PubkeyAuthentication no"}, Password: "x"}, func(*sshCase) {},
		"Permission denied", "accepts no keys from user"},

	{"Match exec that does not match", hosttest.SSHDOptions{}, func(m *sshCase) {
		m.lines = []string{"Match host m1 exec \"test -e /no-such-flag\"", "Port 1", "Host *"}
	}, "reached", ""},
	{"Match exec that leaves a process running", hosttest.SSHDOptions{}, func(m *sshCase) {
		m.lines = []string{"Match host m1 exec \"sleep 60 &\"", "ServerAliveInterval 9", "Match all"}
	}, "reached", ""},
	{"ProxyCommand that exits without output", hosttest.SSHDOptions{}, func(m *sshCase) {
		// It reads first, because OpenSSH prints a different message if a pipe is
		// closed while it writes.
		m.lines = []string{"ProxyCommand sh -c 'read -r greeting; exit 7'"}
	}, "Connection closed by UNKNOWN", "ProxyCommand ended (exit status 7)"},
	{"ProxyCommand", hosttest.SSHDOptions{}, func(m *sshCase) {
		m.lines = []string{"Port " + fmt.Sprint(m.Port), "HostName 192.0.2.1", "ProxyCommand " + strings.Join([]string{"bash", "-c", fmt.Sprintf("'exec 3<>/dev/tcp/127.0.0.1/%%p; cat <&3 & cat >&3; kill $!'")}, " ")}
		m.known = "192.0.2.1 " + m.read("/host_ed25519.pub")
	}, "reached", ""},
	{"ProxyCommand that fails", hosttest.SSHDOptions{}, func(m *sshCase) {
		m.lines = []string{"ProxyCommand sh -c 'echo the error of that command >&2; exit 1'"}
	}, "the error of that command", ""},
	{"a quoted name with a space", hosttest.SSHDOptions{}, func(m *sshCase) {
		name := m.Dir + "/my key"
		require.NoError(m.t, os.Rename(m.Identity, name))
		m.keys = []string{`"` + name + `"`}
	}, "reached", ""},
	{"a .bashrc that prints, reads and sleeps", hosttest.SSHDOptions{}, func(m *sshCase) {
		m.user = m.login("/bin/bash", "echo news; echo news >&2; read -r line </dev/null; sleep 1\n")
	}, "reached", ""},
	{"the login shell csh", hosttest.SSHDOptions{}, func(m *sshCase) { m.user = m.login("/bin/csh", "") }, "reached", ""},
	{"the login shell nologin", hosttest.SSHDOptions{}, func(m *sshCase) { m.user = m.login("/usr/sbin/nologin", "") }, "This account is currently not available", ""},
	{"the login shell git-shell", hosttest.SSHDOptions{}, func(m *sshCase) { m.user = m.login("/usr/bin/git-shell", "") }, "fatal: unrecognized command", ""},
	{"a ForceCommand", hosttest.SSHDOptions{Config: []string{"ForceCommand echo backups only"}}, func(*sshCase) {}, "backups only", "the host runs a different command than requested; check ForceCommand"},
	{"one session at a time", hosttest.SSHDOptions{Config: []string{"MaxSessions 1"}}, func(*sshCase) {}, "reached", ""},
	{"a jump host that forbids forwarding", hosttest.SSHDOptions{Config: []string{"AllowTcpForwarding no"}}, func(m *sshCase) {
		m.lines = []string{"Match originalhost bastion", "ProxyJump none", "Match all", "ProxyJump bastion"}
	}, "administratively prohibited", "the jump host before 127.0.0.1:PORT does not allow forwarding; enable it in its sshd_config"},
	{"a configuration with an error", hosttest.SSHDOptions{}, func(m *sshCase) { m.lines = []string{"Prot 22"} }, "Bad configuration option", ""},
}

// TestCompareOpenSSH connects with OpenSSH's client and Certbook to the same server
// with the same files.
func TestCompareOpenSSH(t *testing.T) {
	t.Parallel()
	hosttest.Needs(t, "root", "ssh", "ssh-agent", "ssh-add", "csh", "git-shell")
	for _, c := range sshCases {
		t.Run(c.what, func(t *testing.T) {
			t.Parallel()
			m := &sshCase{t: t, user: "root"}
			if c.server.Password != "" {
				m.user = hosttest.SudoUser(t, c.server.Password)
			}
			m.Server = hosttest.SSHD(t, c.server)
			c.arrange(m)
			stock, ours := m.stock(), m.ours()
			want := c.certbook
			if want == "" {
				want = c.ssh
			}
			require.Contains(t, stock, c.ssh, "OpenSSH")
			require.Contains(t, strings.ReplaceAll(ours, fmt.Sprint(m.Port), "PORT"), want, "Certbook")
		})
	}
}

// login creates a user with a login shell. Every user can log in with the server's key.
func (m *sshCase) login(shell, bashrc string) string { return shellUser(m.t, shell, bashrc) }

// config writes the configuration that both clients read.
func (m *sshCase) config(known string) string {
	if m.keys == nil {
		m.keys = []string{m.Identity}
	}
	lines := append([]string{}, m.lines...)
	for _, k := range m.keys {
		lines = append(lines, "IdentityFile "+k)
	}
	lines = append(lines, "HostName 127.0.0.1", fmt.Sprintf("Port %d", m.Port), "User "+m.user, "GlobalKnownHostsFile /etc/none", "UserKnownHostsFile "+known)
	if m.agent != "" {
		lines = append(lines, "IdentityAgent "+m.agent)
	} else {
		lines = append(lines, "IdentityAgent none")
	}
	return config(m.t, strings.Join(lines, "\n")+"\n")
}

// recorded writes a known_hosts file for one of the clients.
func (m *sshCase) recorded() string {
	name := filepath.Join(m.t.TempDir(), "known_hosts")
	if m.known == "" {
		data, err := os.ReadFile(m.KnownHosts)
		require.NoError(m.t, err)
		m.known = string(data)
	}
	require.NoError(m.t, os.WriteFile(name, []byte(m.known), 0o600))
	return name
}

func (m *sshCase) stock() string {
	trust := "StrictHostKeyChecking=yes"
	if m.accept {
		trust = "StrictHostKeyChecking=accept-new"
	}
	ctx, cancel := context.WithTimeout(m.t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "ssh", "-F", m.config(m.recorded()), "-o", trust, "-o", "NumberOfPasswordPrompts=1", "m1", "echo reached as `id -un`")
	cmd.Env = append(os.Environ(), "SSH_ASKPASS_REQUIRE=never")
	if m.answer != "" {
		ask := m.t.TempDir() + "/ask"
		require.NoError(m.t, os.WriteFile(ask, fmt.Appendf(nil, "#!/bin/sh\ncat <<'E'\n%s\nE\n", m.answer), 0o700))
		cmd.Env = append(os.Environ(), "SSH_ASKPASS="+ask, "SSH_ASKPASS_REQUIRE=force", "DISPLAY=:0")
	}
	out, _ := cmd.CombinedOutput() // what it says tells all
	return string(out)
}

func (m *sshCase) ours() string {
	opt := host.SSHOptions{Name: "m1", ConfigFile: m.config(m.recorded()), AcceptNew: m.accept, ConnectTimeout: time.Minute, Sudo: host.SudoNever}
	if m.answer != "" {
		opt.Answer = func(context.Context, host.Question) (string, error) { return m.answer, nil }
	}
	h, err := host.Dial(m.t.Context(), opt)
	if err != nil {
		return err.Error()
	}
	defer h.Close()
	out, err := h.Exec(m.t.Context(), engine.Command{Argv: []string{"id", "-un"}})
	require.NoError(m.t, err)
	require.Equal(m.t, m.user+"\n", string(out.Stdout))
	return "reached"
}

func (m *sshCase) read(name string) string {
	data, err := os.ReadFile(m.Dir + name)
	require.NoError(m.t, err)
	return string(data)
}

// line returns a line for known_hosts.
func (m *sshCase) line(name, kind string) string { return name + " " + m.read("/host_"+kind+".pub") }

// key creates a key, which may be authorized or not.
func (m *sshCase) key(name, kind, phrase string, authorized bool) string {
	file := m.Dir + "/" + name
	hosttest.Keygen(m.t, file, kind, phrase)
	if authorized {
		m.Authorize(m.t, m.read("/"+name+".pub"))
	}
	return file
}

// load starts an agent with new keys.
func (m *sshCase) load(names ...string) {
	m.agent = m.Dir + "/agent"
	agent := exec.Command("ssh-agent", "-D", "-a", m.agent)
	require.NoError(m.t, agent.Start())
	m.t.Cleanup(func() { _ = agent.Process.Kill(); _ = agent.Wait() })
	eventually(m.t, "ssh-agent does not start", func() bool { return exists(m.agent) })
	for _, name := range names {
		add := exec.Command("ssh-add", m.key(name, "ed25519", "", false))
		add.Env = append(os.Environ(), "SSH_AUTH_SOCK="+m.agent)
		out, err := add.CombinedOutput()
		require.NoError(m.t, err, "%s", out)
	}
}

// certified creates a key with a certificate signed by the server's CA.
func (m *sshCase) certified(options ...string) string {
	key := m.key("id", "ed25519", "", false)
	sign(m.t, append(options, "-s", m.Dir+"/authority", "-I", "id", "-n", m.user, key+".pub")...)
	return key
}

// token writes a key file as for a hardware token: it contains a handle and no secret.
func (m *sshCase) token() string {
	pub := ssh.Marshal(struct {
		Type, Key string
		App       string
	}{"sk-ssh-ed25519@openssh.com", strings.Repeat("k", 32), "ssh:"})
	private := ssh.Marshal(struct {
		Check1, Check2 uint32
		Type, Key, App string
		Flags          byte
		Handle, Rest   string
		Comment        string
	}{7, 7, "sk-ssh-ed25519@openssh.com", strings.Repeat("k", 32), "ssh:", 1, "handle", "", "token"})
	for i := byte(1); len(private)%8 != 0; i++ {
		private = append(private, i)
	}
	data := append([]byte("openssh-key-v1\x00"), ssh.Marshal(struct {
		Cipher, KDF, Options string
		Keys                 uint32
		Public, Private      []byte
	}{"none", "none", "", 1, pub, private})...)
	file := m.Dir + "/token"
	require.NoError(m.t, os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "OPENSSH PRIVATE KEY", Bytes: data}), 0o600))
	require.NoError(m.t, os.WriteFile(file+".pub", []byte("sk-ssh-ed25519@openssh.com "+base64.StdEncoding.EncodeToString(pub)+"\n"), 0o644))
	return file
}

func sign(t *testing.T, args ...string) {
	t.Helper()
	out, err := exec.Command("ssh-keygen", append([]string{"-q"}, args...)...).CombinedOutput()
	require.NoError(t, err, "%s", out)
}

// certifyHost gives the server a host certificate for a name.
func certifyHost(name string) func(t *testing.T, dir string) []string {
	return func(t *testing.T, dir string) []string {
		hosttest.Keygen(t, dir+"/authority", "ed25519", "")
		sign(t, "-s", dir+"/authority", "-I", "id", "-h", "-n", name, dir+"/host_ed25519.pub")
		return []string{"HostCertificate " + dir + "/host_ed25519-cert.pub"}
	}
}

// trustUsers makes the server trust a CA for users.
func trustUsers(t *testing.T, dir string) []string {
	hosttest.Keygen(t, dir+"/authority", "ed25519", "")
	return []string{"TrustedUserCAKeys " + dir + "/authority.pub"}
}
