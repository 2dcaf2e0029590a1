package host

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"

	"certbook/engine"
)

const (
	heartbeatInterval = 10 * time.Second // time between two heartbeats
	lockTimeout       = 60 * time.Second // without a heartbeat, the host releases the lock
	answerTimeout     = 45 * time.Second // time limit for an answer of the host
	confirmAfter      = 20 * time.Second // a lock that was not confirmed for this long is checked before a change
	lockWait          = 3 * time.Second  // how long to wait for a run that is just ending
	maxLock           = 4 << 10          // maximum number of bytes of the host's lock file that are read
)

// Lock implements engine.Locker.
func (h *Host) Lock(ctx context.Context, holder engine.Holder, take func(engine.Lock) error) (engine.Held, error) {
	h.mu.Lock()
	k := h.preparedLock
	h.preparedLock = nil
	h.mu.Unlock()
	if k != nil {
		select {
		case k.input <- "now\n":
		case <-k.ended: // begin returns the reason
		case <-ctx.Done():
		}
	} else {
		var err error
		if k, err = h.startLockSession(ctx, holder, ""); err != nil {
			return nil, err
		}
	}
	if err := k.begin(ctx, take); err != nil {
		k.stop()
		k.tasks.Wait()
		return nil, err
	}
	k.tasks.Go(k.sendHeartbeats)
	return k, nil
}

