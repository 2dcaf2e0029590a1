package kubelets

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"certbook/actions/kube"
	"certbook/actions/kube/kubetest"
	"certbook/actions/node/nodetest"
	"certbook/engine"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// scene is a cluster in which the kubelet of w1 asks for a certificate.
type scene struct {
	csr      x509.CertificateRequest
	request  request
	node     []string // its addresses
	kubelets []kubelet
	earlier  []request
}

func newScene() *scene {
	s := &scene{
		csr:      x509.CertificateRequest{Subject: pkix.Name{CommonName: "system:node:w1", Organization: []string{"system:nodes"}}},
		kubelets: []kubelet{{Host: "host1", Node: "w1"}},
	}
	s.request.Metadata.Name, s.request.Metadata.UID, s.request.Metadata.Created = "csr-last", "uid-1", kubetest.Noon
	s.request.Spec.SignerName, s.request.Spec.Username = kube.ServingSigner, "system:node:w1"
	s.request.Spec.Usages, s.request.Spec.Groups = []string{"digital signature", "server auth"}, []string{"system:nodes", "system:authenticated"}
	s.claims("w1", "10.0.0.7", "fd00::7")
	return s
}

// asks adds names to the request only.
func (s *scene) asks(names ...string) {
	for _, name := range names {
		if ip := net.ParseIP(name); ip != nil {
			s.csr.IPAddresses = append(s.csr.IPAddresses, ip)
		} else {
			s.csr.DNSNames = append(s.csr.DNSNames, name)
		}
	}
}

// claims adds names to the request, the Node and the host.
func (s *scene) claims(names ...string) {
	s.asks(names...)
	s.node, s.kubelets[0].Names = append(s.node, names...), append(s.kubelets[0].Names, names...)
}

// master returns a master of the scene, and the approvals that it has sent. The kubelet serves its
// certificate after the first.
func (s *scene) master(t *testing.T) (*nodetest.FakeNode, *[]string) {
	t.Helper()
	n, ca, key := nodetest.Cluster(t, "crictl"), kubetest.NewCA(t, "kubernetes"), kubetest.NewKey(t)
	api := kubetest.Leaf(t, "kube-apiserver")
	api.DNSNames, api.IPAddresses = []string{"kubernetes.default"}, []net.IP{net.ParseIP("10.0.0.100")}
	n.Put("/etc/kubernetes/pki/apiserver.crt", kubetest.Issue(t, ca, api).PEM())
	der, err := x509.CreateCertificateRequest(rand.Reader, &s.csr, key)
	require.NoError(t, err)
	all := append(slices.Clone(s.earlier), s.request)
	for i := range all {
		all[i].Spec.Request = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der})
	}
	var addresses []string
	for _, a := range s.node {
		addresses = append(addresses, fmt.Sprintf(`{"type": %q, "address": %q}`, map[bool]string{true: "Hostname", false: "InternalIP"}[net.ParseIP(a) == nil], a))
	}
	n.API[kube.NodesPath] = `{"items": [{"metadata": {"name": "w1"}, "status": {"addresses": [` + strings.Join(addresses, ",") + `]}},
		{"metadata": {"name": "w2"}, "status": {"addresses": [{"type": "InternalIP", "address": "10.0.0.8"}]}}]}`
	list := func() {
		text, err := json.Marshal(map[string]any{"items": all})
		require.NoError(t, err)
		n.API[kube.SigningRequestsPath(kube.Version{})] = string(text)
	}
	list()
	served, sent := kubetest.Issue(t, ca, kubetest.Leaf(t, "old")), new([]string)
	n.Serve("10.0.0.7:10250", func() ([][]byte, error) { return [][]byte{served.Cert.Raw}, nil })
	n.HandleFunc(func(c engine.Command) bool { return slices.Contains(c.Argv, "replace") }, func(_ context.Context, c engine.Command) (engine.Output, error) {
		*sent = append(*sent, c.Argv[slices.Index(c.Argv, "--raw")+1])
		require.NoError(t, json.Unmarshal(c.Stdin, &all[len(all)-1]))
		require.Equal(t, "uid-1", all[len(all)-1].Metadata.UID)
		served = kubetest.Sign(t, kubetest.Leaf(t, "system:node:w1"), &ca, key)
		list()
		return engine.Output{}, nil
	})
	return n, sent
}

func TestApproves(t *testing.T) {
	s := newScene()
	abandoned := s.request
	abandoned.Metadata.Name, abandoned.Metadata.Created = "csr-abandoned", kubetest.Noon.Add(-15*time.Minute)
	s.earlier = []request{abandoned}
	n, sent := s.master(t)
	res := nodetest.RunStep(t, &approveKubelets{Kubelets: s.kubelets, Wait: schema.Duration(time.Minute)}, n)
	require.Equal(t, []string{"/apis/certificates.k8s.io/v1/certificatesigningrequests/csr-last/approval"}, *sent)
	require.Empty(t, res.Findings)
	require.NotEmpty(t, res.Done[0].After["serial"])
	nodetest.RequireClean(t, &approveKubelets{Kubelets: s.kubelets}, n)

	s.request, s.earlier, s.kubelets[0].Written = abandoned, nil, kubetest.Noon.Format(time.RFC3339)
	n, _ = s.master(t)
	nodetest.RequireClean(t, &approveKubelets{Kubelets: s.kubelets}, n) // the cluster has removed the approved one
}

