package host

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"sync"
	"syscall"
	"time"

	"certbook/schema/display"
)

const (
	startupTimeout   = 30 * time.Second // time limit for sudo and startup files until the command runs
	maxStartupOutput = 64 << 10         // maximum number of bytes that they may print
)

// open runs a script on a machine where a login shell, its startup files or sudo may
// print something first. The script first prints the marker ready on both streams, and
// output before that is not part of its own. The earlier output is only returned, as the
// reason, if the script never runs.
func (h *Host) open(ctx context.Context, call scriptCall, p process) (int, error) {
	p.argv = call.argv(true)
	subject := "the login shell of " + h.user
	s := &startup{stdout: p.stdout, stderr: p.stderr, asked: make(chan struct{}, 1), ready: make(chan struct{})}
	if h.sudo != nil {
		subject = "sudo"
		s.sudo = true
		p.argv = h.sudo.argv(p.argv)
		if h.sudo.password != "" {
			s.prompt, s.password = []byte(h.sudo.prompt), h.sudo.password
		}
	}
	first := call.input()
	if first == "" && p.keepStdinOpen {
		first = "go\n" // The wrapper waits for this word, so that it starts no program that was cancelled before.
	}
	if first != "" || s.prompt != nil {
		p.feed = s.feed(ctx, p.feed.after(first))
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	s.abort = func(reason string) { cancel(startupError{subject + " " + reason, h.sudo != nil}) }
	timeout := time.AfterFunc(startupTimeout, func() {
		select {
		case <-s.ready:
		default:
			s.abort(fmt.Sprintf("has not started the command within %v", startupTimeout))
		}
	})
	defer timeout.Stop()
	p.stdout, p.stderr = startupStdout{s}, startupStderr{s}
	code, err := h.transport.run(ctx, p)
	ran := s.finish()
	switch {
	case err != nil:
	case code == 0 && !ran:
		return -1, display.WithFix(display.Errorf("the host runs a different command than requested"),
			display.Message("check ForceCommand in its sshd_config, and command= in authorized_keys"))
	case code != 0 && ctx.Err() != nil:
		err = context.Cause(ctx)
	case code == 128+int(syscall.SIGHUP) && h.sudo != nil:
		fmt.Fprintf(p.stderr, "\nended by SIGHUP, which sudo sends if sudoers has a command_timeout; add \"Defaults:%s command_timeout=0\" there\n", h.user)
	}
	return code, err
}

// startupError is the reason why a program was not started.
type startupError struct {
	text string
	sudo bool
}

func (e startupError) Error() string        { return e.text }
func (e startupError) Is(target error) bool { return e.sudo && target == ErrSudo }

// startup processes the output until the program runs. The password is only sent when
// sudo asks for it, so that it cannot become input of the program. The program's input
// is only sent when it runs, so that it cannot be used as a password.
type startup struct {
	mu             sync.Mutex
	stderrHead     bytes.Buffer // standard error before the marker
	stdoutHead     bytes.Buffer // standard output before the marker
	stdoutReady    bool         // the marker was printed on standard output
	stderrReady    bool         // the marker was printed on standard error
	prompt         []byte       // sudo's password prompt; nil if there is no password
	password       string
	prompts        int           // how often sudo has asked for the password
	asked          chan struct{} // receives a value when sudo asks
	ready          chan struct{} // closed when the program runs
	aborted        bool          // further output is ignored
	sudo           bool          // the program runs through sudo
	abort          func(why string)
	stdout, stderr io.Writer
}

// feed sends the password when sudo asks for it, and then the program's input.
func (s *startup) feed(ctx context.Context, input feed) feed {
	return func(w io.Writer, done <-chan struct{}) error {
		for {
			select {
			case <-ctx.Done():
				return nil
			case <-done:
				return nil
			case <-s.asked:
				if _, err := io.WriteString(w, s.password+"\n"); err != nil {
					return err
				}
			case <-s.ready:
				if input == nil {
					return nil
				}
				return input(w, done)
			}
		}
	}
}

type startupStdout struct{ *startup }
type startupStderr struct{ *startup }

func (s startupStdout) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.aborted:
		return len(p), nil
	case s.stdoutReady:
		return s.stdout.Write(p)
	}
	s.stdoutHead.Write(p)
	_, rest, ok := bytes.Cut(s.stdoutHead.Bytes(), []byte(ready))
	if !ok {
		s.abortIfTooMuch(s.stdoutHead.Len())
		return len(p), nil
	}
	s.stdoutReady = true
	close(s.ready)
	return passOn(s.stdout, rest, len(p))
}

func (s startupStderr) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.aborted:
		return len(p), nil
	case s.stderrReady:
		return s.stderr.Write(p)
	}
	s.stderrHead.Write(p)
	if _, rest, ok := bytes.Cut(s.stderrHead.Bytes(), []byte(ready)); ok {
		s.stderrReady = true
		return passOn(s.stderr, rest, len(p))
	}
	if !s.abortIfTooMuch(s.stderrHead.Len()) && s.prompt != nil {
		s.watchPrompts()
	}
	return len(p), nil
}

// passOn writes what follows the marker in a write of n bytes, and returns the result of that write.
func passOn(w io.Writer, afterMarker []byte, n int) (int, error) {
	if len(afterMarker) == 0 {
		return n, nil
	}
	if _, err := w.Write(afterMarker); err != nil {
		return 0, err
	}
	return n, nil
}

// watchPrompts has the password sent when sudo first asks for it. A second prompt means that it was wrong.
func (s *startup) watchPrompts() {
	prompts := bytes.Count(s.stderrHead.Bytes(), s.prompt)
	if prompts == s.prompts {
		return
	}
	s.prompts = prompts
	if prompts > 1 {
		s.aborted = true
		s.abort("rejected the password")
		return
	}
	s.asked <- struct{}{}
}

// abortIfTooMuch aborts if n, the number of bytes before the marker, exceeds the limit.
func (s *startup) abortIfTooMuch(n int) bool {
	if n <= maxStartupOutput {
		return false
	}
	s.aborted = true
	s.abort(fmt.Sprintf("printed more than %d bytes before the command ran", maxStartupOutput))
	return true
}

// finish reports whether the program has run. If not, it passes on the output, which
// contains the reason.
func (s *startup) finish() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stdoutReady || s.stderrReady {
		return true
	}
	text := bytes.TrimSpace(s.stderrHead.Bytes())
	switch {
	case len(text) == 0: // nologin and the forced commands of cloud images print the reason on standard output.
		text = beginningOf(s.stdoutHead.Bytes())
	case s.prompt != nil:
		text = withoutArguments(bytes.ReplaceAll(text, s.prompt, nil))
	case s.sudo:
		text = withoutArguments(text)
	default:
		text = beginningOf(text)
	}
	if len(text) > 0 {
		_, _ = s.stderr.Write(text)
	}
	return false
}

// beginningOf returns the first line of what a login shell has printed, because it may repeat the whole script.
func beginningOf(output []byte) []byte {
	line, _, _ := bytes.Cut(bytes.TrimSpace(output), []byte("\n"))
	return line[:min(len(line), 200)]
}
