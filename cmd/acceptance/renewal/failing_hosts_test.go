//go:build full

package renewal_test

import (
	"crypto/ecdsa"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"certbook/cmd/internal/clitest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// fill writes new files in dir until the file system is full.
func fill(t *testing.T, dir string, size int) {
	t.Helper()
	for i := range 100_000 {
		err := os.WriteFile(fmt.Sprintf("%s/manifests/.fill%d", dir, i), make([]byte, size), 0o600)
		if errors.Is(err, syscall.ENOSPC) {
			return
		}
		require.NoError(t, err)
	}
	t.Fatal("the file system has no end")
}

// TestTrapNoRoom renews where the certificates cannot be written: no space, no inodes, or
// a read-only file system. Preflight ignores the missing space, so that it runs out while
// files are written.
func TestTrapNoRoom(t *testing.T) {
	t.Parallel()
	fresh := clitest.DueMaster(t, "1.34.3")
	for name, c := range map[string]struct {
		options string
		set     func(t *testing.T, dir string, remount func(uintptr))
		want    string
	}{
		"disk":      {"size=2m", func(t *testing.T, dir string, _ func(uintptr)) { fill(t, dir, 4096) }, "No space left on device"},
		"inodes":    {"size=2m,nr_inodes=100", func(t *testing.T, dir string, _ func(uintptr)) { fill(t, dir, 0) }, "No space left on device"},
		"read-only": {"size=2m", func(_ *testing.T, _ string, remount func(uintptr)) { remount(syscall.MS_RDONLY) }, "Read-only file system"},
	} {
		t.Run(name, func(t *testing.T) {
			m := clitest.Local(t, fresh.Copy(t))
			remount := clitest.SmallDisk(t, m.Tree, c.options)
			c.set(t, m.Tree.Path("/etc/kubernetes"), remount)
			before := clitest.Snapshot(t, m.Tree)
			code, _, stderr := m.Run(t, append([]string{"run", "renew"}, clitest.Overlay(t, "- {id: preflight, with: {free_mib: 0, free_inodes: 0}}\n")...)...)
			require.Equal(t, 1, code)
			require.Contains(t, stderr, "renew: install: ")
			require.Contains(t, stderr, c.want)
			requireRolledBack(t, m, before, "renew", "backup_kubernetes")
		})
	}
}

// TestTrapKubeadmEnds has a kubeadm that does not finish: it hangs, or is killed for lack
// of memory after it has renewed.
func TestTrapKubeadmEnds(t *testing.T) {
	t.Parallel()
	fresh := clitest.DueMaster(t, "1.34.3")
	for name, c := range map[string]struct{ script, timeout, want string }{
		"hangs":  {"exec sleep 600", "15s", "renew: timed out after 15s: kubeadm certs renew all"},
		"killed": {"$real \"$@\"\nkill -9 $$", "5m", "renew: kubeadm v1.34.3: renew all: kubeadm gave no reason"},
	} {
		t.Run(name, func(t *testing.T) {
			m := clitest.Local(t, fresh.Copy(t))
			replaceKubeadm(t, m, "#!/bin/sh\nreal=%s\n[ \"$1\" != version ] || exec $real \"$@\"\n"+c.script+"\n")
			before := clitest.Snapshot(t, m.Tree)
			began := time.Now()
			code, _, stderr := m.Run(t, append([]string{"run", "renew"}, clitest.Overlay(t, "- {id: renew, timeout: "+c.timeout+"}\n")...)...)
			require.Equal(t, 1, code)
			require.Contains(t, stderr, c.want)
			require.Less(t, time.Since(began), time.Minute)
			requireRolledBack(t, m, before, "renew", "backup_kubernetes")
			copies, err := filepath.Glob(m.Tree.Path("/run/certbook/*/renew"))
			require.NoError(t, err)
			require.Empty(t, copies, "they hold private keys")
		})
	}
}

// TestTrapClusterUnreachable has a valid admin.conf and an API that does not respond:
// kubeadm alone would renew with its defaults, RSA and one year.
func TestTrapClusterUnreachable(t *testing.T) {
	t.Parallel()
	const validity = 2160 * time.Hour
	for _, v := range []string{"1.34.3", "1.37.2"} {
		t.Run(v, func(t *testing.T) {
			tree := kubeadm.Layout(t, kubeadm.Options{Version: v, ECDSA: true, Validity: validity})
			names := clitest.Renewable(tree)
			end := time.Now().Add(10 * 24 * time.Hour)
			kubeadm.Reissue(t, tree, names, end.Add(-validity), end)
			m := clitest.Local(t, tree)
			old, before := clitest.Certificates(t, tree), clitest.Snapshot(t, tree)
			code, _, stderr := m.Run(t, "run", "renew")
			require.Equal(t, 0, code, stderr)
			require.Contains(t, stderr, "kubeadm v"+v+" could not read the cluster's configuration, ConfigMap kube-system/kubeadm-config; kubeadm uses one generated from the certificates on disk")
			requireRenewed(t, tree, old, before)
			for name, c := range clitest.Certificates(t, tree) {
				require.IsType(t, &ecdsa.PublicKey{}, c.PublicKey, name)
				require.InDelta(t, validity.Hours(), time.Until(c.NotAfter).Hours(), 1, name)
			}
		})
	}
}

// TestTrapUnchangedKeys checks that no shipped playbook changes a CA or the key pair for
// service account tokens, even with force.
func TestTrapUnchangedKeys(t *testing.T) {
	t.Parallel()
	fresh := clitest.DueMaster(t, "1.34.3")
	ended := fresh.Copy(t)
	kubeadm.Reissue(t, ended, clitest.Renewable(ended), time.Now().Add(-48*time.Hour), time.Now().Add(-time.Hour))
	for name, c := range map[string]struct {
		tree kubeadm.Tree
		args []string
	}{
		"renew":   {fresh, []string{"renew", "--set", "force=true"}},
		"seed":    {fresh, []string{"seed"}},
		"recover": {ended, append([]string{"recover"}, clitest.Overlay(t, "- {id: kubelet, off: nothing runs here}\n- {id: kubelet_server, off: likewise}\n- {id: etcd, off: likewise}\n- {id: restart, off: likewise}\n- {id: healthy, off: likewise}\n- {id: verify, off: likewise}\n")...)},
	} {
		t.Run(name, func(t *testing.T) {
			m := clitest.Local(t, c.tree.Copy(t))
			old, stays := clitest.Serials(t, m.Tree), whatStays(t, m.Tree)
			require.Len(t, stays, 8)
			var code int
			var stderr string
			if c.args[0] == "recover" {
				code, _, stderr = clitest.Certbook(t, append(append([]string{"run"}, c.args...), append(m.Flags, "--yes", "--run-dir", m.RunDir)...)...)
			} else {
				code, _, stderr = m.Run(t, append([]string{"run"}, c.args...)...)
			}
			require.Equal(t, 0, code, stderr)
			clitest.RequireOnly(t, m.Tree, old, clitest.Renewable(m.Tree)...)
			require.Equal(t, stays, whatStays(t, m.Tree))
		})
	}
}

// whatStays returns the hash, inode and modification time of the files that a renewal must
// not write.
func whatStays(t *testing.T, tree kubeadm.Tree) map[string]string {
	t.Helper()
	out := map[string]string{}
	for _, name := range []string{"sa.key", "sa.pub", "ca.crt", "ca.key", "etcd/ca.crt", "etcd/ca.key", "front-proxy-ca.crt", "front-proxy-ca.key"} {
		file := tree.Path(tree.PKI + "/" + name)
		data, err := os.ReadFile(file)
		require.NoError(t, err)
		info, err := os.Stat(file)
		require.NoError(t, err)
		out[name] = fmt.Sprintf("%x %d %s", sha256.Sum256(data), info.Sys().(*syscall.Stat_t).Ino, info.ModTime())
	}
	return out
}
