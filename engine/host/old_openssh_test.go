//go:build full

package host_test

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/ssh"

	"certbook/engine/host"
	"certbook/engine/host/hosttest"
)

// TestRSAKeyWithOpenSSH74 has a server that announces only ssh-rsa, as kex_send_ext_info of OpenSSH 7.4p1 does.
func TestRSAKeyWithOpenSSH74(t *testing.T) {
	hosttest.Needs(t, "ssh-keygen")
	file := t.TempDir() + "/key"
	hosttest.Keygen(t, file, "rsa", "")
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	key, err := ssh.ParsePrivateKey(text)
	require.NoError(t, err)

	for version, isOld := range map[string]bool{"7.4p1": true, "7.6p1": false, "10.0": false} {
		config := &ssh.ServerConfig{
			ServerVersion:           "SSH-2.0-OpenSSH_" + version,
			PublicKeyAuthAlgorithms: []string{ssh.KeyAlgoRSA},
			PublicKeyCallback: func(ssh.ConnMetadata, ssh.PublicKey) (*ssh.Permissions, error) {
				return &ssh.Permissions{}, nil
			},
		}
		config.AddHostKey(key)
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		t.Cleanup(func() { listener.Close() })
		go func() {
			if conn, err := listener.Accept(); err == nil {
				defer conn.Close()
				_, _, _, _ = ssh.NewServerConn(conn, config) // The client reports the outcome.
			}
		}()
		server := hosttest.Server{
			Port: listener.Addr().(*net.TCPAddr).Port, Identity: file, KnownHosts: file + ".known",
		}
		opt := server.Options()
		opt.AcceptNew = true

		_, err = host.Dial(t.Context(), opt)
		require.ErrorIs(t, err, host.ErrAuth)
		require.Equal(t, isOld, strings.Contains(err.Error(), "try an Ed25519 or ECDSA key"), "%s: %v", version, err)
	}
}

// TestAdviceShowsEachHostKey pastes the advice for an unknown host. ssh-keygen takes only one file.
func TestAdviceShowsEachHostKey(t *testing.T) {
	dir := t.TempDir()
	opt := hosttest.SSHD(t, hosttest.SSHDOptions{HostKeys: []string{"ed25519"}}).Options()
	opt.KnownHosts = []string{dir + "/known_hosts"}
	_, err := host.Dial(t.Context(), opt)
	require.ErrorIs(t, err, host.ErrHostKeyUnknown)
	command := regexp.MustCompile(`[^']*ssh-keygen[^']*`).FindString(err.Error())

	for _, kind := range []string{"ecdsa", "ed25519"} {
		hosttest.Keygen(t, filepath.Join(dir, "ssh_host_"+kind+"_key"), kind, "")
	}
	said, err := exec.Command("sh", "-c", strings.ReplaceAll(command, "/etc/ssh", dir)).CombinedOutput()
	require.NoError(t, err, "%s", said)
	require.Equal(t, 2, strings.Count(string(said), "SHA256:"))
}
