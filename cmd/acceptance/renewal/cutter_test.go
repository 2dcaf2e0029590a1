//go:build full

package renewal_test

import (
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// cutKind is a way in which connections end.
type cutKind string

const (
	reset   cutKind = "reset"   // Both ends hear of it.
	unheard cutKind = "unheard" // The host hears nothing, as after a change of VPN.
)

// cutter forwards connections to a server, and cuts them on demand.
type cutter struct {
	net.Listener

	mu      sync.Mutex
	to      string // New connections are closed if this address is "".
	seen    int    // So many bytes have passed.
	turns   []int  // After each of these numbers of bytes, the other side has begun to speak.
	speaker net.Conn
	limit   int
	strike  func() // It is called once, when more bytes than the limit are to pass.
	pairs   []*connectionPair
}

type connectionPair struct {
	controller, host net.Conn
	isCut            bool
}

func newCutter(t *testing.T, to string) *cutter {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	c := &cutter{Listener: l, to: to}
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			c.forward(conn)
		}
	}()
	t.Cleanup(func() {
		l.Close()
		c.cut(reset)
	})
	return c
}

func (c *cutter) forward(controller net.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	host, err := net.Dial("tcp", c.to)
	if err != nil {
		controller.Close()
		return
	}
	pair := &connectionPair{controller: controller, host: host}
	c.pairs = append(c.pairs, pair)
	go c.copy(pair, host, controller)
	go c.copy(pair, controller, host)
}

func (c *cutter) copy(pair *connectionPair, to, from net.Conn) {
	buffer := make([]byte, 4096)
	for {
		n, err := from.Read(buffer)
		if !c.passes(pair, from, n) {
			return
		}
		if _, writeErr := to.Write(buffer[:n]); err != nil || writeErr != nil {
			to.Close()
			return
		}
	}
}

// passes counts some bytes, and reports whether their connection still exists.
func (c *cutter) passes(pair *connectionPair, from net.Conn, bytes int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if from != c.speaker && bytes > 0 {
		c.turns, c.speaker = append(c.turns, c.seen), from
	}
	c.seen += bytes
	if c.strike != nil && c.seen > c.limit {
		c.strike()
		c.strike = nil
	}
	return !pair.isCut
}

func (c *cutter) cut(how cutKind) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cutLocked(how)
}

func (c *cutter) cutLocked(how cutKind) {
	for _, pair := range c.pairs {
		pair.isCut = true
		pair.controller.Close()
		if how == reset {
			pair.host.Close()
		}
	}
}

// after cuts the connections once, after a number of bytes.
func (c *cutter) after(bytes int, how cutKind) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.limit, c.strike = bytes, func() { c.cutLocked(how) }
}

// pauseAfter lets nothing pass for a while, after a number of bytes.
func (c *cutter) pauseAfter(bytes int, pause time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.limit, c.strike = bytes, func() { time.Sleep(pause) }
}

// redirect sends new connections to another address, and returns the former one.
func (c *cutter) redirect(to string) (former string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	former, c.to = c.to, to
	return former
}

// countAnew forgets the bytes so far, and any cut that is still to come.
func (c *cutter) countAnew() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seen, c.turns, c.strike = 0, nil, nil
}

// points returns the numbers of bytes after which a cut makes a difference.
func (c *cutter) points() []int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.turns)
}
