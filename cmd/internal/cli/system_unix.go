//go:build unix

package cli

import (
	"os"
	"os/signal"
	"syscall"
	"time"
)

// disableCoreDumps disables core dumps for this process and its children, as they have keys
// and passwords in memory. The limit is 1 byte: unlike 0, the kernel also applies it where
// dumps are piped to a program.
func disableCoreDumps() {
	_ = syscall.Setrlimit(syscall.RLIMIT_CORE, &syscall.Rlimit{Cur: 1, Max: 1}) // fails if the limit is 0 already, which is fine
}

// watchResume returns a function that reports whether the program was resumed since the last
// call, as with Ctrl-Z and fg.
func watchResume() func() bool {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGCONT)
	last := time.Now()
	return func() bool {
		wait := time.Duration(0)
		if time.Since(last) > time.Second { // it may have been stopped, and the signal still be on its way
			wait = 50 * time.Millisecond
		}
		last = time.Now()
		select {
		case <-signals:
			return true
		case <-time.After(wait):
			return false
		}
	}
}
