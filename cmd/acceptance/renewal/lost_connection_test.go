//go:build full

package renewal_test

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// cutter forwards connections, and closes all of them after a number of bytes; 0 means
// never.
type cutter struct {
	net.Listener
	to string

	mu    sync.Mutex
	left  int           // bytes; negative when everything passes
	pause time.Duration // instead of the cut, once
	seen  int
	conns []net.Conn
}

func newCutter(t *testing.T, to string) *cutter {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	c := &cutter{Listener: l, to: to, left: -1}
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return // closed
			}
			go c.pass(conn)
		}
	}()
	t.Cleanup(func() {
		l.Close()
		c.cut()
	})
	return c
}

func (c *cutter) pass(a net.Conn) {
	b, err := net.Dial("tcp", c.to)
	if err != nil {
		a.Close()
		return
	}
	c.mu.Lock()
	c.conns = append(c.conns, a, b)
	dead := c.left == 0
	c.mu.Unlock()
	if dead {
		a.Close()
		b.Close()
		return
	}
	go func() { _, _ = io.Copy(counted{a, c}, b); a.Close() }()
	_, _ = io.Copy(counted{b, c}, a)
	b.Close()
}

// counted is a connection whose bytes are counted.
type counted struct {
	net.Conn
	c *cutter
}

func (w counted) Write(p []byte) (int, error) {
	w.c.mu.Lock()
	w.c.seen += len(p)
	n := len(p)
	if w.c.left >= 0 && n > w.c.left && w.c.pause > 0 {
		time.Sleep(w.c.pause) // with the lock: nothing passes either way
		w.c.left, w.c.pause = -1, 0
	}
	if w.c.left >= 0 {
		n = min(n, w.c.left)
		w.c.left -= n
	}
	w.c.mu.Unlock()
	if n > 0 {
		if _, err := w.Conn.Write(p[:n]); err != nil {
			return 0, err
		}
	}
	if n < len(p) {
		w.c.cut()
		return n, io.ErrClosedPipe
	}
	return n, nil
}

func (c *cutter) cut() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, conn := range c.conns {
		conn.Close()
	}
	c.conns = nil
}

// after allows that many bytes and then nothing more; -1 allows all.
func (c *cutter) after(bytes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.left, c.seen = bytes, 0
}

// behind connects to the machine through a cutter.
func behind(t *testing.T, m clitest.Machine) (clitest.Machine, *cutter) {
	t.Helper()
	text, err := os.ReadFile(m.Flags[1])
	require.NoError(t, err)
	port := regexp.MustCompile(`port: (\d+)`).FindSubmatch(text)
	require.NotNil(t, port)
	c := newCutter(t, "127.0.0.1:"+string(port[1]))
	_, own, err := net.SplitHostPort(c.Addr().String())
	require.NoError(t, err)
	inventory := filepath.Join(t.TempDir(), "inventory.yaml")
	changed := strings.Replace(string(text), "port: "+string(port[1]), "port: "+own, 1)
	known := regexp.MustCompile(`known_hosts: \[(.*?)\]`).FindStringSubmatch(changed)
	require.NotNil(t, known)
	file := filepath.Join(t.TempDir(), "known_hosts") // the key is known by the other port
	require.NoError(t, os.WriteFile(inventory, []byte(strings.Replace(changed, known[1], strconv.Quote(file), 1)), 0o600))
	m.Flags = append([]string{"-i", inventory, "--accept-new"}, m.Flags[2:]...)
	return m, c
}

// TestConnectionLost closes the connection after many different numbers of bytes. Afterwards resume
// must end with a renewed node, and rollback with a restored one.
func TestConnectionLost(t *testing.T) {
	t.Parallel()
	fresh := clitest.DueMaster(t, "1.34.3")
	total := traffic(t, fresh)
	pieces := 3
	if os.Getenv("FAULTS") == "all" {
		pieces = 40
	}
	for i := 1; i <= pieces; i++ {
		for _, cure := range []string{"resume", "rollback"} {
			at := total*i/(pieces+1) + i
			t.Run(fmt.Sprintf("%d bytes, %s", at, cure), func(t *testing.T) {
				t.Parallel()
				cutAt(t, fresh, at, cure)
			})
		}
	}
}

