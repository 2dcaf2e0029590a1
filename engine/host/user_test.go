//go:build full

package host_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"certbook/engine"
	"certbook/engine/host"
	"certbook/engine/host/hosttest"
)

// TestActAsDropsRootPrivileges checks what a program that runs as a user inherits,
// because that user could use it.
func TestActAsDropsRootPrivileges(t *testing.T) {
	hosttest.Needs(t, "root")
	t.Setenv("CERTBOOK_SECRET", "root's")
	h, err := host.Local(t.Context(), host.LocalOptions{})
	require.NoError(t, err)
	own := func(argv ...string) string {
		out, err := h.LookAs("nobody").Query(t.Context(), engine.Command{Argv: argv, Env: []string{"GIVEN=1"}})
		require.NoError(t, err)
		return string(out.Stdout)
	}
	require.NotContains(t, own("env"), "CERTBOOK_SECRET")
	require.Contains(t, own("env"), "GIVEN=1\n")
	require.NotContains(t, own("env"), "CERTBOOK_COMMAND", "root ends what has this")
	status := own("cat", "/proc/self/status")
	nobody := exec.Command("id", "-G", "nobody")
	groups, err := nobody.Output()
	require.NoError(t, err)
	for _, line := range []string{
		"Uid:\t65534\t65534\t65534\t65534", "Groups:\t" + strings.TrimSpace(string(groups)),
		"CapPrm:\t0000000000000000", "CapEff:\t0000000000000000", "CapAmb:\t0000000000000000", "NoNewPrivs:\t1",
	} {
		require.Contains(t, status, "\n"+line)
	}
	require.Equal(t, "0 1 2 3\n", own("sh", "-c", "cd /proc/$$/fd && echo *"), "open files; 3 is the list itself")
	stat := strings.Fields(own("cat", "/proc/self/stat"))
	session, _, errno := syscall.RawSyscall(syscall.SYS_GETSID, uintptr(os.Getpid()), 0, 0)
	require.Zero(t, errno)
	require.NotEqual(t, strconv.Itoa(int(session)), stat[5], "a session of its own")
	require.Equal(t, "0", stat[6], "no terminal")
	require.Equal(t, "/\n", own("pwd"))
}

// TestActAsWithoutSetpriv uses an old machine, which only has runuser.
func TestActAsWithoutSetpriv(t *testing.T) {
	hosttest.Needs(t, "root", "runuser")
	h, root := tampered(t, "setpriv", "echo 'setpriv: unrecognized option'; exit 1")
	require.NoError(t, os.Chmod(strings.TrimSuffix(root, "/001"), 0o755))
	out, err := h.ActAs("nobody").Exec(t.Context(), engine.Command{Argv: []string{"id", "-u"}})
	require.NoError(t, err)
	require.Equal(t, "65534\n", string(out.Stdout))
	_, err = h.ActAs("no-such-user").Exec(t.Context(), engine.Command{Argv: []string{"id", "-u"}})
	require.ErrorContains(t, err, "no such user")
}

// TestActAsSeesKeysOfTheUser has a link in a home directory to a key of root.
func TestActAsSeesKeysOfTheUser(t *testing.T) {
	hosttest.Needs(t, "root")
	dir := t.TempDir()
	require.NoError(t, os.Chmod(strings.TrimSuffix(dir, "/001"), 0o755))
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	der, err := x509.MarshalECPrivateKey(key)
	require.NoError(t, err)
	data := pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der})
	require.NoError(t, os.WriteFile(dir+"/root's", data, 0o600))
	require.NoError(t, os.WriteFile(dir+"/own", data, 0o600))
	require.NoError(t, os.Chown(dir+"/own", 65534, 65534))
	require.NoError(t, os.Symlink("root's", dir+"/link"))
	h, err := host.Local(t.Context(), host.LocalOptions{})
	require.NoError(t, err)
	keys, err := h.LookAs("nobody").PublicKeys(t.Context(), dir+"/link", dir+"/own", dir+"/none")
	require.NoError(t, err)
	require.Len(t, keys, 1)
	require.Equal(t, host.PublicKey(data), keys[dir+"/own"])
}

// TestActAsInheritsNoKeys has a key in the session keyring, as after a login.
func TestActAsInheritsNoKeys(t *testing.T) {
	hosttest.Needs(t, "root", "setpriv")
	runtime.LockOSThread() // the keyring is this thread's, which ends with the test
	if _, err := unix.KeyctlInt(unix.KEYCTL_JOIN_SESSION_KEYRING, 0, 0, 0, 0); err != nil {
		t.Skipf("the kernel keeps no keys here: %v", err)
	}
	key, err := unix.AddKey("user", "certbook-test", []byte("root's"), unix.KEY_SPEC_SESSION_KEYRING)
	require.NoError(t, err)
	sees := engine.Command{Argv: []string{"grep", "-o", "certbook-test", "/proc/keys"}}
	require.NotZero(t, key)
	out, err := exec.Command("setpriv", append([]string{"--reuid=65534"}, sees.Argv...)...).CombinedOutput()
	require.NoError(t, err, "a user who has the keyring sees it: %s", out)

	local, err := host.Local(t.Context(), host.LocalOptions{})
	require.NoError(t, err)
	hasNone := func(t *testing.T, h *host.Host) {
		said, err := h.LookAs("nobody").Query(t.Context(), sees)
		require.Error(t, err)
		require.Equal(t, 1, said.Code, "%s%s", said.Stdout, said.Stderr)
		require.Empty(t, string(said.Stderr))
		said, err = h.LookAs("nobody").Query(t.Context(), engine.Command{Argv: []string{"sh", "-c", "echo heard >&2; exit 3"}})
		require.ErrorContains(t, err, "heard")
		require.Equal(t, "heard\n", string(said.Stderr))
	}
	hasNone(t, local)
	hosttest.Needs(t, "keyctl")
	hasNone(t, dialled(t, hosttest.SSHD(t, hosttest.SSHDOptions{}).Options()))
}
