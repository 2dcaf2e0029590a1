package cli

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/engine"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// certbook runs the program and returns its exit code and output.
func certbook(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, errs bytes.Buffer
	code = run(args, streams{out: &out, err: &errs})
	t.Logf("certbook %s: exit %d\n%s%s", strings.Join(args, " "), code, out.String(), errs.String())
	return code, out.String(), errs.String()
}

// mortal is a certbook that kills itself at the point whose number is in its environment,
// or writes a list of the points to a file.
func mortal() {
	at, _ := strconv.Atoi(os.Getenv("CERTBOOK_TEST_DIES_AT"))
	n := 0
	point := func(name string) {
		n++
		if file := os.Getenv("CERTBOOK_TEST_POINTS"); file != "" {
			f, err := os.OpenFile(file, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
			if err == nil {
				fmt.Fprintln(f, name)
				f.Close()
			}
		}
		if n == at {
			_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
			select {}
		}
	}
	os.Exit(run(os.Args[1:], streams{in: os.Stdin, out: os.Stdout, err: os.Stderr, alter: func(r *engine.Runner) { mark(r, point) }}))
}

// console runs certbook on a terminal of 80 columns without color, and returns its exit code and
// all that it printed.
func console(t *testing.T, args ...string) (code int, text string) {
	t.Helper()
	c := openTerminal(t)
	require.NoError(t, unix.IoctlSetWinsize(int(c.tty.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: 80}))
	printed := make(chan string, 1)
	go func() {
		text, _ := io.ReadAll(c.keyboard) // ends with an error when the terminal is closed
		printed <- strings.ReplaceAll(string(text), "\r\n", "\n")
	}()
	code = run(args, streams{out: c.tty, err: c.tty})
	require.NoError(t, c.tty.Close())
	text = <-printed
	t.Logf("$ certbook %s\n%s[exit %d]", strings.Join(args, " "), text, code)
	return code, text
}

const attentionCode = 3

// tree returns the content of all files below dir.
func tree(t *testing.T, dir string) string {
	t.Helper()
	var all strings.Builder
	require.NoError(t, filepath.WalkDir(dir, func(file string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := os.ReadFile(file)
		all.Write(data)
		return err
	}))
	require.NotEmpty(t, all.String(), dir)
	return all.String()
}

// overlay writes an overlay that changes steps, and returns the flags to use it.
func overlay(t *testing.T, steps string) []string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "overlay.yaml")
	require.NoError(t, os.WriteFile(file, []byte("version: 1\nname: trap\nsteps:\n"+steps), 0o600))
	return []string{"-f", file}
}

// channel returns the file that gets the last message, and the document for --notify.
func channel(t *testing.T) (sent, document string) {
	t.Helper()
	dir := t.TempDir()
	sent, document = filepath.Join(dir, "sent"), filepath.Join(dir, "notify.yaml")
	nodetest.Put(t, document, "version: 1\nchannels:\n- command: [/usr/bin/tee, "+sent+"]\n", 0o600)
	return sent, document
}