// PrepareLock implements engine.Locker.
func (h *Host) PrepareLock(ctx context.Context, holder engine.Holder) {
	k, err := h.startLockSession(ctx, holder, "wait")
	if err != nil {
		return // Lock returns it
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.preparedLock = k
}

// ReadLock implements engine.Locker.
func (h *Host) ReadLock(ctx context.Context) (*engine.Lock, error) {
	out, err := h.queryScript(ctx, readLockScript, engine.MaxOutput, "", h.Path(engine.LockDir))
	if err != nil {
		return nil, err
	}
	text := strings.TrimSpace(string(out))
	if text == "" {
		return nil, nil
	}
	lock, err := parseLock(text)
	return &lock, err
}

// parseLock parses the output of lockScript for an existing lock.
func parseLock(line string) (engine.Lock, error) {
	words := strings.Split(line, " ")
	if len(words) != 4 || words[0] != "held" && words[0] != "left" {
		return engine.Lock{}, fmt.Errorf("unexpected answer about the lock: %.100q", line)
	}
	lock := engine.Lock{Living: words[0] == "held"}
	var err error
	if lock.Now, err = parseTime(words[1]); err == nil {
		lock.Seen, err = parseTime(words[2])
	}
	if err != nil {
		return engine.Lock{}, fmt.Errorf("unexpected answer about the lock: %.100q: %w", line, err)
	}
	content, err := base64.StdEncoding.DecodeString(words[3])
	if holder, ok := parseHolder(content); err == nil && ok {
		lock.Holder = holder
	} else {
		lock.Holder = engine.Holder{Changed: true}
	}
	return lock, nil
}

// runName matches run IDs that are safe in a command that people may copy from a
// message.
var runName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]*$`)

// parseHolder parses the content of a lock file. ok is false if it is not a valid
// Holder.
func parseHolder(data []byte) (engine.Holder, bool) {
	const longest = 200
	var holder engine.Holder
	dec := json.NewDecoder(bytes.NewReader(data))
	if len(data) >= maxLock || dec.Decode(&holder) != nil || len(bytes.TrimSpace(data[dec.InputOffset():])) > 0 {
		return engine.Holder{}, false
	}
	for _, word := range []string{holder.Owner, holder.Run, holder.Playbook, holder.Undoes} {
		if len(word) > longest || strings.ContainsFunc(word, func(r rune) bool { return !unicode.IsPrint(r) }) {
			return engine.Holder{}, false
		}
	}
	known := runName.MatchString(holder.Run) && (holder.Undoes == "" || runName.MatchString(holder.Undoes))
	return holder, holder.Owner != "" && known && !holder.Since.IsZero()
}

// lockSession is the lock of a machine: the session in which lockScript runs. Only one
// request at a time is sent to it.
type lockSession struct {
	input   chan string   // requests for the script
	output  chan string   // lines from the script
	ended   chan struct{} // closed when the session has ended
	endErr  error         // why it has ended; valid once ended is closed
	stopped chan struct{} // closed by stop
	stop    func()        // ends the session
	tasks   sync.WaitGroup

	mutex      chan struct{} // contains one value, which the current request has taken
	lost       error         // why the lock is no longer held
	lastAnswer time.Time     // when the last answered request was sent; wall clock, which continues while this machine is suspended
	changed    bool
}

// startLockSession starts lockScript. With turn, that waits for a word before it does anything.
func (h *Host) startLockSession(ctx context.Context, holder engine.Holder, turn string) (*lockSession, error) {
	holder.Changed = false
	line, err := json.Marshal(holder)
	if err != nil {
		return nil, err
	}
	holder.Changed = true
	marked, err := json.Marshal(holder)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	k := &lockSession{
		input: make(chan string), output: make(chan string, 8), ended: make(chan struct{}), stopped: make(chan struct{}),
		mutex: make(chan struct{}, 1),
	}
	k.mutex <- struct{}{}
	k.stop = sync.OnceFunc(func() {
		close(k.stopped)
		cancel(errCancelled)
	})
	stderr := &limitedBuffer{limit: maxErrorText}
	p := process{
		stdout: &lineWriter{to: k.output, full: func() { cancel(errors.New("unexpected output from the host")) }},
		stderr: stderr,
	}
	args := []string{h.Path(engine.LockDir), seconds(lockWait), seconds(lockTimeout), string(line), string(marked), turn, h.neededPrograms()}
	k.tasks.Go(func() {
		defer close(k.ended)
		code, err := h.runDialog(ctx, lockScript, args, k.input, p)
		if err == nil {
			err = fmt.Errorf("the process that holds the lock has ended with exit status %d", code)
			if text, _ := stderr.close(); len(bytes.TrimSpace(text)) > 0 {
				output := strings.Split(string(bytes.TrimSpace(text)), "\n")
				err = errors.New(output[len(output)-1])
			}
		}
		k.endErr = err
	})
	h.mu.Lock()
	defer h.mu.Unlock()
	h.lockSessions = append(h.lockSessions, k)
	return k, nil
}

func seconds(d time.Duration) string { return strconv.Itoa(int(d / time.Second)) }

// begin follows the output of the script until the lock is held.
func (k *lockSession) begin(ctx context.Context, take func(engine.Lock) error) error {
	first, err := k.readLine(ctx, answerTimeout)
	if err != nil {
		return err
	}
	if err := explainUnfit(first); err != nil {
		return err
	}
	if first != "locked" {
		lock, err := parseLock(first)
		switch {
		case err != nil:
			return err
		case lock.Living:
			return &engine.LockedError{Lock: lock}
		}
		if err := take(lock); err != nil {
			return err
		}
		word := "take"
		if k.changed = lock.Changed; k.changed {
			word = "mark"
		}
		if err := k.request(word, "locked"); err != nil {
			return err
		}
	}
	k.lastAnswer = time.Now().Round(0)
	return nil
}

// readLine returns the next line of the script.
func (k *lockSession) readLine(ctx context.Context, patience time.Duration) (string, error) {
	timeout := time.NewTimer(patience)
	defer timeout.Stop()
	select {
	case line := <-k.output:
		return line, nil
	case <-k.ended:
	case <-ctx.Done():
		return "", context.Cause(ctx)
	case <-timeout.C:
		return "", fmt.Errorf("no response from the host for %v", patience)
	}
	select {
	case line := <-k.output: // its last output
		return line, nil
	default:
		return "", k.endErr
	}
}

// request sends a request and expects an answer. On any error the lock is lost.
func (k *lockSession) request(word, want string) error {
	if k.lost != nil {
		return k.lost
	}
	sent := time.Now().Round(0)
	timeout := time.NewTimer(answerTimeout)
	defer timeout.Stop()
	var got string
	var err error
	select {
	case k.input <- word + "\n":
		got, err = k.readLine(context.Background(), answerTimeout)
	case <-k.ended:
		err = k.endErr
	case <-timeout.C:
		err = fmt.Errorf("no response from the host for %v", answerTimeout)
	}
	if err == nil && got != want {
		err = fmt.Errorf("unexpected answer about the lock: %.100q", got)
	}
	if err != nil {
		k.lost = err
		k.stop()
		return err
	}
	k.lastAnswer = sent
	return nil
}

// sendHeartbeats sends a heartbeat regularly.
func (k *lockSession) sendHeartbeats() {
	tick := time.NewTicker(heartbeatInterval)
	defer tick.Stop()
	for {
		select {
		case <-k.stopped:
			return
		case <-k.ended:
			return
		case <-tick.C:
		}
		select {
		case <-k.mutex:
			_ = k.request("beat", "alive") // the error is returned before the next change
			k.mutex <- struct{}{}
		case <-k.stopped:
			return
		}
	}
}

// acquire waits for the mutex and returns a function that releases it.
func (k *lockSession) acquire(ctx context.Context) (func(), error) {
	if err := ctx.Err(); err != nil {
		return nil, context.Cause(ctx)
	}
	select {
	case <-k.mutex:
		return func() { k.mutex <- struct{}{} }, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// Check implements engine.Held.
func (k *lockSession) Check(ctx context.Context) error {
	done, err := k.acquire(ctx)
	if err != nil {
		return err
	}
	defer done()
	return k.confirm()
}

// confirm checks with the host that it still has the lock, unless it has answered
// recently. After this machine was suspended, the host may have released it.
func (k *lockSession) confirm() error {
	select {
	case <-k.ended:
		if k.lost == nil {
			k.lost = k.endErr
		}
	default:
	}
	if since := time.Since(k.lastAnswer); k.lost == nil && 0 <= since && since < confirmAfter {
		return nil
	}
	return k.request("beat", "alive")
}

// Change implements engine.Held.
func (k *lockSession) Change(ctx context.Context) error {
	done, err := k.acquire(ctx)
	if err != nil {
		return err
	}
	defer done()
	word := "hold" // somebody may have removed the lock file since the last request
	if !k.changed {
		word = "mark"
	}
	err = k.request(word, "alive")
	k.changed = k.changed || err == nil
	return err
}

// Release implements engine.Held.
func (k *lockSession) Release(ctx context.Context) error {
	done, err := k.acquire(ctx)
	if err != nil {
		return err
	}
	err = k.request("free", "freed")
	if k.lost == nil {
		k.lost = errors.New("it was released")
	}
	done()
	k.stop()
	k.tasks.Wait()
	return err
}

// lineWriter sends everything that is written to it to a channel, line by line.
type lineWriter struct {
	part []byte
	to   chan<- string
	full func() // called if a line is too long, or nobody receives the lines
}

func (l *lineWriter) Write(p []byte) (int, error) {
	const longest = 4*maxLock/3 + 200
	l.part = append(l.part, p...)
	for {
		line, rest, ok := bytes.Cut(l.part, []byte("\n"))
		if !ok || len(line) > longest {
			break
		}
		select {
		case l.to <- string(line):
		default:
			l.full()
			l.part = nil
			return len(p), nil
		}
		l.part = bytes.Clone(rest)
	}
	if len(l.part) > longest {
		l.full()
		l.part = nil
	}
	return len(p), nil
}
