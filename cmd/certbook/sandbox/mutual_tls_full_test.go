//go:build full

package sandbox

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestFilesOfAnotherCluster gives m1 files that another cluster's CAs have signed.
func TestFilesOfAnotherCluster(t *testing.T) {
	t.Parallel()
	const pki = "etc/kubernetes/pki/"
	pair := func(name string) []string { return []string{pki + name + ".crt", pki + name + ".key"} }
	const allClients = "controller-manager scheduler kubelet kubectl"
	for name, c := range map[string]struct {
		files        []string
		atOnce       string // what is unhealthy without a restart
		afterRestart string
	}{
		"peer":          {pair("etcd/peer"), "etcd apiserver kubectl", "etcd apiserver kubectl"},
		"etcd's server": {pair("etcd/server"), "apiserver kubectl", "apiserver kubectl"},
		"etcd's client": {pair("apiserver-etcd-client"), "apiserver kubectl", "apiserver kubectl"},
		"etcd's CA":     {[]string{pki + "etcd/ca.crt"}, "", "etcd apiserver kubectl"},
		"API server":    {pair("apiserver"), allClients, allClients},
		"CA":            {[]string{pki + "ca.crt"}, allClients, allClients},
		"kubelet":       {[]string{"var/lib/kubelet/pki/kubelet-client-2026.pem"}, "", "kubelet"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			box := newSandbox(t, ValidFor)
			other := newSandbox(t, ValidFor)
			start(t, box)
			m1 := box.masters[0]
			requireUnhealthy(t, m1, "")
			for _, file := range c.files {
				require.NoError(t, os.Rename(filepath.Join(other.Dir, "m1", file), filepath.Join(m1.root, file)))
			}
			requireUnhealthy(t, m1, c.atOnce)
			restart(t, m1)
			requireUnhealthy(t, m1, c.afterRestart)
			requireUnhealthy(t, box.masters[1], "")
		})
	}
}
