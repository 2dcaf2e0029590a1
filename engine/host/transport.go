package host

import (
	"context"
	"io"
	"net"
	"time"
)

// grace is the time between asking a program to exit and killing it. After it has exited, its background
// processes may print for as long.
const grace = 5 * time.Second

// transport starts programs on a machine, and connects to addresses from it.
type transport interface {
	// run starts a program and waits until it exits. The exit status is 128+n if signal
	// n ended the program. An error means that there is no exit status: the program did
	// not start, ctx ended, or the connection was lost.
	run(ctx context.Context, p process) (code int, err error)

	// dial connects to a TCP address (host:port) from the machine.
	dial(ctx context.Context, address string) (net.Conn, error)

	close() error
}

// process is a program to start.
type process struct {
	argv          []string
	env           []string // NAME=value; unused by transports with the wrapper
	dir           string   // the working directory, or ""; likewise
	mark          string   // of a command without the wrapper, see ending.go
	feed          feed     // writes standard input; nil if there is none
	keepStdinOpen bool     // until the program exits
	longLived     bool     // the program runs as long as the connection is used
	optional      bool     // the program can be omitted if the machine allows no further session
	isolated      bool     // the program must not have access to the terminal or the keys of this process
	stdout        io.Writer
	stderr        io.Writer

	commandList      string // A program with a mark is entered in this list, unless it is ""; see lock_commands.go.
	note             string // This file gets the end of a program with a mark, unless it is ""; see leftovers.go.
	endsWithCertbook bool   // The program has a mark, and must not outlive this process; see orphans.go.

	exited <-chan struct{} // It is closed when the program has exited, and may be nil; see background.go.
}

// writeStdin feeds the program's standard input and closes it. done is closed when the
// program has ended.
func (p process) writeStdin(ctx context.Context, w io.WriteCloser, done <-chan struct{}) {
	defer w.Close()
	if p.feed != nil {
		_ = p.feed(w, done) // A program may ignore its input.
	}
	if p.keepStdinOpen {
		select {
		case <-ctx.Done():
		case <-done:
		}
	}
}

// feed writes the standard input of a program, in its own goroutine, and returns when
// done is closed, which means that the program has exited.
type feed func(w io.Writer, done <-chan struct{}) error
