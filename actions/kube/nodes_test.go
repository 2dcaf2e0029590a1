package kube

import (
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"strings"
	"testing"
	"time"

	"certbook/actions/kube/kubetest"

	"github.com/stretchr/testify/require"
)

// lease returns a node's lease as the API server does.
func lease(node string, renewed time.Time) string {
	return fmt.Sprintf(`{"metadata":{"name":%q},"spec":{"holderIdentity":%[1]q,"renewTime":%q}}`, node, renewed.Format(time.RFC3339))
}

func items(list ...string) []byte { return []byte(`{"items":[` + strings.Join(list, ",") + `]}`) }

func TestParseNodes(t *testing.T) {
	heard := kubetest.Noon.Add(-20 * time.Second)
	const ready = `{"metadata":{"name":"m1"},"status":{"conditions":[{"type":"DiskPressure","status":"True"},{"type":"Ready","status":"True","reason":"KubeletReady","message":"kubelet is ready"}]}}`
	nodes, err := ParseNodes(
		items(lease("w1", heard), lease("m1", heard), lease("removed", heard), lease("$(reboot)", heard)),
		items(ready,
			`{"metadata":{"name":"w1"},"status":{"conditions":[{"type":"Ready","status":"False","reason":"KubeletNotReady","message":"no\u001b[31mCNI"}]}}`,
			`{"metadata":{"name":"w2"},"status":{}}`,
			`{"metadata":{"name":"w3"},"status":[]}`,
			`{"metadata":{"name":"$(reboot)"},"status":{}}`))
	require.NoError(t, err)
	require.Len(t, nodes, 4)
	require.Equal(t, []string{"m1", "w1", "w2", "w3"}, []string{nodes[0].Name, nodes[1].Name, nodes[2].Name, nodes[3].Name})
	require.True(t, nodes[0].Ready)
	require.Equal(t, heard, nodes[0].Heard)
	require.False(t, nodes[1].Ready)
	require.Regexp(t, `^KubeletNotReady: no[^\x1b]*CNI$`, nodes[1].Problem)
	require.Equal(t, NodeState{Name: "w2", Problem: "its kubelet has never reported"}, nodes[2])
	require.Equal(t, NodeState{Name: "w3", Problem: "its status cannot be read"}, nodes[3])

	for _, bad := range [][2]string{{"x", `{"items":[]}`}, {`{"items":[]}`, "x"}, {`{"items":[]}`, `{"kind":"Status"}`}} {
		_, err = ParseNodes([]byte(bad[0]), []byte(bad[1]))
		require.Error(t, err)
	}
}

func TestNodeLost(t *testing.T) {
	node := ParseNodeLease([]byte(lease("m1", kubetest.Noon)))
	require.Equal(t, NodeState{Name: "m1", Heard: kubetest.Noon}, node)
	require.False(t, node.Lost(kubetest.Noon.Add(90*time.Second)))
	require.True(t, node.Lost(kubetest.Noon.Add(91*time.Second)))
	require.Zero(t, ParseNodeLease([]byte("x")))
	require.Zero(t, ParseNodeLease([]byte(lease("m1", kubetest.Noon)+","+lease("m2", kubetest.Noon))))
}

// TestParseSigningRequests returns those that somebody must approve.
func TestParseSigningRequests(t *testing.T) {
	const spec = `"spec":{"username":"system:node:w1","signerName":"kubernetes.io/kubelet-serving"}`
	list, err := ParseSigningRequests(items(
		`{"metadata":{"name":"csr-new"},`+spec+`}`,
		`{"metadata":{"name":"csr-pending"},`+spec+`,"status":{}}`,
		`{"metadata":{"name":"csr-approved"},`+spec+`,"status":{"conditions":[{"type":"Approved"}]}}`,
		`{"metadata":{"name":"csr-denied"},`+spec+`,"status":{"conditions":[{"type":"Denied"}]}}`,
		`{"metadata":{"name":"$(reboot)"},`+spec+`}`,
		`{"metadata":{"name":"csr-damaged"},"spec":[]}`))
	require.NoError(t, err)
	require.Equal(t, []SigningRequest{{"csr-new", "system:node:w1", "kubernetes.io/kubelet-serving"}, {"csr-pending", "system:node:w1", "kubernetes.io/kubelet-serving"}}, list)
	_, err = ParseSigningRequests([]byte("x"))
	require.Error(t, err)
}

func TestRequestOfNodeForAnotherNodeIsLeftOut(t *testing.T) {
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{Subject: pkix.Name{CommonName: "system:node:w1"}}, kubetest.NewKey(t))
	require.NoError(t, err)
	request := kubetest.B64(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der}))
	for requestor, listed := range map[string]int{"system:node:w1": 1, "system:bootstrap:abcdef": 1, "system:node:m1": 0} {
		list, err := ParseSigningRequests(items(fmt.Sprintf(`{"metadata":{"name":"csr-1"},"spec":{"username":%q,"request":%q}}`, requestor, request)))
		require.NoError(t, err)
		require.Len(t, list, listed, requestor)
	}
}

func TestSigningRequestsPath(t *testing.T) {
	for version, api := range map[Version]string{version(t, "v1.18.20"): "/v1beta1/", version(t, "v1.19.0"): "/v1/", {}: "/v1/"} {
		require.Contains(t, SigningRequestsPath(version), api, version)
	}
}

// TestNodeKubeconfigCommand passes the cluster's configuration to kubeadm if it takes one.
func TestNodeKubeconfigCommand(t *testing.T) {
	const config = "kubectl -n kube-system get configmap kubeadm-config -o jsonpath={.data.ClusterConfiguration} >kubeadm.yaml && "
	const command = "kubeadm kubeconfig user --client-name=system:node:w1 --org=system:nodes --config=kubeadm.yaml >w1.conf"
	require.Equal(t, config+command, NodeKubeconfigCommand(version(t, "v1.34.3"), "w1"))
	require.Equal(t, config+command, NodeKubeconfigCommand(Version{}, "w1"))
	require.Equal(t, "kubeadm alpha kubeconfig user --client-name=system:node:w1 --org=system:nodes >w1.conf", NodeKubeconfigCommand(version(t, "v1.18.20"), "w1"))
}

func TestWhichRequestsAreForServingCertificates(t *testing.T) {
	require.True(t, IsServingRequest(ServingSigner, nil))
	require.True(t, IsServingRequest("", []string{"server auth"}))
	require.False(t, IsServingRequest("", []string{"client auth"}))
	require.False(t, IsServingRequest("example.org/signer", []string{"server auth"}))
}

func TestUnusableObjectsDoNotHideLaterOnes(t *testing.T) {
	longest := strings.Repeat("a", 253)
	named := func(name, rest string) string { return fmt.Sprintf(`{"metadata":{"name":%q},%s}`, name, rest) }
	nodes, err := ParseNodes(nil, items(named(longest+"a", `"spec":{}`), named("*.a", `"spec":{}`), named(longest, `"spec":{}`)))
	require.NoError(t, err)
	require.Len(t, nodes, 1)
	require.Equal(t, longest, nodes[0].Name)

	requests, err := ParseSigningRequests(items(named("a", `"spec":[]`), named("b", `"spec":{},"status":[]`), named("c", `"spec":{}`)))
	require.NoError(t, err)
	require.Equal(t, []SigningRequest{{Name: "c"}}, requests)
}

func TestPathsOfOneNodeEscapeItsName(t *testing.T) {
	require.Equal(t, "/api/v1/nodes?fieldSelector=metadata.name%3Da%26b", NodePath("a&b"))
	require.Equal(t, "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/a%2Fb", NodeLeasePath("a/b"))
}
