//go:build e2e

package e2e_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/lab/cluster"
)

// TestRandomOddities gives a healthy cluster a random handful of harmless oddities, which must cause no alarm and no change.
// Then a connection is broken and files are damaged, and both must still be found. Each round has a fresh lab.
//
//	go test -tags e2e -timeout 0 -v ./lab/e2e -run TestRandomOddities -first-seed 1 -seeds 1
func TestRandomOddities(t *testing.T) {
	if testing.Short() {
		t.Skip("it needs a lab of its own: make e2e-all")
	}
	layout := cluster.Options{Version: cluster.Versions()[0], Masters: 1, Life: true}
	t.Run(layout.Version, func(t *testing.T) {
		first, count := cmp.Or(*firstSeed, 1), cmp.Or(*seeds, 10)
		tally := newTally(t, fmt.Sprintf("%s, seeds %d to %d", nodesOf(layout), first, first+count-1), count)
		for seed := first; seed < first+count; seed++ {
			tally.Run(strconv.Itoa(seed), func(t *testing.T) string {
				on(t, layout)
				r := rand.New(rand.NewPCG(uint64(seed), 1))
				all := oddities()
				for _, i := range r.Perm(len(all))[:3+r.IntN(4)] {
					t.Logf("oddity: %s %v", all[i].name, all[i].reports)
					all[i].arrange(t)
				}
				requireQuiet(t)
				breakConnection(t, r) // It comes first, because some odd pods do not survive the reboots of a damage.
				return "quiet, and then " + tryDamage(t, r)
			})
		}
	})
}

// requireQuiet lets kubectl confirm that the cluster works. Then no command may find or change anything.
func requireQuiet(t *testing.T) {
	p := onThisMachine(t)
	p.copyAdminConf(t)
	requireAllReport(t)
	runPod(t, "default", "new", "default", "")
	eventually(t, func() error { return p.tryConnections(t) })

	files, processes := credentialFiles(t), containers(t)
	for _, command := range []string{p.check(), p.repair, strings.Replace(p.repair, "repair --yes", "run --unattended", 1)} {
		require.Zero(t, p.types(t, command).code, command)
		require.Equal(t, files, credentialFiles(t), command)
		require.Equal(t, processes, containers(t), command)
	}
}

// credentialFiles returns the hashes of the certificates, keys, kubeconfigs and manifests of each node.
func credentialFiles(t *testing.T) map[string]string {
	sums := map[string]string{}
	for _, n := range everyNode() {
		sums[n.Host] = shell(t, n, "find /etc/kubernetes /etc/cni/net.d "+kubeletPKI+" -type f -exec sha256sum {} + | sort")
	}
	return sums
}

// oddity is something that real sites have, and that does no harm.
type oddity struct {
	name    string
	reports []string // These public reports describe it, as OWNER/REPOSITORY#NUMBER.
	arrange func(t *testing.T)
}

// oddities returns all of them. Adding one changes what each seed draws.
func oddities() []oddity {
	return []oddity{{
		name: "account-deleted",
		arrange: func(t *testing.T) {
			asAdmin(t, "kubectl create serviceaccount gone")
			runPod(t, "default", "orphan", "gone", "")
			deleteAccount(t, "default", "gone")
		},
	}, {
		name:    "account-made-again-in-kube-system",
		reports: []string{"kubernetes/kubernetes#106049"},
		arrange: func(t *testing.T) {
			asAdmin(t, "kubectl -n kube-system create serviceaccount again")
			runPod(t, "kube-system", "hooked", "again", "")
			deleteAccount(t, "kube-system", "again")
			asAdmin(t, "kubectl -n kube-system create serviceaccount again")
		},
	}, {
		name: "idle-daemonset-without-its-account",
		arrange: func(t *testing.T) {
			asAdmin(t, "kubectl -n kube-system create serviceaccount idle")
			apply(t, fmt.Sprintf(idleDaemonSet, lab.Image("pause")))
			asAdmin(t, "kubectl -n kube-system rollout status daemonset/idle --timeout=3m")
			deleteAccount(t, "kube-system", "idle")
		},
	}, {
		name: "pod-kept-by-a-finalizer",
		arrange: func(t *testing.T) {
			runPod(t, "default", "held", "default", "")
			asAdmin(t, `kubectl patch pod held --type merge -p '{"metadata":{"finalizers":["lab.test/keep"]}}'; kubectl delete pod held --wait=false`)
		},
	}, {
		name:    "pod-of-a-virtual-cluster",
		reports: []string{"kubernetes-retired/cluster-api-provider-nested#348", "kubernetes/kubernetes#101775"},
		arrange: func(t *testing.T) {
			asAdmin(t, "kubectl create secret generic virtual --from-literal token=foreign --from-file ca.crt="+pki+"front-proxy-ca.crt")
			runPod(t, "default", "virtual", "default", "{name: kube-api-access-abcde, projected: {sources: [{secret: {name: virtual}}]}}")
		},
	}, {
		name: "token-made-by-hand",
		arrange: func(t *testing.T) {
			asAdmin(t, "kubectl create secret generic deploy --from-literal token=revoked --from-file "+pki+"ca.crt")
			runPod(t, "default", "deployer", "default", "{name: deploy-token-mount, secret: {secretName: deploy}}")
		},
	}, {
		name: "large-file-in-the-place-of-a-ca",
		arrange: func(t *testing.T) {
			asAdmin(t, `{ printf %s '-----BEGIN '; yes 'PRIVATE KEY' | head -n 80000 | tr -d '\n'; } |
kubectl create secret generic large --from-literal token=none --from-file ca.crt=/dev/stdin`)
			runPod(t, "default", "large", "default", "{name: a-token-abcde, secret: {secretName: large}}")
		},
	}, {
		name:    "kubeconfig-of-a-removed-network-plug-in",
		reports: []string{"k3s-io/k3s#2898"},
		arrange: func(t *testing.T) {
			for _, n := range everyNode() {
				afterwards(t, n, "rm -f /etc/cni/net.d/calico-kubeconfig /etc/cni/net.d/10-calico.conflist.cilium_bak")
				shell(t, n, calicoLeftovers)
			}
		},
	}, {
		name: "aggregated-api-without-its-service",
		arrange: func(t *testing.T) {
			apply(t, lostAggregatedAPI)
			asAdmin(t, "kubectl wait --for=condition=Available=False apiservice/v1beta1.metrics.k8s.io --timeout=3m")
		},
	}, {
		name: "old-serving-certificate-of-etcd-in-a-secret",
		arrange: func(t *testing.T) {
			asAdmin(t, "cd "+pki+"etcd; openssl x509 -in server.crt -CA ca.crt -CAkey ca.key -set_serial 7 -days 5 | "+
				"kubectl create secret generic seen-on-port-2379 --from-file tls.crt=/dev/stdin")
		},
	}}
}

