package host

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sync"
)

// maxHeld is the maximum size in bytes of all command output in memory, from all hosts
// together.
const maxHeld = 64 << 20

// errFlood is the error of a command whose output was dropped because of maxHeld.
var errFlood = errors.New("the output of all hosts together takes too much memory, and this host has the most; check what it prints, or use fewer hosts at a time (--forks)")

// memoryBudget limits the memory for command output. If it is exceeded, the host with
// the most output loses its longest one. A host that floods the controller, even with
// many commands at once, does not affect the others.
type memoryBudget struct {
	mu    sync.Mutex
	held  int
	peak  int // the maximum of held, for tests
	sizes map[*limitedBuffer]int
}

var answers = memoryBudget{sizes: map[*limitedBuffer]int{}}

// update records the current size of a buffer. The caller holds the lock.
func (a *memoryBudget) update(b *limitedBuffer) {
	if b.limit <= 64<<10 {
		return
	}
	a.held += b.buf.Cap() - a.sizes[b]
	a.sizes[b] = b.buf.Cap()
	for a.held > maxHeld {
		longest := a.longest()
		a.forget(longest)
		longest.buf = bytes.Buffer{}
		longest.truncate(errFlood)
	}
	a.peak = max(a.peak, a.held)
}

// longest returns the longest output of the host with the most output.
func (a *memoryBudget) longest() (found *limitedBuffer) {
	total := map[transport]int{}
	for b, size := range a.sizes {
		total[b.host] += size
	}
	for b, size := range a.sizes {
		if found == nil || total[b.host] > total[found.host] || b.host == found.host && size > a.sizes[found] {
			found = b
		}
	}
	return found
}

func (a *memoryBudget) forget(b *limitedBuffer) {
	a.held -= a.sizes[b]
	delete(a.sizes, b)
}

// limitedBuffer keeps the first limit bytes. If there are more, it calls full once with
// the reason.
type limitedBuffer struct {
	host  transport // the host that sends the output
	limit int
	full  func(why error) // may be nil

	// The other fields are guarded by answers.mu.
	buf       bytes.Buffer
	truncated bool
	closed    bool // close was called
}

func (b *limitedBuffer) Write(p []byte) (int, error) {
	answers.mu.Lock()
	defer answers.mu.Unlock()
	if b.truncated || b.closed {
		return len(p), nil // keep reading, so that the program can exit
	}
	room := b.limit - b.buf.Len()
	b.buf.Write(p[:min(room, len(p))])
	answers.update(b)
	if room < len(p) && !b.truncated {
		b.truncate(fmt.Errorf("printed more than %d bytes", b.limit))
	}
	return len(p), nil
}

// copyBuffers has the buffers through which the output of local programs is read.
var copyBuffers = sync.Pool{New: func() any { return new([32 << 10]byte) }}

// ReadFrom implements io.ReaderFrom. Without it, io.Copy would allocate two large buffers for each command.
func (b *limitedBuffer) ReadFrom(r io.Reader) (int64, error) {
	buffer := copyBuffers.Get().(*[32 << 10]byte)
	defer copyBuffers.Put(buffer)
	// The wrappers hide ReadFrom and WriteTo, which io.CopyBuffer would call instead of using the buffer.
	return io.CopyBuffer(struct{ io.Writer }{b}, struct{ io.Reader }{r}, buffer[:])
}

// truncate ignores further output. The caller holds the lock.
func (b *limitedBuffer) truncate(reason error) {
	b.truncated = true
	if b.full != nil {
		b.full(reason)
	}
}

// close returns the output, and whether it is incomplete. It ignores further output of
// a command that was abandoned.
func (b *limitedBuffer) close() (data []byte, truncated bool) {
	answers.mu.Lock()
	defer answers.mu.Unlock()
	b.closed = true
	answers.forget(b)
	return b.buf.Bytes(), b.truncated
}
