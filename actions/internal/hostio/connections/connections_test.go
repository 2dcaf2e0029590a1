package connections

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"certbook/actions/internal/model/codes"
	"certbook/actions/internal/model/connection"
	"certbook/actions/internal/model/trust"
	"certbook/actions/kube"
	"certbook/actions/kube/kubetest"
	"certbook/actions/node"
	"certbook/actions/node/nodetest"
	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// site is a node in a directory, and a TLS server that stands for its API server.
type site struct {
	*testing.T
	probe   engine.Probe
	at      func(string) string
	ca      kubetest.Signer
	address string

	mu      sync.Mutex
	answers map[string]answer // by path; any other path is found
	seen    []string          // the token or the user of each request
}

type answer struct {
	status int
	body   string
}

const reviewPath = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews"

// issue returns a certificate that is valid by the clock of this machine, which openssl uses.
func issue(t *testing.T, ca *kubetest.Signer, name string) kubetest.Signer {
	template := kubetest.Leaf(t, name)
	template.NotBefore, template.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	template.DNSNames, template.ExtKeyUsage = []string{name}, nil
	if ca == nil {
		template.IsCA, template.KeyUsage = true, x509.KeyUsageCertSign
	}
	return kubetest.Sign(t, template, ca, kubetest.NewKey(t))
}

// newSite starts a server whose certificate has a name.
func newSite(t *testing.T, serverName string) *site {
	s := &site{T: t, ca: issue(t, nil, "kubernetes"), answers: map[string]answer{reviewPath: {201, `{"status":{"allowed":true}}`}}}
	s.probe, s.at = nodetest.TempHost(t)
	served := issue(t, &s.ca, serverName)
	server := httptest.NewUnstartedServer(s)
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.TLS = &tls.Config{ClientAuth: tls.RequestClientCert, Certificates: []tls.Certificate{{Certificate: [][]byte{served.Cert.Raw}, PrivateKey: served.Key}}}
	server.StartTLS()
	t.Cleanup(server.Close)
	s.address = strings.TrimPrefix(server.URL, "https://")

	s.put("/etc/kubernetes/pki/ca.crt", string(s.ca.PEM()))
	s.put("/etc/kubernetes/kubelet.conf", s.kubeconfigOf("system:node:w1"))
	return s
}

func (s *site) kubeconfigOf(user string) string {
	client := issue(s.T, &s.ca, user)
	return string(kubetest.Kubeconfig("https://"+s.address, s.ca, client, kubetest.B64(client.KeyPEM(s))))
}

// ServeHTTP refuses the tokens that begin with "old".
func (s *site) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	client := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
	for _, c := range r.TLS.PeerCertificates {
		client = c.Subject.CommonName
	}
	s.seen = append(s.seen, client)
	if a, exists := s.answers[r.URL.Path]; exists {
		w.WriteHeader(a.status)
		fmt.Fprint(w, a.body)
	} else if strings.HasPrefix(client, "old") {
		w.WriteHeader(http.StatusUnauthorized)
	}
}

func (s *site) put(file, text string) { nodetest.Put(s.T, s.at(file), text, 0o600) }

func (s *site) host() host {
	layout, err := node.Survey(s.Context(), s.probe)
	require.NoError(s, err)
	return host{probe: s.probe, layout: layout, found: kube.Inventory(layout, nil), now: time.Now()}
}

// addPod gives the node a pod with a token in a volume, and returns the control group of its process.
func (s *site) addPod(name, volume, token string, ca kubetest.Signer) (cgroup string) {
	number := len(name)
	uid := fmt.Sprintf("%08d-1111-2222-3333-444444444444", number)
	dir := "/var/lib/kubelet/pods/" + uid + "/volumes/kubernetes.io~" + volume
	s.put(dir+"/token", token)
	s.put(dir+"/ca.crt", string(ca.PEM()))
	s.put("/var/log/pods/shop_"+name+"_"+uid+"/0.log", "")
	cgroup = fmt.Sprintf("/proc/%d/cgroup", number)
	s.put(cgroup, "0::/kubepods.slice/kubepods-pod"+strings.ReplaceAll(uid, "-", "_")+".slice/cri.scope\n")
	return s.at(cgroup)
}

