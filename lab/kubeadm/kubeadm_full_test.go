//go:build full

package kubeadm_test

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/lab/kubeadm"
)

// each runs a test for every version.
func each(t *testing.T, test func(t *testing.T, version string)) {
	for _, version := range kubeadm.Versions() {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			test(t, version)
		})
	}
}

func TestBinaryKnowsItsVersion(t *testing.T) {
	each(t, func(t *testing.T, version string) {
		path := kubeadm.Binary(t, version)
		require.Equal(t, "kubeadm", filepath.Base(path))
		out, err := exec.Command(path, "version", "-o", "short").Output()
		require.NoError(t, err)
		require.Equal(t, "v"+version+"\n", string(out))
	})
}
