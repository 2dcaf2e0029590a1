package customizing_test

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"certbook/actions/node/nodetest"

	"github.com/stretchr/testify/require"
	"gopkg.in/yaml.v3"
)

// snapshotScript returns the script of the step snapshot in an example.
func snapshotScript(t *testing.T, example string) string {
	t.Helper()
	var overlay struct {
		Insert []struct{ Steps []map[string]any }
	}
	require.NoError(t, yaml.Unmarshal([]byte(nodetest.Text(t, "../../../playbooks/examples/"+example)), &overlay))
	for _, step := range overlay.Insert[0].Steps {
		if step["id"] == "snapshot" {
			return step["with"].(map[string]any)["stdin"].(string)
		}
	}
	t.Fatalf("%s has no step snapshot", example)
	return ""
}

// etcdctl refuses a flag whose variable is set.
func TestSnapshotsLeaveOutTheFlagsThatThePodSets(t *testing.T) {
	t.Parallel()
	manifest := filepath.Join(t.TempDir(), "etcd.yaml")
	nodetest.Put(t, manifest, "env:\n- name: ETCDCTL_CACERT\n- {name: ETCDCTL_ENDPOINTS, value: x}\n# - name: ETCDCTL_KEY\n", 0o600)
	for _, example := range []string{"etcd-snapshot/overlay.yaml", "environments/rules.yaml"} {
		script := strings.ReplaceAll(snapshotScript(t, example), "/etc/kubernetes/manifests/etcd.yaml", manifest)
		shell := exec.CommandContext(t.Context(), "sh", "-s", "etcd-m1", "/saved.db")
		shell.Stdin = strings.NewReader("kubectl() { echo \"$*\"; }\n" + script)
		out, err := shell.CombinedOutput()
		require.NoError(t, err, "%s", out)
		const pair = "/etc/kubernetes/pki/etcd/healthcheck-client"
		require.Contains(t, string(out), "exec etcd-m1 -- etcdctl --cert="+pair+".crt --key="+pair+".key snapshot save /saved.db\n", example)
	}
}
