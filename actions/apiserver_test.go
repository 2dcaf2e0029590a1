//go:build full

package actions_test

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"

	"certbook/actions"
	"certbook/actions/access"
	"certbook/actions/node/nodetest"
	"certbook/engine"
	"certbook/engine/host"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
	"gopkg.in/yaml.v3"
)

// realMaster is a tree of kubeadm with a real API server, and its kubectl.
type realMaster struct {
	engine.Host
	api kubeadm.API
	dir string
}

// TestWithRealAPIServer has kubectl judge kubeconfigs and approvals. CERTBOOK_KUBERNETES names another
// version, such as 1.20.3.
func TestWithRealAPIServer(t *testing.T) {
	version := cmp.Or(os.Getenv("CERTBOOK_KUBERNETES"), "1.34.3")
	tree := kubeadm.Layout(t, kubeadm.Options{Version: "1.34.3", ECDSA: true, KubeletEmbedded: true})
	api := tree.StartAPI(t, version)
	h, err := host.Local(t.Context(), host.LocalOptions{Root: tree.Root})
	require.NoError(t, err)
	defer h.Close()
	m := realMaster{h, api, t.TempDir()}
	t.Run("kubeconfigs", m.kubeconfigs)
	t.Run("approvals", m.approvals)
}

// sh runs a script in the test's directory, in which k is kubectl with the file config.
func (m realMaster) sh(t *testing.T, script string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", append([]string{"-ec", `k() { "$0" --kubeconfig config "$@"; }; ` + script, m.api.Kubectl}, args...)...)
	cmd.Dir, cmd.Env = m.dir, append(os.Environ(), "HOME="+m.dir, "NO_PROXY=*")
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return string(out)
}

func (m realMaster) kubeconfigs(t *testing.T) {
	update := func(r access.Request) {
		r.Files = []string{m.dir + "/config"}
		res := nodetest.RunStep(t, access.Spec(r).New(engine.Workspace{}).(engine.Applier), m)
		require.Empty(t, res.Findings)
		require.NotEmpty(t, res.Done[0].After["accepted_by"])
	}
	m.sh(t, "k config set-credentials other --token=unchanged") // with lists that are null
	update(access.Request{})
	require.Contains(t, m.sh(t, "k get --raw /api/v1/namespaces"), "kube-node-lease")
	update(access.Request{User: "jane", Groups: []string{"dev"}, Validity: time.Hour, Context: "no"}) // which YAML 1.1 takes for false
	require.Contains(t, m.sh(t, "! k --context no get --raw /api/v1/namespaces"), `User "jane" cannot list`)
	update(access.Request{User: "jane", Groups: []string{"dev", "kubeadm:cluster-admins"}})
	require.Contains(t, m.sh(t, "k --context no get --raw /api/v1/namespaces"), "kube-node-lease")
	require.Contains(t, m.sh(t, "k config view --raw"), "token: unchanged")
}

// wholeHost passes for a host without a root directory, on which actions ask no API.
type wholeHost struct{ realMaster }

func (wholeHost) Path(path string) string { return path }

func (m wholeHost) Exec(ctx context.Context, c engine.Command) (engine.Output, error) {
	c.Argv = slices.Concat([]string{m.api.Kubectl, "--kubeconfig", m.Host.Path(c.Argv[2])}, c.Argv[3:])
	return m.Host.Exec(ctx, c)
}

func (m wholeHost) Query(ctx context.Context, c engine.Command) (engine.Output, error) {
	return m.Exec(ctx, c)
}

func (m realMaster) approvals(t *testing.T) {
	m.sh(t, `sed "s|server: .*|server: https://$2:6443|" "$1" >config
		openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=w1 -keyout key -out crt`, m.Path("/etc/kubernetes/super-admin.conf"), m.api.Address)
	pair, err := tls.LoadX509KeyPair(m.dir+"/crt", m.dir+"/key")
	require.NoError(t, err)
	listener, err := net.Listen("tcp", "127.0.0.2:0") // admin.conf has the first loopback address
	require.NoError(t, err)
	kubelet := &httptest.Server{Listener: listener, Config: &http.Server{}, TLS: &tls.Config{Certificates: []tls.Certificate{pair}}}
	kubelet.StartTLS()
	defer kubelet.Close()
	require.NoError(t, m.api.Send("POST", "/api/v1/nodes", fmt.Sprintf(`{"metadata": {"name": "w1"}, "status": {"daemonEndpoints": {"kubeletEndpoint": {"Port": %d}},
		"addresses": [{"type": "InternalIP", "address": "127.0.0.2"}, {"type": "Hostname", "address": "w1"}]}}`, kubelet.Listener.Addr().(*net.TCPAddr).Port)))
	for name, more := range map[string]string{"exact": "", "more": ",DNS:other.example"} {
		request := m.sh(t, `openssl req -new -key key -subj /O=system:nodes/CN=system:node:w1 -addext "subjectAltName=DNS:w1,IP:127.0.0.2$1"`, more)
		m.sh(t, `printf %s "$1" | k --as system:node:w1 --as-group system:nodes --as-group system:masters create --validate=false --raw /apis/certificates.k8s.io/v1/certificatesigningrequests -f -`,
			fmt.Sprintf(`{"apiVersion": "certificates.k8s.io/v1", "kind": "CertificateSigningRequest", "metadata": {"name": %q}, "spec": {"signerName": "kubernetes.io/kubelet-serving",
			"usages": ["digital signature", "key encipherment", "server auth"], "request": %q}}`, name, base64.StdEncoding.EncodeToString([]byte(request))))
	}
	approve := func() engine.Applier {
		a := actions.Registry(actions.Context{})["approve-kubelets"].New(engine.Workspace{Run: "run"})
		require.NoError(t, yaml.Unmarshal(fmt.Appendf(nil, "{kubelets: [{host: w1, node: w1, names: [w1, 127.0.0.2]}], wait: %d}", int64(time.Minute)), a))
		return a.(engine.Applier)
	}
	res, err := approve().Check(t.Context(), wholeHost{m})
	require.NoError(t, err)
	require.Len(t, res.Changes, 1, "%v", res.Findings)
	res = nodetest.RunStep(t, approve(), wholeHost{m})
	require.Len(t, res.Findings, 1)
	require.Contains(t, res.Findings[0].What, "other.example")
	require.NotEmpty(t, res.Done[0].After["serial"])
	require.Regexp(t, `exact .* Approved\nmore .* Pending\n`, m.sh(t, "k get csr"))
	nodetest.RequireClean(t, approve(), wholeHost{m})
}
