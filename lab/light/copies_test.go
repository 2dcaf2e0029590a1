//go:build e2e

package light_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/lab/light"
)

const adminKubectl = "kubectl --kubeconfig /etc/kubernetes/admin.conf "

// etcdClients are a Secret with etcd's CA and a pair, as Calico has it, and a workload that mounts it.
const etcdClients = `cd /etc/kubernetes/pki/etcd
` + adminKubectl + `-n kube-system create secret generic calico-etcd-secrets --from-literal=password=hunter2 \
	--from-file=etcd-ca=ca.crt --from-file=etcd-cert=healthcheck-client.crt --from-file=etcd-key=healthcheck-client.key
` + adminKubectl + `-n kube-system create --validate=false -f - <<'END'
apiVersion: apps/v1
kind: Deployment
metadata: {name: calico}
spec:
  replicas: 2
  selector: {matchLabels: {app: calico}}
  template:
    metadata: {labels: {app: calico}}
    spec:
      terminationGracePeriodSeconds: 0
      automountServiceAccountToken: false
      volumes: [{name: etcd, secret: {secretName: calico-etcd-secrets}}]
      containers: [{name: calico, image: calico}]
END`

// calicoPods plays the kubelet and the pods of that workload. A pod reads the Secret once, when it starts, and
// then asks etcd again and again.
type calicoPods struct {
	t    *testing.T
	host *light.Host

	mu       sync.Mutex
	clients  map[string]*http.Client // These are the pods that run, by their names.
	started  int
	answers  int
	refusals []string
}

func runCalicoPods(t *testing.T, host *light.Host) *calicoPods {
	host.Must(t, etcdClients)
	p := &calicoPods{t: t, host: host, clients: map[string]*http.Client{}}
	var running sync.WaitGroup
	running.Go(func() {
		for t.Context().Err() == nil {
			_ = p.sync(t.Context()) // The API server is restarted now and then.
			p.askEtcd()
			time.Sleep(500 * time.Millisecond)
		}
	})
	t.Cleanup(running.Wait)
	host.Must(t, adminKubectl+"-n kube-system rollout status deployment/calico --timeout=3m")
	return p
}

// api sends a request with the API server's own certificate for kubelets, which is an administrator's.
func (p *calicoPods) api(ctx context.Context, method, path, body string, answer any) error {
	const base = "/etc/kubernetes/pki/apiserver-kubelet-client"
	pair, err := tls.LoadX509KeyPair(p.host.Path(base+".crt"), p.host.Path(base+".key"))
	if err != nil {
		return err
	}
	url := "https://" + p.host.Address + ":6443/api/v1/namespaces/kube-system/" + path
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/merge-patch+json")
	response, err := p.host.Client(&tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{pair}}).Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	return json.NewDecoder(response.Body).Decode(answer)
}

// sync starts the new pods, and forgets those that are gone.
func (p *calicoPods) sync(ctx context.Context) error {
	var pods struct {
		Items []struct{ Metadata struct{ Name string } }
	}
	if err := p.api(ctx, http.MethodGet, "pods?labelSelector=app%3Dcalico", "", &pods); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	clients := map[string]*http.Client{}
	for _, pod := range pods.Items {
		name := pod.Metadata.Name
		if p.clients[name] == nil {
			if err := p.start(ctx, name); err != nil {
				return err
			}
		}
		clients[name] = p.clients[name]
	}
	p.clients = clients
	return nil
}