// traffic returns the number of bytes that a renewal sends and receives.
func traffic(t *testing.T, fresh kubeadm.Tree) int {
	t.Helper()
	m, c := behind(t, clitest.Remote(t, fresh.Copy(t)))
	code, _, stderr := m.Run(t, "run", "renew")
	require.Zero(t, code, stderr)
	c.mu.Lock()
	defer c.mu.Unlock()
	require.Greater(t, c.seen, 100_000)
	return c.seen
}

func cutAt(t *testing.T, fresh kubeadm.Tree, at int, cure string) {
	m, c := behind(t, clitest.Remote(t, fresh.Copy(t)))
	old, before := clitest.Certificates(t, m.Tree), clitest.Snapshot(t, m.Tree)
	c.after(at)
	code, _, _ := m.Run(t, "run", "renew")
	require.Contains(t, []int{1, 5}, code)
	runs, err := filepath.Glob(filepath.Join(m.RunDir, "[0-9]*"))
	require.NoError(t, err)
	require.Len(t, runs, 1)
	c.after(-1)
	resumeOrRollBack(t, m, filepath.Base(runs[0]), cure, old, before)
}

// TestNetworkPause stops all traffic with a host for a while, as when a node is paused or the
// network fails. A short pause does no harm. After a long one the connection is given up,
// and resume or rollback repairs what the host did in the meantime.
func TestNetworkPause(t *testing.T) {
	t.Parallel()
	fresh := clitest.DueMaster(t, "1.34.3")
	total := traffic(t, fresh)
	pause := func(t *testing.T, keepalive string, d time.Duration, at int) (m clitest.Machine, code int, stderr string) {
		m, c := behind(t, clitest.Remote(t, fresh.Copy(t)))
		text, err := os.ReadFile(m.Flags[1])
		require.NoError(t, err)
		text = []byte(strings.Replace(string(text), "ssh: {", "ssh: {keepalive: "+keepalive+", ", 1))
		require.NoError(t, os.WriteFile(m.Flags[1], text, 0o600))
		c.after(at)
		c.mu.Lock()
		c.pause = d
		c.mu.Unlock()
		code, _, stderr = m.Run(t, "run", "renew")
		c.mu.Lock()
		defer c.mu.Unlock()
		require.Zero(t, c.pause, "there was a pause")
		return m, code, stderr
	}
	long, keepalive, parts, cures := 10*time.Second, "2s", []int{2}, []string{"resume"}
	if os.Getenv("FAULTS") == "all" {
		long, keepalive, parts, cures = time.Minute, "15s", []int{1, 2, 3}, []string{"resume", "rollback"} // 15s is the default
	}
	t.Run("short", func(t *testing.T) {
		t.Parallel()
		_, code, stderr := pause(t, "15s", 2*time.Second, total/2)
		require.Zero(t, code, stderr)
	})
	for _, part := range parts {
		for _, cure := range cures {
			t.Run(fmt.Sprintf("%d of 4, %s", part, cure), func(t *testing.T) {
				t.Parallel()
				old, before := clitest.Certificates(t, fresh), clitest.Snapshot(t, fresh)
				m, code, stderr := pause(t, keepalive, long, total*part/4)
				require.Contains(t, []int{1, 5}, code, stderr)
				runs, err := filepath.Glob(filepath.Join(m.RunDir, "[0-9]*"))
				require.NoError(t, err)
				require.Len(t, runs, 1)
				resumeOrRollBack(t, m, filepath.Base(runs[0]), cure, old, before)
			})
		}
	}
}
