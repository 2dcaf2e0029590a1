//go:build compat && linux

package compat

import (
	"os"
	"regexp"
	"testing"

	"certbook/lab/light"

	"github.com/stretchr/testify/require"
)

// TestConnections compares what both programs say if a real API server refuses a connection, or if one cannot be tried.
// The sandbox cannot stand in for that server, because no check asks it.
func TestConnections(t *testing.T) {
	const own, admin = "/root/.kube/config", "/etc/kubernetes/admin.conf"
	withNewestRelease(t, func(u *upgrade) {
		host := light.Start(u, light.Options{FewControllers: true})
		require.NoError(u, os.WriteFile(host.Path("/usr/local/bin/release"), []byte(read(u, u.old.program)), 0o755))
		compare := func(code int, shown string) {
			u.Helper()
			old, now := host.Run(u, "release check -o json"), host.Run(u, "certbook check -o json")
			require.Equal(u, code, old.Code, old.Stderr)
			require.Equal(u, code, now.Code, now.Stderr)
			require.Contains(u, old.Stdout, shown)
			require.Contains(u, now.Stdout, shown)
			u.keeps("the JSON of a check with "+shown, u.fields(old.Stdout), u.fields(now.Stdout))
			u.keeps("the diagnosis of "+shown, u.diagnosis(old.Stdout), u.diagnosis(now.Stdout))
		}
		copyAdmin := func(pattern, replacement string) {
			host.Write(u, own, regexp.MustCompile(pattern).ReplaceAll(host.Read(u, admin), []byte(replacement)))
		}

		copyAdmin(`( +)server: .*`, "$0\n${1}tls-server-name: other.example")
		compare(3, `"name-missing"`)
		copyAdmin(`client-certificate-data: .*\n.*client-key-data: .*`, "token: unknown")
		compare(3, `"own-kubeconfig"`)
		copyAdmin(`server: .*`, "server: https://127.0.0.1:1")
		compare(0, `"untried"`)

		host.Write(u, own, host.Read(u, admin))
		host.Must(u, "kubectl delete clusterrolebinding kubeadm:cluster-admins && while kubectl get nodes; do :; done")
		compare(3, `"admin-refused"`)
	})
}
