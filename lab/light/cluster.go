//go:build linux

package light

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"testing"
	"time"

	"certbook/actions/kube"
)

// AwaitHealthy waits until every static pod that has a health URL reports there that it is healthy.
func (h *Host) AwaitHealthy(tb testing.TB) {
	tb.Helper()
	deadline := time.Now().Add(patience)
	for _, pod := range h.manifests() {
		for err := h.health(pod); err != nil; err = h.health(pod) {
			if time.Now().After(deadline) {
				tb.Fatalf("%s does not become healthy: %v\n%s", pod.Component, err, h.Log(pod.Component))
			}
			time.Sleep(pollInterval)
		}
	}
}

func (h *Host) health(pod kube.Manifest) error {
	if pod.HealthURL() == "" {
		return nil
	}
	return h.Answers(pod.HealthURL())
}

// Answers returns an error unless a URL in the host's network has the status 200. Like the kubelet's probes, the
// request verifies no certificate.
func (h *Host) Answers(url string) error {
	response, err := h.Client(&tls.Config{InsecureSkipVerify: true}).Get(url) // #nosec G402
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", url, response.Status)
	}
	return nil
}

// kubeletObjects are the objects that a kubelet would create. The node's lease never gets old.
const kubeletObjects = `
apiVersion: v1
kind: Node
metadata: {name: %[1]s, labels: {node-role.kubernetes.io/control-plane: ""}}
status:
  addresses: [{type: InternalIP, address: %[2]s}]
  conditions: [{type: Ready, status: "True"}]
---
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: {name: %[1]s, namespace: kube-node-lease}
spec: {holderIdentity: %[1]s, renewTime: "2200-01-01T00:00:00.000000Z"}
---
apiVersion: v1
kind: Pod
metadata:
  name: kube-apiserver-%[1]s
  namespace: kube-system
  labels: {component: kube-apiserver, tier: control-plane}
  annotations:
    kubernetes.io/config.mirror: "1"
    kubeadm.kubernetes.io/kube-apiserver.advertise-address.endpoint: %[2]s:6443
spec:
  nodeName: %[1]s
  containers: [{name: kube-apiserver, image: kube-apiserver}]
`

// initCluster runs those phases of 'kubeadm init' that need an API server. They bind the administrators' group, and
// create the ConfigMaps kubeadm-config and cluster-info.
func (h *Host) initCluster(tb testing.TB) {
	tb.Helper()
	h.Must(tb, "kubeadm init phase upload-config kubeadm --config "+h.Config)
	h.Must(tb, "kubeadm init phase bootstrap-token --skip-token-print --config "+h.Config)
	h.Write(tb, "/run/light/objects.yaml", fmt.Appendf(nil, kubeletObjects, h.Node, h.Address))
	h.Must(tb, "kubectl --kubeconfig /etc/kubernetes/admin.conf create --validate=false -f /run/light/objects.yaml")
}
