//go:build full

package clitest

import (
	"crypto/x509"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// FileState is what must not change about a file.
type FileState struct {
	Mode     fs.FileMode
	UID, GID uint32
	Link     string
	Data     string
}

// Snapshot reads everything below the node's /etc/kubernetes and /var/lib/kubelet.
func Snapshot(t *testing.T, tree kubeadm.Tree) map[string]FileState {
	t.Helper()
	out := map[string]FileState{}
	for _, top := range []string{"/etc/kubernetes", "/var/lib/kubelet"} {
		require.NoError(t, filepath.WalkDir(tree.Path(top), func(p string, d fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			info, err := d.Info()
			if err != nil {
				return err
			}
			st := info.Sys().(*syscall.Stat_t)
			e := FileState{Mode: info.Mode(), UID: st.Uid, GID: st.Gid}
			if info.Mode().IsRegular() {
				data, err := os.ReadFile(p)
				if err != nil {
					return err
				}
				e.Data = string(data)
			}
			if info.Mode()&fs.ModeSymlink != 0 {
				e.Link, _ = os.Readlink(p)
			}
			out[strings.TrimPrefix(p, tree.Root)] = e
			return nil
		}))
	}
	return out
}

// Certificates returns the leaf certificates that kubeadm renews, by name.
func Certificates(t *testing.T, tree kubeadm.Tree) map[string]*x509.Certificate {
	t.Helper()
	out := map[string]*x509.Certificate{}
	for _, name := range Renewable(tree) {
		out[name] = tree.Certificate(t, name)
	}
	return out
}

// Renewable returns the names of the certificates that kubeadm renews.
func Renewable(tree kubeadm.Tree) []string {
	var names []string
	for _, n := range tree.Names() {
		if n != "ca" && n != "etcd-ca" && n != "front-proxy-ca" && n != "kubelet.conf" && n != "kubelet-client" {
			names = append(names, n)
		}
	}
	return names
}

// Serials returns the serial numbers of the leaf certificates.
func Serials(t *testing.T, tree kubeadm.Tree) map[string]string {
	t.Helper()
	out := map[string]string{}
	for name, c := range Certificates(t, tree) {
		out[name] = c.SerialNumber.Text(16)
	}
	return out
}

// RequireOnly verifies that of the old certificates exactly these were replaced.
func RequireOnly(t *testing.T, tree kubeadm.Tree, before map[string]string, renewed ...string) {
	t.Helper()
	var changed []string
	for name, serial := range Serials(t, tree) {
		if before[name] != serial {
			changed = append(changed, name)
		}
	}
	require.ElementsMatch(t, renewed, changed)
}
