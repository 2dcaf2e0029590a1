//go:build compat && linux

package compat

import (
	"os"
	"testing"

	"certbook/lab/light"

	"github.com/stretchr/testify/require"
)

// TestRecordOfSecrets lets a renewal of the release find a copy of admin.conf in a Secret of a real API server. A check
// does not search the Secrets, so today's can only know of that copy from the record on the host.
func TestRecordOfSecrets(t *testing.T) {
	const record = "/var/lib/certbook/certificates.json"
	eachReleaseSince(t, "0.8.0", func(u *upgrade) {
		host := light.Start(u, light.Options{FewControllers: true})
		require.NoError(u, os.WriteFile(host.Path("/usr/local/bin/release"), []byte(read(u, u.old.program)), 0o755))
		const renew = " run --yes --set force=true --set 'names=[admin.conf]'"
		const createSecret = "kubectl --kubeconfig /etc/kubernetes/admin.conf -n kube-system create secret generic --from-file=config=/root/old.conf "
		host.Must(u, "cp /etc/kubernetes/admin.conf /root/old.conf")
		host.Must(u, createSecret+"recorded")
		host.Must(u, "release"+renew)
		stored := host.Must(u, "cat "+record)
		host.Must(u, createSecret+"unrecorded")

		check := host.Must(u, "certbook check -o json")
		require.Contains(u, check, "Secret kube-system/recorded has a copy of admin.conf")
		require.NotContains(u, check, "unrecorded", "the check has searched the Secrets, so this test proves nothing")

		host.Must(u, "certbook"+renew)
		u.keeps("certificates.json", u.fields(stored), u.fields(host.Must(u, "cat "+record)))
	})
}
