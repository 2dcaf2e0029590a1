//go:build e2e

package e2e_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/lab/cluster"
)

// etcdClient is a workload that has etcd's CA and a pair from a Secret. It takes its node, its image and the
// address of etcd.
const etcdClient = `apiVersion: apps/v1
kind: Deployment
metadata: {name: etcd-client, namespace: default}
spec:
  selector: {matchLabels: {life: etcd-client}}
  template:
    metadata: {labels: {life: etcd-client}}
    spec:
      nodeName: %s
      hostNetwork: true
      automountServiceAccountToken: false
      tolerations: [{operator: Exists}]
      volumes:
      - {name: etcd, secret: {secretName: etcd-client}}
      - {name: results, hostPath: {path: /var/log/etcd-client, type: DirectoryOrCreate}}
      containers:
      - name: client
        image: %q
        imagePullPolicy: Never
        args: [etcd, "https://%s:2379"]
        env: [{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
        volumeMounts: [{name: etcd, mountPath: /etcd}, {name: results, mountPath: /results}]
`

// TestPodWithAPairForEtcdIsNeverRefused rotates all CAs while a pod uses etcd as Calico does.
func TestPodWithAPairForEtcdIsNeverRefused(t *testing.T) {
	t.Run("stacked", func(t *testing.T) {
		onCALab(t, cluster.Options{Masters: 1})
		rotateWithEtcdClient(t, pki+"etcd/ca.crt", pki+"etcd/healthcheck-client.crt", pki+"etcd/healthcheck-client.key")
	})
	t.Run("unit", func(t *testing.T) {
		onCALab(t, cluster.Options{SystemdEtcd: true, Disposable: true})
		pair := cluster.EtcdDir + "node-" + lab.Nodes[0].Host
		rotateWithEtcdClient(t, cluster.EtcdDir+"ca.pem", pair+".pem", pair+"-key.pem")
	})
}

// rotateWithEtcdClient takes the files of the first master that the pod gets.
func rotateWithEtcdClient(t *testing.T, ca, cert, key string) {
	t.Helper()
	master := lab.Nodes[0]
	const kubectl = "kubectl --kubeconfig /etc/kubernetes/admin.conf "
	shell(t, master, "rm -rf /var/log/etcd-client; "+
		kubectl+"create secret generic etcd-client --from-file=ca="+ca+" --from-file=cert="+cert+" --from-file=key="+key)
	apply(t, fmt.Sprintf(etcdClient, master.Name, lab.Image("life"), master.Address))
	requests := func() string { return shell(t, master, "cat /var/log/etcd-client/requests 2>/dev/null || true") }
	awaitAnswers := func(pods int) {
		eventually(t, func() error {
			if answered := answeredPods(requests()); len(answered) != pods {
				return fmt.Errorf("etcd has answered the pods %v, and not %d", answered, pods)
			}
			return nil
		})
		require.NotContains(t, requests(), "refused")
	}
	awaitAnswers(1)

	stopped := play(t, "rotate-ca")
	require.Equal(t, "unchanged", stopped.Outcome, stopped.stderr)
	require.Contains(t, stopped.stderr, "--set 'update_copies=[default/etcd-client]'")

	rotate := []string{"rotate-ca", "--set", "update_copies=[default/etcd-client]"}
	signs(t, rotate...)
	adminConf(t)
	awaitAnswers(3) // Each stage replaces the pod.
	succeeds(t, append(rotate, "--set", "stage=drop")...)
	awaitAnswers(4)
	require.Equal(t, shell(t, master, "cat "+ca), shell(t, master, kubectl+"get secret etcd-client -o jsonpath={.data.ca} | base64 -d"))
	requireWorks(t)
}

// answeredPods returns the pods that have had an answer of etcd.
func answeredPods(requests string) map[string]bool {
	pods := map[string]bool{}
	for line := range strings.Lines(requests) {
		if pod, answered := strings.CutSuffix(strings.TrimSpace(line), " answered"); answered {
			pods[pod] = true
		}
	}
	return pods
}
