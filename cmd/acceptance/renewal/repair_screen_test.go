package renewal_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/clitest"
	"certbook/schema/display"
)

const (
	columns, rows = 80, 24
	question      = "[yes/no] "
)

// session is certbook on a terminal of 80 by 24.
type session struct {
	*testing.T
	process  *clitest.Process
	terminal *clitest.Terminal
	written  *clitest.Output
	closed   chan struct{}
}

// onTerminal starts a command in the directory of the sandbox.
func (e emergency) onTerminal(args ...string) session {
	s := session{T: e.T, terminal: clitest.OpenTerminal(e.T), written: &clitest.Output{}, closed: make(chan struct{})}
	require.NoError(e, unix.IoctlSetWinsize(int(s.terminal.TTY.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: rows, Col: columns}))
	go func() {
		_, _ = io.Copy(s.written, s.terminal.Keyboard) // It ends with an error when the terminal is closed.
		close(s.closed)
	}()
	s.process = clitest.Prepare(e.T, args...)
	s.process.Dir = e.dir
	s.process.Stdin, s.process.Stdout, s.process.Stderr = s.terminal.TTY, s.terminal.TTY, s.terminal.TTY
	s.process.Env = append(os.Environ(), "TERM=xterm", "NO_COLOR=1", "CERTBOOK_PROGRESS=", "CERTBOOK_RUN_DIR="+filepath.Join(e.dir, "runs"))
	s.process.Starts(e.T)
	return s
}

// ends waits until the program has ended and all its output has been read, and returns its exit code.
func (s session) ends() int {
	code := s.process.Ends(s.T)
	require.NoError(s, s.terminal.TTY.Close())
	<-s.closed
	return code
}

var (
	frame       = regexp.MustCompile(`(?s)\x1b\[\?7l(.*?)\x1b\[\?7h`)
	erasedLines = regexp.MustCompile(`\r\x1b\[(\d+)A\x1b\[J`)
)

// lines returns what a person sees, including the lines that have scrolled away.
func (s session) lines() []string {
	rest, seen := frame.ReplaceAllString(strings.ReplaceAll(s.written.String(), "\r\n", "\n"), "$1"), ""
	for at := erasedLines.FindStringSubmatchIndex(rest); at != nil; at = erasedLines.FindStringSubmatchIndex(rest) {
		count, _ := strconv.Atoi(rest[at[2]:at[3]])
		lines := strings.SplitAfter(seen+rest[:at[0]], "\n")
		seen, rest = strings.Join(lines[:len(lines)-1-count], ""), rest[at[1]:]
	}
	return strings.Split(seen+rest, "\n")
}

// prose returns what a person sees, without its line breaks.
func (s session) prose() string {
	return strings.Join(strings.Fields(strings.Join(s.lines(), " ")), " ")
}

// requireOneScreen waits for the question, and requires that the command line is still visible then.
func (s session) requireOneScreen() {
	s.written.Waits(s.T, question)
	used := 1
	for _, line := range s.lines() {
		used += max(1, (display.Width(line)+columns-1)/columns)
	}
	require.LessOrEqual(s, used, rows, strings.Join(s.lines(), "\n"))
}

// title is the first line of a frame: the playbook, what it does, and for how long.
var title = regexp.MustCompile(`^((?:plan of )?[a-z-]+)(: connecting to [1-9] hosts?|: [a-z ]+)?, (\d+m)?(\d+s)?$`)

// requireFrames requires that each frame of the progress fits and has a proper title. It returns the playbooks in them.
func (s session) requireFrames() (playbooks []string) { return s.requireFramesWith(title) }

// requireFramesWith is requireFrames for other titles. It returns what the first group of the pattern has matched.
func (s session) requireFramesWith(title *regexp.Regexp) (matched []string) {
	for _, match := range frame.FindAllStringSubmatch(s.written.String(), -1) {
		lines := strings.Split(strings.TrimSuffix(match[1], "\r\n"), "\r\n")
		require.Less(s, len(lines), rows)
		for _, line := range lines {
			require.Less(s, display.Width(line), columns, line)
		}
		require.Regexp(s, title, lines[0])
		matched = append(matched, title.FindStringSubmatch(lines[0])[1])
	}
	require.False(s, slices.ContainsFunc(s.lines(), title.MatchString), "a frame is left on the screen")
	return slices.Compact(matched)
}

// addWorker gives the sandbox a worker whose files are those of m3, except the control plane.
func (e emergency) addWorker() {
	root := filepath.Join(e.dir, "w1")
	for _, file := range []string{"etc/kubernetes/pki/ca.crt", "etc/kubernetes/kubelet.conf", "var/lib/kubelet/config.yaml", "var/lib/kubelet/kubeadm-flags.env"} {
		text := nodetest.Text(e.T, filepath.Join(e.dir, "m3", file))
		nodetest.Put(e.T, filepath.Join(root, file), strings.ReplaceAll(text, "node:m3", "node:w1"), 0o600)
	}
	nodetest.Put(e.T, filepath.Join(root, "etc/hostname"), "w1\n", 0o644)
	nodetest.Put(e.T, filepath.Join(root, "usr/bin/systemctl"), "#!/bin/sh\nprintf 'ActiveState=active\\nSubState=running\\nLoadState=loaded\\nMainPID=0\\n'\n", 0o755)
	require.NoError(e, os.Mkdir(filepath.Join(root, "run"), 0o755))
	require.NoError(e, os.Mkdir(filepath.Join(root, ".sandbox"), 0o755))

	pki := filepath.Join(e.dir, "m3/etc/kubernetes/pki")
	ca, err := tls.LoadX509KeyPair(pki+"/ca.crt", pki+"/ca.key")
	require.NoError(e, err)
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(e, err)
	expired := time.Now().Add(-time.Hour)
	certificate, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
		Subject:   pkix.Name{CommonName: "system:node:w1", Organization: []string{"system:nodes"}},
		NotBefore: expired.AddDate(0, -1, 0), NotAfter: expired, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}, ca.Leaf, key.Public(), ca.PrivateKey)
	require.NoError(e, err)
	private, err := x509.MarshalECPrivateKey(key)
	require.NoError(e, err)
	pair := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}), pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: private})...)
	nodetest.Put(e.T, filepath.Join(root, "var/lib/kubelet/pki/kubelet-client-1.pem"), string(pair), 0o600)
	require.NoError(e, os.Symlink("kubelet-client-1.pem", filepath.Join(root, "var/lib/kubelet/pki/kubelet-client-current.pem")))

	worker := fmt.Sprintf("\n  w1: {connection: local, root: %q}\ngroups:\n  workers: {hosts: [w1]}", root)
	nodetest.Put(e.T, e.inventory, strings.Replace(nodetest.Text(e.T, e.inventory), "\ngroups:", worker, 1), 0o600)
}
