//go:build full

package ssh_test

import (
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"
	"certbook/engine/host/hosttest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/ssh"
)

// roundTrip is so long that it matters more than everything that the machine does.
const roundTrip = time.Second

// relay returns the port of a relay, which makes a port of this machine seem to be at another address
// and, with a delay each way, far away.
func relay(t *testing.T, address string, port int, delay time.Duration) int {
	t.Helper()
	l, err := net.Listen("tcp", net.JoinHostPort(address, "0"))
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			near, err := l.Accept()
			if err != nil {
				return
			}
			far, err := net.Dial("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
			if err != nil {
				near.Close()
				continue
			}
			go late(far, near, delay)
			go late(near, far, delay)
		}
	}()
	return l.Addr().(*net.TCPAddr).Port
}

// late copies from one connection to the other with a delay.
func late(to io.WriteCloser, from io.Reader, delay time.Duration) {
	type packet struct {
		data []byte
		due  time.Time
	}
	under := make(chan packet, 10_000)
	go func() {
		defer close(under)
		for {
			buf := make([]byte, 32<<10)
			n, err := from.Read(buf)
			if err != nil {
				return
			}
			under <- packet{buf[:n], time.Now().Add(delay)}
		}
	}()
	for p := range under {
		time.Sleep(time.Until(p.due))
		_, _ = to.Write(p.data) // the reader is gone
	}
	to.Close()
}

// away returns how much longer something takes over the relay at port far, in round trips. A
// busy machine can only add some, so the smallest of a few attempts counts, or the first that
// is good enough.
func away(t *testing.T, near, far int, enough float64, do func(port int)) float64 {
	t.Helper()
	took := func(port int) time.Duration {
		began := time.Now()
		do(port)
		return time.Since(began)
	}
	least, direct := 1000., time.Hour
	for range 5 {
		direct = min(direct, took(near))
		if least = min(least, float64(took(far)-direct)/float64(roundTrip)); least <= enough {
			break
		}
	}
	return least
}

// TestDistantMaster counts the round trips to a master: after the SSH handshake, a check takes
// two, for everything on its disk, the certificates that its processes use, and what its cluster has.
// One master of each cluster takes a third, to try the connections of its API server.
func TestDistantMaster(t *testing.T) {
	tree := kubeadm.Layout(t, kubeadm.Options{Version: "1.34.3", Endpoint: "-"})
	address := tree.Serve(t)
	// A kubelet that has run has a serving certificate. Without one, a check would ask the kubelet whose it was.
	clitest.CopyFile(t, tree.CertFile("apiserver"), tree.Path("/var/lib/kubelet/pki/kubelet.crt"))
	clitest.CopyFile(t, tree.KeyFile("apiserver"), tree.Path("/var/lib/kubelet/pki/kubelet.key"))
	programs := t.TempDir()
	require.NoError(t, os.WriteFile(programs+"/crictl", []byte("#!/bin/sh\necho '{\"containers\": []}'\n"), 0o700))
	require.NoError(t, os.WriteFile(programs+"/kubectl", []byte("#!/bin/sh\necho '"+kubeadm.OnlyMaster+"'\n"), 0o700))
	require.NoError(t, os.WriteFile(programs+"/systemctl", []byte("#!/bin/sh\necho LoadState=loaded\necho ActiveState=active\n"), 0o700))
	s := hosttest.SSHD(t, hosttest.SSHDOptions{HostKeys: []string{"ed25519"}, Binds: map[string]string{
		"/etc/kubernetes": tree.Path("/etc/kubernetes"), "/var/lib/kubelet": tree.Path("/var/lib/kubelet"), "/root/.kube": t.TempDir(),
		"/usr/local/sbin": programs,
	}})
	near, far := relay(t, address, s.Port, 0), relay(t, address, s.Port, roundTrip/2)
	key, err := os.ReadFile(s.Identity)
	require.NoError(t, err)
	signer, err := ssh.ParsePrivateKey(key)
	require.NoError(t, err)
	handshake := away(t, near, far, 6.2, func(port int) {
		c, err := ssh.Dial("tcp", net.JoinHostPort(address, strconv.Itoa(port)), &ssh.ClientConfig{User: "root", Auth: []ssh.AuthMethod{ssh.PublicKeys(signer)}, HostKeyCallback: ssh.InsecureIgnoreHostKey()})
		require.NoError(t, err)
		c.Close()
	})
	known, err := os.ReadFile(s.KnownHosts)
	require.NoError(t, err)
	c, host := newSite(t, s, "root"), string(known)
	c.address, known = address, nil
	for _, port := range []int{near, far} {
		known = append(known, strings.ReplaceAll(host, fmt.Sprintf("[127.0.0.1]:%d", s.Port), fmt.Sprintf("[%s]:%d", address, port))...)
	}
	require.NoError(t, os.WriteFile(c.knownHosts, known, 0o600))
	c.ssh["connect_timeout"] = "60s"
	// This master has no processes, so a check would go on to ask why.
	asIfHealthy := clitest.Overlay(t, "- {id: obstacles, off: only a master with a problem needs it}\n")
	check := away(t, near, far, handshake+3.5, func(port int) {
		c.ssh["port"] = strconv.Itoa(port)
		_, stdout, stderr := clitest.Certbook(t, append([]string{"check", "--all", "-i", c.inventory(t), "--ssh-config", c.sshConfig}, asIfHealthy...)...)
		require.Contains(t, stdout, "apiserver-etcd-client", stderr)
	})
	require.Less(t, check-handshake, 3.5)
}
