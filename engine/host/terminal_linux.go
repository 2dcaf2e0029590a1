package host

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

// A local program has a process group of its own, so that Ctrl-C does not reach it. It stays in Certbook's session,
// because sudo caches a password for that. If it reads the terminal or turns its echo off, the kernel therefore stops
// it. Its parent would not always hear of that: timeout, for example, keeps running when its child is stopped.

// terminalInterval is the time between two looks at the processes of a program.
const terminalInterval = 200 * time.Millisecond

// hasTerminal reports whether this process has a controlling terminal.
var hasTerminal = sync.OnceValue(func() bool {
	terminal, err := os.Open("/dev/tty")
	if err != nil {
		return false
	}
	terminal.Close()
	return true
})

// watchTerminal calls end if a program or one of its descendants is stopped while it has the terminal open. The
// caller calls stop when the program has exited.
func watchTerminal(pid int, end func()) (stop func()) {
	if !hasTerminal() {
		return func() {}
	}
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		isEnding := false
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(terminalInterval):
			}
			stopped := slices.DeleteFunc(withDescendants(pid), func(one int) bool { return !isStopped(one) })
			if !isEnding && slices.ContainsFunc(stopped, mayUseTerminal) {
				isEnding = true
				end()
			}
			if isEnding {
				continueAll(stopped)
			}
		}
	}()
	return stop
}

// continueAll lets stopped processes go on, because they would not act on SIGTERM otherwise.
func continueAll(pids []int) {
	for _, pid := range pids {
		_ = syscall.Kill(pid, syscall.SIGCONT) // The process may have exited.
	}
}

// withDescendants returns a process and all below it.
func withDescendants(pid int) []int {
	all := []int{pid}
	lists, _ := filepath.Glob("/proc/" + strconv.Itoa(pid) + "/task/*/children")
	for _, list := range lists {
		children, _ := os.ReadFile(list)
		for word := range bytes.FieldsSeq(children) {
			if child, err := strconv.Atoi(string(word)); err == nil {
				all = append(all, withDescendants(child)...)
			}
		}
	}
	return all
}

func isStopped(pid int) bool {
	fields := statFields(pid)
	return len(fields) > 0 && fields[0] == "T"
}

// mayUseTerminal reports whether a process has a terminal open. A program such as sudo hides its files.
func mayUseTerminal(pid int) bool {
	dir := "/proc/" + strconv.Itoa(pid) + "/fd/"
	files, err := os.ReadDir(dir)
	for _, file := range files {
		target, _ := os.Readlink(dir + file.Name())
		if strings.HasPrefix(target, "/dev/tty") || strings.HasPrefix(target, "/dev/pts/") {
			return true
		}
	}
	return errors.Is(err, fs.ErrPermission)
}
