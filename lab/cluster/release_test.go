package cluster

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// TestModulesHaveTheVersionsOfTheirRows guards against programs with a wrong label. A module is chosen by the minor
// version, and Kubernetes then reports the version of the row, whichever code was compiled.
func TestModulesHaveTheVersionsOfTheirRows(t *testing.T) {
	upstream := map[string]string{
		"kubernetes": "k8s.io/kubernetes",
		"etcd":       "go.etcd.io/etcd/server/v3",
		"containerd": "github.com/containerd/containerd/v2",
		"crictl":     "sigs.k8s.io/cri-tools",
	}
	seen := map[string]bool{}
	for _, r := range allReleases() {
		sources, err := r.sources()
		require.NoError(t, err)
		for _, source := range sources {
			if source.Dir == "" || upstream[source.Name] == "" {
				continue
			}
			file := filepath.Join(source.Dir, "go.mod")
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			required := regexp.MustCompile(regexp.QuoteMeta(upstream[source.Name]) + ` v(\S+)`).FindSubmatch(text)
			require.NotNil(t, required, file)
			assert.Equal(t, source.Version, string(required[1]), "the row of %s in release.go, and %s", r.version, file)
			seen[source.Name] = true
		}
	}
	require.Len(t, seen, len(upstream))
}
