package host

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"
)

// stream connects through a session, for servers that do not allow forwarding.
func (r *remote) stream(ctx context.Context, address string) (net.Conn, error) {
	name, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	line, err := commandLine([]string{"sh", "-c", streamScript, "sh", name, port})
	if err != nil {
		return nil, err
	}
	s, err := r.open(ctx, false)
	if err != nil {
		return nil, r.explain(ctx, fmt.Errorf("open session: %w", err))
	}
	stderr := &limitedBuffer{limit: 4 << 10}
	s.Stderr = stderr
	c := &streamConn{s: s, address: address, ended: sync.OnceValue(func() error {
		_ = s.Wait() // Wait returns once all of standard error has arrived.
		if text, _ := stderr.close(); len(text) > 0 {
			return noConnection{fmt.Errorf("connect from the host: %.200s", text)}
		}
		return io.EOF
	})}
	if c.w, err = s.StdinPipe(); err == nil {
		c.r, err = s.StdoutPipe()
	}
	if err == nil {
		err = s.Start(line)
	}
	if err != nil {
		s.Close()
		return nil, fmt.Errorf("connect through a session: %w", r.lostErr(err))
	}
	return c, nil
}

// streamConn is a session used as a net.Conn.
type streamConn struct {
	s       *ssh.Session
	w       io.WriteCloser
	r       io.Reader
	address string
	ended   func() error // waits for the end, and returns the remote standard error, if there is any, or io.EOF
}

func (c *streamConn) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	if errors.Is(err, io.EOF) && n == 0 {
		err = c.ended()
	}
	return n, err
}

// Write may be the first to notice that the host could not connect.
func (c *streamConn) Write(p []byte) (int, error) {
	n, err := c.w.Write(p)
	if errors.Is(err, io.EOF) {
		err = c.ended()
	}
	return n, err
}

func (c *streamConn) Close() error {
	c.w.Close()
	return c.s.Close()
}

func (c *streamConn) LocalAddr() net.Addr              { return streamAddr("ssh session") }
func (c *streamConn) RemoteAddr() net.Addr             { return streamAddr(c.address) }
func (c *streamConn) SetDeadline(time.Time) error      { return nil } // The caller's context closes the connection.
func (c *streamConn) SetReadDeadline(time.Time) error  { return nil }
func (c *streamConn) SetWriteDeadline(time.Time) error { return nil }

type streamAddr string

func (streamAddr) Network() string  { return "tcp" }
func (a streamAddr) String() string { return string(a) }