func (p *calicoPods) start(ctx context.Context, name string) error {
	var secret struct{ Data map[string][]byte }
	if err := p.api(ctx, http.MethodGet, "secrets/calico-etcd-secrets", "", &secret); err != nil {
		return err
	}
	pair, err := tls.X509KeyPair(secret.Data["etcd-cert"], secret.Data["etcd-key"])
	if err != nil {
		p.refusals = append(p.refusals, err.Error())
		return err
	}
	status := fmt.Sprintf(`{"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}],
		"containerStatuses": [{"name": "calico", "state": {"running": {"startedAt": %q}}}]}}`, time.Now().UTC().Format(time.RFC3339))
	if err := p.api(ctx, http.MethodPatch, "pods/"+name+"/status", status, &struct{}{}); err != nil {
		return err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(secret.Data["etcd-ca"])
	p.clients[name] = p.host.Client(&tls.Config{RootCAs: roots, Certificates: []tls.Certificate{pair}})
	p.started++
	return nil
}

func (p *calicoPods) askEtcd() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, client := range p.clients {
		response, err := client.Get("https://127.0.0.1:2379/version")
		if err == nil {
			response.Body.Close()
			p.answers++
		} else if strings.Contains(err.Error(), "tls:") { // Other errors are those of a restart.
			p.refusals = append(p.refusals, err.Error())
		}
	}
}

// requireNeverRefused also requires how many pods have been started so far, and that the present ones are answered.
func (p *calicoPods) requireNeverRefused(started int) {
	p.t.Helper()
	p.mu.Lock()
	p.answers = 0
	p.mu.Unlock()
	p.askEtcd()
	p.mu.Lock()
	defer p.mu.Unlock()
	require.Empty(p.t, p.refusals)
	require.Positive(p.t, p.answers)
	require.Equal(p.t, started, p.started)
}

// exits runs a command line, requires its exit code, and returns what it has printed as one line.
func exits(t *testing.T, host *light.Host, code int, line string) string {
	t.Helper()
	said := host.Must(t, line+" 2>&1; echo exit code $?")
	t.Log(line, "\n", said)
	require.Contains(t, said, fmt.Sprintln("exit code", code))
	return strings.Join(strings.Fields(said), " ")
}

func secretField(t *testing.T, host *light.Host, secret, field string) []byte {
	t.Helper()
	return []byte(host.Must(t, adminKubectl+"get secret "+secret+" -o jsonpath='{.data."+field+"}' | base64 -d"))
}

func TestCopiesFollowARotation(t *testing.T) {
	host := light.Start(t, light.Options{})
	pods := runCalicoPods(t, host)
	host.Must(t, adminKubectl+"create secret generic ci --from-file=config=/etc/kubernetes/admin.conf")
	const calico = "-n kube-system calico-etcd-secrets"
	oldKey := secretField(t, host, calico, "etcd-key")

	said := exits(t, host, 3, "certbook run rotate-ca --yes")
	require.Contains(t, said, "the stage sign would break copies of certificates in: Secret kube-system/calico-etcd-secrets;")

	const rotate = "certbook run rotate-ca --yes --set 'update_copies=[kube-system/calico-etcd-secrets]'"
	said = exits(t, host, 0, strings.Replace(rotate, "run rotate-ca --yes", "plan rotate-ca", 1))
	require.Contains(t, said, "Secret default/ci (config)")
	require.Contains(t, said, "Deployment kube-system/calico")
	exits(t, host, 3, rotate)
	pods.requireNeverRefused(6)

	require.Contains(t, exits(t, host, 3, rotate+" --set stage=drop"), "the stage drop would break copies of certificates in: Secret default/ci;")
	exits(t, host, 0, "certbook run rotate-ca --yes --set stage=drop --set 'update_copies=[kube-system/*, default/ci]'")
	pods.requireNeverRefused(8)
	require.Equal(t, bytes.TrimSpace(host.Read(t, "/etc/kubernetes/pki/etcd/ca.crt")), bytes.TrimSpace(secretField(t, host, calico, "etcd-ca")))
	host.Write(t, "/root/ci.conf", secretField(t, host, "ci", "config"))
	host.Must(t, "kubectl --kubeconfig /root/ci.conf get nodes")

	newKey := secretField(t, host, calico, "etcd-key")
	require.NotEqual(t, oldKey, newKey)
	logs := host.Must(t, "find /var /root -name '*.jsonl' -exec cat {} +")
	require.Contains(t, logs, "calico-etcd-secrets")
	for _, secret := range []string{"hunter2", strings.Fields(string(oldKey))[5], strings.Fields(string(newKey))[4]} {
		require.NotContains(t, logs, secret)
	}
}

