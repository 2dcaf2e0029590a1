package files

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"certbook/actions/node/nodetest"
	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// TestLeaveOutCopiesNothing looks at the copy as soon as it is made, as a crash would leave it. The directories that
// hold a left-out file must be as exact as the others.
func TestLeaveOutCopiesNothing(t *testing.T) {
	for name, standIns := range map[string]map[string]string{
		"with the programs of this machine": nil,
		"without tar":                       {"tar": "exit 127"},
		"with the cp of the Rust coreutils": {"cp": `echo 'cp (uutils coreutils) 0.8.0'`},
	} {
		t.Run(name, func(t *testing.T) {
			h, at := nodetest.TempHost(t)
			src := at("/etc/kubernetes")
			leftOut := []string{"ca.key", "pki/ca.key", "pki/only/ca.key", "a [*]\n\xff/-b/ca.key", "%0A/%25 %s\n/ca.key", "tmp/db"}
			kept := []string{"pki/ca.crt", "pki/.hidden", "pki/..more", "pki/tmp/x", "pki2/x", "dir/ca.key/x", "a [*]\n\xff/-b/-c\n", "%0A/%25 %s\n/\\"}
			for _, file := range append(leftOut, kept...) {
				nodetest.Put(t, src+"/"+file, file, 0o640)
			}
			require.NoError(t, os.Link(src+"/pki/ca.crt", src+"/pki2/same"))
			require.NoError(t, os.Symlink("nowhere", src+"/pki/dangling"))
			for _, dir := range []string{src + "/pki", src + "/pki/only"} {
				if os.Geteuid() == 0 {
					require.NoError(t, os.Chown(dir, 1234, 2345))
				}
				require.NoError(t, os.Chmod(dir, 0o750|fs.ModeSetgid))
				if standIns["tar"] == "" { // A quick test cannot count on setfattr, nor on a file system with attributes.
					_ = syscall.Setxattr(dir, "user.certbook", []byte("x"), 0)
				}
				require.NoError(t, os.Chtimes(dir, time.Time{}, time.Unix(1e9, 123)))
			}
			want := attributesBelow(t, src)
			for _, file := range append(leftOut, "tmp") {
				delete(want, file)
			}
			for program, script := range standIns {
				nodetest.Program(t, at, program, script)
			}

			args := []string{src, at("/run1/copy"), at("/run1/new"), at("/run1")}
			_, err := h.Exec(t.Context(), engine.Script("copy", copyScript, append(args, findTests([]string{"tmp", "**/ca.key"})...)...))
			require.NoError(t, err)
			require.Equal(t, want, attributesBelow(t, at("/run1/new")))
		})
	}
}

// attributesBelow describes each entry below a directory, by relative path.
func attributesBelow(t *testing.T, dir string) map[string]string {
	t.Helper()
	found := map[string]string{}
	require.NoError(t, filepath.Walk(dir, func(name string, info fs.FileInfo, err error) error {
		if err != nil || name == dir {
			return err
		}
		stat := info.Sys().(*syscall.Stat_t)
		size, _ := syscall.Getxattr(name, "user.certbook", nil) // It is -1 without the attribute.
		found[strings.TrimPrefix(name, dir+"/")] = fmt.Sprint(info.Mode(), stat.Uid, stat.Gid, stat.Nlink, info.ModTime().UnixNano(), size)
		return nil
	}))
	return found
}

// TestBackupInodes has a stand-in for stat that prints the inodes of a file system: all, and the free ones.
func TestBackupInodes(t *testing.T) {
	for inodes, want := range map[string]string{"500 9": "", "500 8": "only 8 inodes free, but the copy of /etc/kubernetes needs 9", "0 0": "", "500 -1": ""} {
		h, at := nodetest.TempHost(t)
		nodetest.Put(t, at("/etc/kubernetes/admin.conf"), "admin", 0o600)
		nodetest.Put(t, at("/etc/kubernetes/ca.key"), "key", 0o600)
		nodetest.Program(t, at, "stat", "echo "+inodes)
		a := backup()
		a.LeaveOut = []string{"**/ca.key"}
		if err := a.checkSpace(t.Context(), h); want == "" {
			require.NoError(t, err, inodes)
		} else {
			require.ErrorContains(t, err, want)
		}
	}
}

// TestLeaveOutCopiesNothingIfFindFails: a directory that find has not seen whole may hold a key.
func TestLeaveOutCopiesNothingIfFindFails(t *testing.T) {
	h, at := nodetest.TempHost(t)
	nodetest.Put(t, at("/src/pki/ca.key"), "key", 0o600)
	nodetest.Program(t, at, "find", `printf 'in ./pki\0'; exit 1`)
	args := []string{at("/src"), at("/run1/copy"), at("/run1/new"), at("/run1")}
	_, err := h.Exec(t.Context(), engine.Script("copy", copyScript, append(args, findTests([]string{"**/ca.key"})...)...))
	require.Error(t, err)
	require.Empty(t, attributesBelow(t, at("/run1/new")))
}