func (s *site) pluginKubeconfig(ca kubetest.Signer, token string) string {
	return fmt.Sprintf("kind: Config\nclusters:\n- name: a\n  cluster:\n    certificate-authority-data: %q\nusers:\n- name: b\n  user:\n    token: %q\n", kubetest.B64(ca.PEM()), token)
}

func TestTokens(t *testing.T) {
	s := newSite(t, "kubernetes.default.svc")
	other := issue(t, nil, "kubernetes")
	const usual = "projected/kube-api-access-abcde"
	s.addPod("ok", usual, "good", s.ca) // The names have different lengths, from which the pods get their UIDs.
	s.addPod("web", usual, "old.web", s.ca)
	s.addPod("vault", "projected/vault", "old.audience", s.ca)
	s.addPod("legacy", "secret/default-token-abcde", "old.legacy", s.ca)
	s.addPod("foreign", "secret/argo-token-abcde", "old.foreign", other)
	require.NoError(t, os.Remove(s.addPod("finished", usual, "old.finished", s.ca)))
	s.addPod("distrusts", usual, "good", other)
	s.addPod("calico-node-abcde", usual, "good", s.ca)
	s.put("/etc/cni/net.d/calico-kubeconfig", s.pluginKubeconfig(s.ca, "old.calico"))
	s.put("/etc/cni/net.d/other.d/other.kubeconfig", s.pluginKubeconfig(other, "old.other"))

	findings, untried := connection.Judge(s.host().tryTokens(t.Context()))
	require.Len(t, untried, 1)
	require.Contains(t, untried[0].Why, "other.kubeconfig")
	require.Len(t, findings, 4)
	require.Regexp(t, `\(Unauthorized\).*: shop/web$`, findings[0].What)
	require.Contains(t, findings[0].Cure, "'systemctl restart kubelet' on w1")
	require.Regexp(t, `unknown authority\): shop/distrusts$`, findings[1].What)
	require.Contains(t, findings[2].Cure, "'kubectl -n shop delete secret default-token-abcde --ignore-not-found; kubectl -n shop delete pod legacy'")
	require.Contains(t, findings[3].Cure, "'kubectl -n shop delete pod calico-node-abcde'")
	require.NotContains(t, fmt.Sprint(findings), "old.")
	require.ElementsMatch(t, []string{"", "good", "old.web", "old.finished", "good", "good", "old.legacy", "old.calico", ""}, s.seen,
		"a token for another audience or cluster is shown to nobody")
}

func TestTokensAreOnlyShownToTheAPIServer(t *testing.T) {
	otherName, otherCA := newSite(t, "a-kubelet"), newSite(t, "kubernetes.default.svc")
	otherCA.ca = issue(t, nil, "kubernetes")
	otherCA.put("/etc/kubernetes/pki/ca.crt", string(otherCA.ca.PEM()))
	for _, s := range []*site{otherName, otherCA} {
		s.addPod("web", "projected/kube-api-access-abcde", "old.web", s.ca)
		findings, untried := connection.Judge(s.host().tryTokens(t.Context()))
		require.Empty(t, s.seen)
		require.Empty(t, findings)
		require.Len(t, untried, 1)
	}
}

func TestServerThatIsNotReadyRefusesNoToken(t *testing.T) {
	s := newSite(t, "kubernetes.default.svc")
	s.answers["/readyz"] = answer{500, "[-]etcd failed"}
	s.addPod("web", "projected/kube-api-access-abcde", "old.web", s.ca)
	findings, untried := connection.Judge(s.host().tryTokens(t.Context()))
	require.Empty(t, findings)
	require.Equal(t, []trust.Untried{{What: "the tokens of pods", Why: "w1: the API server is not ready"}}, untried)
}

// newMaster returns a site whose admin.conf has the key of another user before that of the administrator.
func newMaster(t *testing.T) *site {
	s := newSite(t, "kubernetes.default.svc")
	s.put("/etc/kubernetes/pki/apiserver.key", "")
	_, stranger, _ := strings.Cut(s.kubeconfigOf("stranger"), "users:\n")
	s.put("/etc/kubernetes/admin.conf", strings.Replace(s.kubeconfigOf("kubernetes-admin"), "users:\n", "users:\n"+stranger, 1))
	return s
}

