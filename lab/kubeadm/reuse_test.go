//go:build full

package kubeadm_test

import (
	"io/fs"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/lab/kubeadm"
)

func TestEachKindOfTreeIsMadeOnce(t *testing.T) {
	t.Parallel()
	options := kubeadm.Options{Version: kubeadm.Usual, ECDSA: true, Node: "made-once"}
	const key = "/etc/kubernetes/pki/ca.key"
	var original map[string]string
	modes := map[string]fs.FileMode{}

	t.Run("the first test changes its tree", func(t *testing.T) {
		tree := kubeadm.Layout(t, options)
		original = tree.Files(t)
		for name := range original {
			info, err := os.Lstat(tree.Path(name))
			require.NoError(t, err)
			modes[name] = info.Mode()
		}
		require.NoError(t, os.Remove(tree.Path(key)))
	})
	t.Run("the next one gets what kubeadm has made", func(t *testing.T) {
		tree := kubeadm.Layout(t, options)
		require.Equal(t, original, tree.Files(t))
		for name, mode := range modes {
			info, err := os.Lstat(tree.Path(name))
			require.NoError(t, err)
			require.Equal(t, mode, info.Mode(), name)
		}
		t.Run("and its subtest gets another cluster", func(t *testing.T) {
			require.NotEqual(t, original[key], kubeadm.Layout(t, options).Files(t)[key])
		})
	})
	t.Run("a copy can be due", func(t *testing.T) {
		options.Remaining = time.Hour
		tree := kubeadm.Layout(t, options)
		require.Equal(t, original[key], tree.Files(t)[key])
		require.WithinDuration(t, time.Now().Add(time.Hour), tree.Certificate(t, "apiserver").NotAfter, 10*time.Minute)
	})
}
