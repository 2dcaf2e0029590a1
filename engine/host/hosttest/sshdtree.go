package hosttest

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Pid returns the parent process of the server and its sessions.
func (s *Server) Pid() int { return s.pid }

// Freeze stops or continues the server and all its sessions. While it is stopped,
// connections stay open, but nothing responds.
func (s *Server) Freeze(t *testing.T, frozen bool) {
	t.Helper()
	if frozen {
		signalTree(s.pid, syscall.SIGSTOP)
		return
	}
	signalTree(s.pid, syscall.SIGCONT)
}

// signalTree sends a signal to a process and its descendants.
func signalTree(pid int, sig syscall.Signal) {
	children := map[int][]int{}
	stats, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, name := range stats {
		data, err := os.ReadFile(name)
		if err != nil {
			continue
		}
		id, _ := strconv.Atoi(filepath.Base(filepath.Dir(name)))
		rest := strings.Fields(string(data[bytes.LastIndexByte(data, ')')+1:]))
		if len(rest) > 1 {
			parent, _ := strconv.Atoi(rest[1])
			children[parent] = append(children[parent], id)
		}
	}
	todo := []int{pid}
	for i := 0; i < len(todo); i++ {
		todo = append(todo, children[todo[i]]...)
	}
	slices.Reverse(todo)
	for _, id := range todo {
		_ = syscall.Kill(id, sig)
	}
}

// TestUsers is the pattern for the names of users created by tests.
const TestUsers = "certbook-test-*"

// SudoUser creates a user who may use sudo, with a password if it is not "", and
// removes it after the test. It requires root, useradd and sudo.
func SudoUser(t *testing.T, password string) (name string) {
	t.Helper()
	Needs(t, "root", "useradd", "userdel", "sudo", "openssl")
	name = fmt.Sprintf(strings.Replace(TestUsers, "*", "%x", 1), time.Now().UnixNano()&0xffffff)
	secret, rule := "*", " ALL=(ALL:ALL) NOPASSWD: ALL\n"
	if password != "" {
		cmd := exec.Command("/usr/bin/openssl", "passwd", "-6", "-stdin") // The PATH may lead to one without -6.
		cmd.Stdin = strings.NewReader(password)
		out, err := cmd.Output()
		require.NoError(t, err)
		secret, rule = strings.TrimSpace(string(out)), " ALL=(ALL:ALL) ALL\n"
	}
	// Another test may hold the lock of the password file.
	require.Eventually(t, func() bool {
		return exec.Command("useradd", "-M", "-d", "/", "-s", "/bin/sh", "-p", secret, name).Run() == nil
	}, 20*time.Second, 100*time.Millisecond, "useradd fails")
	t.Cleanup(func() {
		os.Remove("/etc/sudoers.d/" + name)
		require.Eventually(t, func() bool { return exec.Command("userdel", "-f", name).Run() == nil },
			20*time.Second, 100*time.Millisecond, "userdel fails")
	})
	require.NoError(t, os.WriteFile("/etc/sudoers.d/"+name, []byte(name+rule), 0o440))
	return name
}