// asAdmin runs a script with kubectl on the first master.
func asAdmin(t *testing.T, script string) {
	t.Helper()
	shell(t, lab.Nodes[0], "set -e; export KUBECONFIG=/etc/kubernetes/admin.conf; "+script)
}

// runPod starts a pod on the worker that never uses the API. It mounts a volume, unless that is "".
func runPod(t *testing.T, namespace, name, account, volume string) {
	t.Helper()
	mount := ""
	if volume != "" {
		volumeName, _, _ := strings.Cut(volume, ",")
		mount = volumeName + ", mountPath: /odd}"
	}
	apply(t, fmt.Sprintf(idlePod, namespace, name, account, lab.Workers[0].Name, volume, lab.Image("pause"), mount))
	asAdmin(t, "kubectl -n "+namespace+" wait --for=condition=Ready pod/"+name+" --timeout=3m")
}

// deleteAccount returns when the API server refuses the tokens of that service account.
func deleteAccount(t *testing.T, namespace, name string) {
	t.Helper()
	token, err := lab.Kubectl(t.Context(), "-n", namespace, "create", "token", name)
	require.NoError(t, err)
	asAdmin(t, "kubectl -n "+namespace+" delete serviceaccount "+name)
	within(t, time.Minute, func() error {
		_, err := lab.Shell(t.Context(), lab.Nodes[0], fmt.Sprintf("curl -sk -m 5 -H 'Authorization: Bearer %s' https://%s:6443/version | grep Unauthorized",
			strings.TrimSpace(token), lab.Nodes[0].Address))
		return err
	})
}

const idlePod = `apiVersion: v1
kind: Pod
metadata: {namespace: %s, name: %s}
spec:
  serviceAccountName: %s
  nodeName: %s
  dnsPolicy: Default
  tolerations: [{operator: Exists}]
  volumes: [%s]
  containers: [{name: idle, image: %q, imagePullPolicy: Never, volumeMounts: [%s]}]
`

const idleDaemonSet = `apiVersion: apps/v1
kind: DaemonSet
metadata: {namespace: kube-system, name: idle}
spec:
  selector: {matchLabels: {odd: idle}}
  template:
    metadata: {labels: {odd: idle}}
    spec:
      serviceAccountName: idle
      hostNetwork: true
      tolerations: [{operator: Exists}]
      containers: [{name: idle, image: %q, imagePullPolicy: Never}]
`

const lostAggregatedAPI = `apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: {name: v1beta1.metrics.k8s.io}
spec:
  group: metrics.k8s.io
  version: v1beta1
  groupPriorityMinimum: 100
  versionPriority: 100
  insecureSkipTLSVerify: true
  service: {name: metrics-server, namespace: kube-system}
`

const calicoLeftovers = `cd /etc/cni/net.d
echo '{"plugins": [{"type": "calico", "kubernetes": {"kubeconfig": "/etc/cni/net.d/calico-kubeconfig"}}]}' >10-calico.conflist.cilium_bak
cat >calico-kubeconfig <<END
apiVersion: v1
kind: Config
clusters: [{name: local, cluster: {server: "https://10.96.0.1:443", certificate-authority-data: "$(base64 -w0 ` + pki + `ca.crt)"}}]
users:
- name: calico
  user:
    token: revoked
contexts: [{name: calico, context: {cluster: local, user: calico}}]
current-context: calico
END
`