func TestApprovedButNotServed(t *testing.T) {
	s := newScene()
	n, _ := s.master(t)
	n.Handle("kubectl", func(_ context.Context, c engine.Command) (engine.Output, error) { // nobody signs
		return engine.Output{Stdout: []byte(n.API[c.Argv[len(c.Argv)-1]])}, nil
	})
	res := nodetest.RunStep(t, &approveKubelets{Kubelets: s.kubelets}, n)
	require.Len(t, res.Findings, 1)
	require.Contains(t, res.Findings[0].What, "does not see these kubelets serve the new certificate: w1")
}

func TestRefuses(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*scene)
		why    string
	}{
		"a person asks":          {func(s *scene) { s.request.Spec.Username = "w1" }, "its requester is no node"},
		"not in the group":       {func(s *scene) { s.request.Spec.Groups = nil }, "its requester is no node"},
		"not in the inventory":   {func(s *scene) { s.kubelets = nil }, "no host of this run"},
		"two hosts":              {func(s *scene) { s.kubelets = append(s.kubelets, kubelet{Host: "twin", Node: "w1"}) }, "host1 and twin both"},
		"for another node":       {func(s *scene) { s.csr.Subject.CommonName = "system:node:w2" }, `it is for "CN=system:node:w2`},
		"another group":          {func(s *scene) { s.csr.Subject.Organization = []string{"system:masters"} }, "it is for"},
		"more in the subject":    {func(s *scene) { s.csr.Subject.Country = []string{"KR"} }, "it is for"},
		"also a client":          {func(s *scene) { s.request.Spec.Usages = append(s.request.Spec.Usages, "client auth") }, "other usages"},
		"an e-mail address":      {func(s *scene) { s.csr.EmailAddresses = []string{"a@example.com"} }, "other usages"},
		"one more name":          {func(s *scene) { s.asks("other.example") }, "but the node has 10.0.0.7, fd00::7, w1"},
		"one more address":       {func(s *scene) { s.asks("10.0.0.9") }, "but the node has"},
		"one less":               {func(s *scene) { s.csr.IPAddresses = s.csr.IPAddresses[:1] }, "but the node has"},
		"only the Node has it":   {func(s *scene) { s.asks("10.0.0.9"); s.node = append(s.node, "10.0.0.9") }, `"10.0.0.9" is no name or address of the host host1`},
		"the virtual address":    {func(s *scene) { s.claims("10.0.0.100") }, "of the API"},
		"a name of the API":      {func(s *scene) { s.claims("kubernetes.default") }, "of the API"},
		"another node's address": {func(s *scene) { s.claims("10.0.0.8") }, "several nodes"},
		"a CA": {func(s *scene) {
			s.csr.ExtraExtensions = []pkix.Extension{{Id: asn1.ObjectIdentifier{2, 5, 29, 19}, Value: []byte{0x30, 3, 1, 1, 0xff}}}
		}, "other usages"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene()
			c.change(s)
			n, _ := s.master(t)
			res, err := (&approveKubelets{Kubelets: s.kubelets}).Check(t.Context(), n)
			require.NoError(t, err)
			require.Empty(t, res.Changes)
			require.Len(t, res.Findings, 1)
			require.Contains(t, res.Findings[0].What, c.why)
		})
	}
}

func TestReadKubelet(t *testing.T) {
	n := nodetest.NewNode(t)
	read := func() []kubelet {
		res, err := (&readKubelet{Host: "m1", Address: "ops@M1.example:2222", Master: true}).Check(t.Context(), n)
		require.NoError(t, err)
		return res.Outputs.(reading).Kubelets
	}
	n.Put("/var/lib/kubelet/kubeadm-flags.env", []byte(`KUBELET_KUBEADM_ARGS="--hostname-override=node-a"`))
	require.Empty(t, read(), "without serverTLSBootstrap")

	n.Put("/var/lib/kubelet/config.yaml", []byte("serverTLSBootstrap: true\n"))
	n.Put("/etc/hostname", []byte("webhook.kube-system.svc\n"))
	n.Handle("ip", func(context.Context, engine.Command) (engine.Output, error) {
		return engine.Output{Stdout: []byte(`1: lo    inet 127.0.0.1/8 scope host lo\       valid_lft forever preferred_lft forever
2: eth0    inet 172.30.0.11/24 brd 172.30.0.255 scope global eth0\       valid_lft forever preferred_lft forever
2: eth0    inet6 fd00::7/64 scope global \       valid_lft forever preferred_lft forever
2: eth0    inet6 fe80::1/64 scope link \       valid_lft forever preferred_lft forever
3: kube-ipvs0    inet 10.96.0.10/32 scope global kube-ipvs0\       valid_lft forever preferred_lft forever
`)}, nil
	})
	require.Equal(t, []kubelet{{Host: "m1", Node: "node-a", Names: []string{"node-a", "172.30.0.11", "fd00::7", "m1.example"}, API: []string{"node-a", "172.30.0.11"}}}, read())
}
