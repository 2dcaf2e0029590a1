//go:build e2e

package e2e_test

import (
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/actions/kube/kubetest"
	"certbook/lab/cluster"
)

// webhookBehindService takes a number, a port, a caBundle and the server's address. It only judges ConfigMaps with its number in a label.
const webhookBehindService = `---
apiVersion: v1
kind: Service
metadata: {name: hook-%[1]d, namespace: default}
spec: {clusterIP: 10.96.99.%[1]d, ports: [{port: %[2]d}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: hook-%[1]d, namespace: default, labels: {kubernetes.io/service-name: hook-%[1]d}}
addressType: IPv4
endpoints: [{addresses: [%[4]s]}]
ports: [{name: "", port: %[2]d}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: hook-%[1]d}
webhooks:
- name: hook-%[1]d.lab.test
  clientConfig: {service: {namespace: default, name: hook-%[1]d, port: %[2]d}, caBundle: %[3]s}
  rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [configmaps]}]
  objectSelector: {matchLabels: {hook: "%[1]d"}}
  failurePolicy: Fail
  timeoutSeconds: 2
  sideEffects: None
  admissionReviewVersions: [v1]
`

// TestWhatFailsWasAnnounced renews certificates that end in minutes, and waits for that end. A copy on the controller,
// a copy in a Secret and a webhook must then fail, as the renewal has said, and nothing else.
func TestWhatFailsWasAnnounced(t *testing.T) {
	on(t, cluster.Options{Life: true})
	const kubectl = "kubectl --kubeconfig /etc/kubernetes/admin.conf "
	master, runs := lab.Nodes[0], filepath.Join(t.TempDir(), "runs")
	says := func(want int, args ...string) string {
		t.Helper()
		if args[0] != "status" && args[0] != "report" {
			args = append(args, "-i", lab.Path("inventory.yaml"))
		}
		code, stdout, stderr, _ := call(t, append(args, "--run-dir", runs)...)
		t.Logf("certbook %s: exit code %d\n%.6000s\n%.6000s", args[0], code, stdout, stderr)
		assert.Equal(t, want, code, "the exit code of certbook %s", args[0])
		return strings.Join(strings.Fields(stdout), " ")
	}

	without := timeOfCheck(t)
	addWebhooks(t, 1, 20, 9443, time.Now().AddDate(1, 0, 0))
	with := timeOfCheck(t)
	figures(t, "a healthy check takes %.2f s, and %.2f s with 20 webhooks (%+.0f%%)", without, with, 100*(with/without-1))
	assert.NotContains(t, says(0, "check", "--all"), "webhook", "all are tried, and none is named")

	end := time.Now().Add(4 * time.Minute).UTC().Truncate(time.Second)
	redate(t, dates{end: end}, controlPlane, lab.Nodes...)
	addWebhooks(t, 21, 21, 9444, end)
	onController := filepath.Join(t.TempDir(), "copy.conf")
	require.NoError(t, os.WriteFile(onController, []byte(shell(t, master, "cat /etc/kubernetes/admin.conf")), 0o600))
	shell(t, master, kubectl+"create secret generic ci --from-file=config=/etc/kubernetes/admin.conf")

	summary := says(attention, "run", "--yes")
	copies := "copied from the old admin.conf, super-admin.conf expire on " + end.Format("2 Jan 2006, 15:04 UTC")
	minute := end.Format("2006-01-02 15:04 UTC")
	secret := "Secret default/ci has a copy of admin.conf that is valid until " + minute
	const webhook = "webhook hook-21.lab.test of ValidatingWebhookConfiguration hook-21, at hook-21.default.svc: its certificate "
	assert.Contains(t, summary, copies)
	assert.Contains(t, summary, secret)
	assert.Contains(t, summary, webhook+"works only until "+minute)
	assert.Len(t, slices.Compact(regexp.MustCompile(`hook-\d+\.lab`).FindAllString(summary, -1)), 1, "no other webhook is named")
	assert.Contains(t, says(attention, "status"), copies)
	report := says(0, "report", "-o", "markdown")

	useCopy := func() (string, error) {
		return lab.Kubectl(t.Context(), "--kubeconfig", onController, "auth", "whoami", "-o", "json")
	}
	useSecret := func() (string, error) {
		return lab.Shell(t.Context(), master, kubectl+"get secret ci -o jsonpath={.data.config} | base64 -d >/root/ci.conf; kubectl --kubeconfig /root/ci.conf get nodes")
	}
	useWebhook := func(number int) string { // The server only gets as far as TLS, so there is always an error.
		return shell(t, master, fmt.Sprintf(`echo '{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"c","labels":{"hook":"%d"}}}' | `+
			kubectl+"create --dry-run=server -f - 2>&1 || true", number))
	}
	user, err := useCopy()
	require.NoError(t, err, "%v before the end", time.Until(end))
	fingerprint := regexp.MustCompile(`X509SHA256=\w+`).FindString(user)
	require.NotEmpty(t, fingerprint, user)
	assert.Contains(t, report, fingerprint)
	_, err = useSecret()
	require.NoError(t, err, "%v before the end", time.Until(end))
	assert.NotContains(t, useWebhook(21), "x509", "%v before the end", time.Until(end))

	time.Sleep(time.Until(end.Add(2 * time.Second)))
	_, err = useCopy()
	assert.Error(t, err, "the copy on the controller")
	_, err = useSecret()
	assert.Error(t, err, "the copy in the Secret")
	assert.Contains(t, useWebhook(21), "certificate has expired")
	assert.NotContains(t, useWebhook(1), "x509")
	serial := "SN=" + credentials(t, onController).Certificates[0].Leaf.SerialNumber.String()
	assert.Contains(t, report, serial+",")
	var logs string
	for _, n := range lab.Nodes {
		logs += shell(t, n, "grep -h 'Unable to authenticate' /var/log/pods/kube-system_kube-apiserver-*/*/*.log || true")
	}
	assert.Contains(t, logs, serial+",")
	requireWorks(t)

	check := says(attention, "check")
	assert.Contains(t, check, "Secret default/ci has a copy of admin.conf that expired on "+minute)
	assert.Contains(t, check, webhook+"expired on "+minute)
	advice := regexp.MustCompile(`master with a renewed \S+: '([^']+)'`).FindStringSubmatch(check)
	require.NotNil(t, advice)
	shell(t, master, advice[1])
	_, err = useSecret()
	require.NoError(t, err, "after the advice")
	says(0, "kubeconfig", "--kubeconfig", onController)
	_, err = useCopy()
	require.NoError(t, err, "after the advice")
	repair := says(attention, "repair", "--yes")
	assert.Contains(t, repair, webhook+"expired on "+minute)
	assert.NotContains(t, repair, "nothing to repair")
}