func TestAdmin(t *testing.T) {
	denied := answer{201, `{"status":{"allowed":false}}`}
	for name, c := range map[string]struct {
		ready, review answer
		want          string
	}{
		"allowed":         {answer{status: 200}, answer{201, `{"status":{"allowed":true}}`}, ""},
		"without binding": {answer{status: 200}, denied, "auth reconcile"},
		"starting":        {answer{status: 500}, denied, ""},
		"without rules":   {answer{status: 403}, answer{403, `{"status":"Failure"}`}, ""},
		"unknown":         {answer{status: 401}, answer{status: 401}, "--client-ca-file"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newMaster(t)
			s.answers["/readyz"], s.answers[reviewPath] = c.ready, c.review
			findings := s.host().whyAdminFails(t.Context())
			require.Equal(t, []string{"kubernetes-admin", "kubernetes-admin"}, s.seen)
			if c.want == "" {
				require.Empty(t, findings)
				return
			}
			require.Equal(t, codes.AdminRefused, findings[0].Code)
			require.Contains(t, findings[0].Cure, c.want)
		})
	}
}

func TestAggregatedAPIs(t *testing.T) {
	s := newMaster(t)
	proxy := issue(t, &s.ca, "front-proxy-client")
	s.put("/etc/kubernetes/pki/front-proxy-client.crt", string(proxy.PEM()))
	s.put("/etc/kubernetes/pki/front-proxy-client.key", string(proxy.KeyPEM(t)))
	refused := "failing or missing response from x: bad status from https://" + s.address + "/apis/a/v1: 401"
	var items []string
	for _, api := range []struct {
		group, whyUnavailable string
		answer                answer
	}{
		{"works", "", answer{status: 200}},
		{"strict", "", answer{403, "forbidden for kubernetes-admin"}},
		{"repaired", refused, answer{status: 200}},
		{"refuses", refused, answer{status: 401}},
		{"distrusted", "", answer{503, `{"message":"error trying to reach service: x509: certificate signed by unknown authority"}`}},
		{"down", "endpoints have no addresses", answer{503, "service unavailable"}},
	} {
		s.answers["/apis/"+api.group+"/v1"] = api.answer
		available := map[bool]string{true: "True", false: "False"}[api.whyUnavailable == ""]
		items = append(items, fmt.Sprintf(`{"metadata":{"name":"v1.%s"},"spec":{"group":%[1]q,"version":"v1","service":{"namespace":"n","name":%[1]q}},`+
			`"status":{"conditions":[{"type":"Available","status":%q,"message":%q}]}}`, api.group, available, api.whyUnavailable))
	}
	s.answers["/apis/apiregistration.k8s.io/v1/apiservices"] = answer{200, `{"items":[{"spec":{"group":"local"}},` + strings.Join(items, ",") + `]}`}

	findings, untried := connection.Judge(s.host().tryAPIServer(t.Context()))
	require.Len(t, findings, 2)
	require.Contains(t, findings[0].What, "v1.refuses (Unauthorized)")
	require.Contains(t, findings[1].Cure, "distrusted.n.svc")
	require.Equal(t, []trust.Untried{{What: "an aggregated API", Why: "v1.down: endpoints have no addresses"}}, untried)
	require.Contains(t, s.seen, "front-proxy-client")
}

func TestMastersOnlyShareATrialIfTheirFlagsAreEqual(t *testing.T) {
	flags := func(address string, more ...string) string {
		s := newMaster(t)
		command := append([]string{"kube-apiserver", "--advertise-address=" + address, "--etcd-servers=https://" + address + ":2379"}, more...)
		s.put("/etc/kubernetes/manifests/kube-apiserver.yaml", "apiVersion: v1\nkind: Pod\nmetadata: {name: kube-apiserver}\n"+
			"spec: {containers: [{name: kube-apiserver, command: ["+strings.Join(command, ", ")+"]}]}\n")
		return s.host().flagsOfAPIServer()
	}
	const services = "--service-cluster-ip-range=192.0.2.128/25" // It begins with the address of one master.
	require.Equal(t, flags("192.0.2.1", services), flags("192.0.2.2", services))
	require.NotEqual(t, flags("192.0.2.1"), flags("192.0.2.2", "--kubelet-certificate-authority=/etc/kubernetes/pki/ca.crt"))
}