func TestCopiesFollowTheWayBackAndAnExtension(t *testing.T) {
	host := light.Start(t, light.Options{})
	pods := runCalicoPods(t, host)
	const arguments = " --yes --set 'cas=[etcd-ca]' --set 'update_copies=[kube-system/calico-etcd-secrets]'"
	requireCopyOfCA := func() {
		copied := secretField(t, host, "-n kube-system calico-etcd-secrets", "etcd-ca")
		require.Equal(t, bytes.TrimSpace(host.Read(t, "/etc/kubernetes/pki/etcd/ca.crt")), bytes.TrimSpace(copied))
	}
	exits(t, host, 3, "certbook run rotate-ca"+arguments)
	exits(t, host, 0, "certbook run rotate-ca --set stage=back"+arguments)
	pods.requireNeverRefused(10)
	requireCopyOfCA()

	said := exits(t, host, 3, "certbook run extend-ca --yes --set 'cas=[etcd-ca]' --set ca_validity=7300d")
	require.Contains(t, said, "Secret kube-system/calico-etcd-secrets (etcd-ca) has a certificate of the etcd-ca that ends on")
	exits(t, host, 0, "certbook run extend-ca --set ca_validity=7300d"+arguments)
	pods.requireNeverRefused(12)
	requireCopyOfCA()
}

func TestDropWithoutRestartsSaysToRestart(t *testing.T) {
	host := light.Start(t, light.Options{})
	// kube-controller-manager creates this ConfigMap once it is the leader.
	// The ConfigMap must exist before the rotation, or the test would not show that the last stage waits for its update.
	const readForPods = adminKubectl + `get configmap kube-root-ca.crt -o jsonpath='{.data.ca\.crt}'`
	isPublished := func() bool { return host.Run(t, readForPods).Code == 0 }
	require.True(t, within(longestStart, isPublished), "kube-controller-manager has not created kube-root-ca.crt")

	const rotate = "certbook run rotate-ca --yes --set 'cas=[ca]' --set restart=none --set stage="
	said := ""
	for _, stage := range []string{"trust", "sign", "drop"} {
		said = exits(t, host, 3, rotate+stage)
		host.Must(t, "systemctl restart kubelet")
		host.Restart(t, "kube-apiserver", "kube-controller-manager", "kube-scheduler")
		host.AwaitHealthy(t)
	}
	require.Contains(t, said, "pods get the previous CAs until kube-controller-manager restarts")
	exits(t, host, 0, rotate+"drop")
	forPods := host.Must(t, readForPods)
	require.Equal(t, 1, strings.Count(forPods, "BEGIN CERTIFICATE"))
}

func TestUsersOfTokensAreNamed(t *testing.T) {
	host := light.Start(t, light.Options{})
	host.Must(t, `k() { `+adminKubectl+`-n kube-system "$@"; }
k create serviceaccount argocd-manager
k create clusterrolebinding argocd-manager-role-binding --clusterrole=cluster-admin --serviceaccount=kube-system:argocd-manager
for account in argocd-manager job-controller; do
	k create --validate=false -f - <<END
{apiVersion: v1, kind: Secret, type: kubernetes.io/service-account-token,
 metadata: {name: $account-token-x7k2p, annotations: {kubernetes.io/service-account.name: $account}}}
END
done
sed -i 's|--service-account-issuer=.*|--service-account-issuer=https://oidc.example|' /etc/kubernetes/manifests/kube-apiserver.yaml`)
	host.Restart(t, "kube-apiserver")
	host.AwaitHealthy(t)

	said := exits(t, host, 3, "certbook run rotate-sa-key --yes")
	require.Contains(t, said, `the issuer "https://oidc.example" suggests`)
	require.Contains(t, said, "is at stage 1 of 3")
	require.Equal(t, 2, strings.Count(host.Must(t, adminKubectl+"get --raw /openid/v1/jwks"), `"kid"`))

	said = exits(t, host, 3, "certbook run rotate-sa-key --yes")
	require.Contains(t, said, "is at stage 2 of 3")
	require.Contains(t, said, "kube-system/argocd-manager-token-x7k2p")
	require.NotContains(t, said, "job-controller")
}