// timeOfCheck returns the median of the seconds that several checks take.
func timeOfCheck(t *testing.T) float64 {
	t.Helper()
	var seconds []float64
	for range 7 {
		code, stdout, stderr, took := call(t, "check", "-i", lab.Path("inventory.yaml"))
		require.Zero(t, code, "%s%s", stdout, stderr)
		seconds = append(seconds, took.Seconds())
	}
	slices.Sort(seconds)
	return seconds[len(seconds)/2]
}

// addWebhooks registers the webhooks with some numbers, whose certificate has an end. Their server runs on the
// worker, and kube-proxy leads to it.
func addWebhooks(t *testing.T, first, last, port int, end time.Time) {
	t.Helper()
	template := kubetest.Leaf(t, "webhook")
	template.NotBefore, template.NotAfter = time.Now().AddDate(-1, 0, 0), end
	template.DNSNames, template.ExtKeyUsage = []string{"*.default.svc"}, []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	pair := kubetest.Sign(t, template, nil, kubetest.NewKey(t))
	worker := lab.Workers[0]
	shell(t, worker, fmt.Sprintf(`echo '%s%s' >/run/webhook-%[3]d.pem
systemd-run -q --collect --unit webhook-%[3]d openssl s_server -quiet -www -accept %[3]d -cert /run/webhook-%[3]d.pem`, pair.PEM(), pair.KeyPEM(t), port))
	var manifests string
	for number := first; number <= last; number++ {
		manifests += fmt.Sprintf(webhookBehindService, number, port, kubetest.B64(pair.PEM()), worker.Address)
	}
	apply(t, manifests)
	for _, n := range lab.Nodes {
		eventually(t, func() error {
			_, err := lab.Shell(t.Context(), n, fmt.Sprintf("timeout 5 openssl s_client -connect 10.96.99.%d:%d </dev/null", last, port))
			return err
		})
	}
}
