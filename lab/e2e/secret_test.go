//go:build e2e

package e2e_test

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestSecretKeepsOtherFields renews with the example etcd-secret, and rolls that back. Its Secret was made with
// 'kubectl apply', has another key and a label, and gets one more key between the two commands.
func TestSecretKeepsOtherFields(t *testing.T) {
	reset(t)
	kubectl := func(args ...string) string {
		t.Helper()
		out, err := lab.Kubectl(t.Context(), args...)
		require.NoError(t, err)
		return out
	}
	field := func(template string) string {
		t.Helper()
		return kubectl("get", "secret", "-n", "monitoring", "etcd-client", "-o", "go-template="+template)
	}
	value := func(key string) string { return field(`{{index .data "` + key + `" | base64decode}}`) }
	const metadata = "{{.metadata.labels}} {{.metadata.annotations}}"

	require.NoError(t, lab.Expire(t.Context(), 24*time.Hour, lab.Nodes...))
	kubectl("create", "namespace", "monitoring")
	apply(t, `apiVersion: v1
kind: Secret
metadata: {name: etcd-client, namespace: monitoring, labels: {team: ops}}
stringData: {tls.crt: old, tls.key: old, other.pem: first}
`)
	oldMetadata := field(metadata)
	require.Contains(t, oldMetadata, "team:ops")
	before := serials(t)

	runs := filepath.Join(t.TempDir(), "runs")
	command := func(args ...string) {
		t.Helper()
		code, stdout, stderr, _ := call(t, append(args, "--yes", "--run-dir", runs)...)
		requireDone(t, code, stdout+stderr)
	}
	command("run", "-i", lab.Path("inventory.yaml"), "-f", "../../playbooks/examples/etcd-secret/overlay.yaml")
	require.NotEqual(t, before, serials(t))
	require.Equal(t, shell(t, lab.Nodes[0], "cat "+pki+"etcd/healthcheck-client.key"), value("tls.key"))
	require.Equal(t, "first", value("other.pem"))
	require.Equal(t, oldMetadata, field(metadata))

	kubectl("patch", "secret", "-n", "monitoring", "etcd-client", "--patch", `{"stringData": {"later.pem": "second"}}`)
	logs, err := filepath.Glob(filepath.Join(runs, "[0-9]*"))
	require.NoError(t, err)
	require.Len(t, logs, 1)
	command("rollback", filepath.Base(logs[0]))
	require.Equal(t, before, serials(t))
	require.Equal(t, "later.pem=second,other.pem=first,tls.crt=old,tls.key=old,",
		field("{{range $key, $value := .data}}{{$key}}={{base64decode $value}},{{end}}"))
	require.Equal(t, oldMetadata, field(metadata))
	eventually(t, func() error { return lab.Healthy(t.Context()) })
}
