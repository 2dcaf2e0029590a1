package clitest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/jsonschema-go/jsonschema"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/cli"
)

// Certbook runs the program and returns its exit code and output.
func Certbook(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, errs bytes.Buffer
	code = cli.Invocation{Args: args, Out: &out, Err: &errs}.Run()
	t.Logf("certbook %s: exit %d\n%s%s", strings.Join(args, " "), code, out.String(), errs.String())
	return code, out.String(), errs.String()
}

// CertbookOnTerminal runs certbook on a terminal of 80 columns without color, and returns its exit code and
// all that it printed.
func CertbookOnTerminal(t *testing.T, args ...string) (code int, text string) {
	t.Helper()
	c := OpenTerminal(t)
	require.NoError(t, unix.IoctlSetWinsize(int(c.TTY.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: 80}))
	printed := make(chan string, 1)
	go func() {
		text, _ := io.ReadAll(c.Keyboard) // ends with an error when the terminal is closed
		printed <- strings.ReplaceAll(string(text), "\r\n", "\n")
	}()
	code = cli.Invocation{Args: args, Out: c.TTY, Err: c.TTY}.Run()
	require.NoError(t, c.TTY.Close())
	text = <-printed
	t.Logf("$ certbook %s\n%s[exit %d]", strings.Join(args, " "), text, code)
	return code, text
}

// AttentionCode is the exit code of a command which says that something needs attention.
const AttentionCode = 3

// ValidateDocument validates a decoded JSON document that certbook has printed against its JSON Schema, if it has one.
func ValidateDocument(v any) error {
	if doc, ok := v.(map[string]any); !ok || doc["apiVersion"] != "certbook/v1" {
		return nil
	}
	var printed bytes.Buffer
	command := cli.Invocation{Args: []string{"schema", "--no-plugins", "report"}, Out: &printed, Err: &printed}
	if command.Run() != 0 {
		return fmt.Errorf("certbook schema: %s", &printed)
	}
	var schema jsonschema.Schema
	if err := json.Unmarshal(printed.Bytes(), &schema); err != nil {
		return err
	}
	s, err := schema.Resolve(nil)
	if err != nil {
		return err
	}
	return s.Validate(v)
}

// AllContent returns the content of all files below dir.
func AllContent(t *testing.T, dir string) string {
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

// Overlay writes an overlay that changes steps, and returns the flags to use it.
func Overlay(t *testing.T, steps string) []string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "overlay.yaml")
	require.NoError(t, os.WriteFile(file, []byte("version: 1\nname: trap\nsteps:\n"+steps), 0o600))
	return []string{"-f", file}
}

// NotifyChannel returns the file that gets the last message, and the document for --notify.
func NotifyChannel(t *testing.T) (sent, document string) {
	t.Helper()
	dir := t.TempDir()
	sent, document = filepath.Join(dir, "sent"), filepath.Join(dir, "notify.yaml")
	nodetest.Put(t, document, "version: 1\nchannels:\n- command: [/usr/bin/tee, "+sent+"]\n", 0o600)
	return sent, document
}
