package host

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"certbook/schema/display"
	"certbook/schema/lazy"
)

// connectedLine matches the line with which a program of stream.sh says that it has connected.
var connectedLine = lazy.Regexp(strings.Join([]string{
	`certbook: connected$`,           // bash, and the nc of BusyBox
	`^Connection to .* succeeded!$`,  // the nc of OpenBSD
	`\] \d+ \(.*\) open$`,            // the traditional nc
	`^Ncat: Connected to `,           // ncat
	` N starting data transfer loop`, // socat
}, "|"))

// stream connects through a session, for servers that do not allow forwarding. It returns once the host has made the
// connection, or has failed to. If ctx ends first, so does the session.
func (r *remote) stream(ctx context.Context, address string) (net.Conn, error) {
	type attempt struct {
		conn net.Conn
		err  error
	}
	result := make(chan attempt)
	go func() { // A server that does not answer blocks each request of a session.
		conn, err := r.connectInSession(ctx, address)
		select {
		case result <- attempt{conn, err}:
		case <-ctx.Done():
			if err == nil {
				conn.Close()
			}
		}
	}()
	select {
	case a := <-result:
		return a.conn, a.err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// connectInSession starts stream.sh, and waits until it has connected.
func (r *remote) connectInSession(ctx context.Context, address string) (net.Conn, error) {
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
	conn, stderr, err := startStream(s, line, address)
	if err != nil {
		s.Close()
		return nil, fmt.Errorf("connect through a session: %w", r.lostErr(err))
	}
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	err = awaitConnection(stderr)
	if !stop() {
		return nil, context.Cause(ctx)
	}
	if err != nil {
		conn.Close()
		return nil, r.explain(ctx, err)
	}
	go io.Copy(io.Discard, stderr) //nolint:errcheck // Output that nobody reads would stall the session.
	return conn, nil
}

// startStream starts a command line in a session, and returns its input and output as a connection.
func startStream(s *ssh.Session, line, address string) (conn *streamConn, stderr io.Reader, err error) {
	stdin, inErr := s.StdinPipe()
	stdout, outErr := s.StdoutPipe()
	stderr, err = s.StderrPipe()
	if err := errors.Join(inErr, outErr, err); err != nil {
		return nil, nil, err
	}
	if err := s.Start(line); err != nil {
		return nil, nil, err
	}
	received, pipe := io.Pipe()
	go func() {
		_, err := io.Copy(pipe, stdout)
		pipe.CloseWithError(err)
	}()
	return &streamConn{s: s, w: stdin, r: received, address: address}, stderr, nil
}

// awaitConnection reads the standard error of stream.sh until it has connected. Otherwise the error has its last lines.
func awaitConnection(stderr io.Reader) error {
	const maxRead, linesShown = 64 << 10, 2
	var said []string
	lines := bufio.NewScanner(io.LimitReader(stderr, maxRead))
	for lines.Scan() {
		if connectedLine().MatchString(lines.Text()) {
			return nil
		}
		said = append(said, lines.Text())
	}
	if len(said) == 0 {
		return noConnection{display.Errorf("the session has ended before the host had connected")}
	}
	reason := strings.Join(said[max(0, len(said)-linesShown):], "; ")
	return noConnection{fmt.Errorf("connect from the host: %.200s", reason)}
}

// streamConn is a session used as a net.Conn.
type streamConn struct {
	s       *ssh.Session
	w       io.Writer
	r       *io.PipeReader // Closing it ends a Read at once. That of the session would wait for the server.
	address string
}

func (c *streamConn) Read(p []byte) (int, error)  { return c.r.Read(p) }
func (c *streamConn) Write(p []byte) (int, error) { return c.w.Write(p) }

// Close ends the session, and so the input of stream.sh. It does not close that input by itself, because that would
// not be safe beside a Write or another Close.
func (c *streamConn) Close() error {
	c.r.Close()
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
