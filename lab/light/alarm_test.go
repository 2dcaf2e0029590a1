//go:build e2e

package light_test

import (
	"bytes"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/lab/kubeadm"
	"certbook/lab/light"
)

// addLateWorker adds a node whose lease has aged, as all do during an alarm.
const addLateWorker = adminKubectl + `create --validate=false -f - <<END
{apiVersion: v1, kind: Node, metadata: {name: w1}, status: {conditions: [{type: Ready, status: "True"}]}}
END
` + adminKubectl + `create --validate=false -f - <<END
{apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: w1, namespace: kube-node-lease}, spec: {renewTime: "$(date -u -d '-1 min' +%FT%T.000000Z)"}}
END`

// fillEtcd overwrites one key until etcd refuses that.
const fillEtcd = `cd /etc/kubernetes/pki/etcd
for i in $(seq 40); do
	head -c 1000000 /dev/urandom | etcdctl --cacert ca.crt --cert peer.crt --key peer.key --command-timeout=1m put filler || break
done`

// withoutKubelet stands in for 'kubectl exec', which needs a kubelet.
const withoutKubelet = `kubectl() { while [ "$1" != -- ]; do shift; done; shift; "$@"; }` + "\n"

func TestAdviceFreesAFullEtcd(t *testing.T) {
	host := light.Start(t, light.Options{FewControllers: true, Prepare: func(tree kubeadm.Tree) {
		file := tree.Path("/etc/kubernetes/manifests/etcd.yaml")
		manifest, err := os.ReadFile(file)
		require.NoError(t, err)
		manifest = bytes.Replace(manifest, []byte("- etcd\n"), []byte("- etcd\n    - --quota-backend-bytes=16000000\n"), 1)
		require.NoError(t, os.WriteFile(file, manifest, 0o600))
	}})
	host.Must(t, addLateWorker)
	host.Must(t, fillEtcd)
	const write = adminKubectl + "create configmap written"
	require.Contains(t, exits(t, host, 1, write), "database space exceeded")

	var commands string
	for _, line := range []string{"certbook check", "certbook repair --yes", "certbook run --yes --set force=true", "certbook status"} {
		said := host.Must(t, "! "+line+" 2>&1")
		t.Log(line, "\n", said)
		require.Contains(t, said, "NOSPACE")
		require.NotRegexp(t, "member remove|run kubelets", said)
		commands = regexp.MustCompile(`(?m)^ *revision=.*\n.* compact .*\n.* defrag .*\n.* alarm disarm$`).FindString(said)
		require.NotEmpty(t, commands, line)
	}
	host.Must(t, "set -e\n"+withoutKubelet+commands)
	host.Must(t, write)
	host.AwaitHealthy(t) // The controllers exit when they cannot renew their leases.
	require.NotContains(t, exits(t, host, 0, "certbook check"), "NOSPACE")
}

func TestCorruptMemberIsNamedAsEtcdctlTakesIt(t *testing.T) {
	host := light.Start(t, light.Options{FewControllers: true})
	host.Must(t, addLateWorker)
	id := host.Must(t, `set -e; cd /etc/kubernetes/pki/etcd
tls="--cacert ca.crt --cert peer.crt --key peer.key"
id=$(etcdctl $tls member list | cut -d, -f1)
printf '{"action": "ACTIVATE", "alarm": "CORRUPT", "memberID": "%u"}' "0x$id" | curl -fsS $tls -d @- https://127.0.0.1:2379/v3/maintenance/alarm >&2
echo "$id"`)
	said := exits(t, host, 3, "certbook check")
	require.Contains(t, said, "the alarm CORRUPT")
	require.Contains(t, said, "the etcd member with the ID "+strings.TrimSpace(id)+",")
}
