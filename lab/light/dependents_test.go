//go:build e2e

package light_test

import (
	"bytes"
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/lab/kubeadm"
	"certbook/lab/light"
)

// TestCopiesAndWebhooksAreNamed renews early, pastes the advice for each form of a copy, and lets the API server judge them.
// Its audit log shows that only the renewal searches the Secrets.
func TestCopiesAndWebhooksAreNamed(t *testing.T) {
	host := light.Start(t, light.Options{FewControllers: true, Prepare: func(tree kubeadm.Tree) { auditSecrets(t, tree) }})
	host.Must(t, `set -e; cd /etc/kubernetes; export KUBECONFIG=admin.conf
sed 's/kubernetes-admin@kubernetes/of-ci/' admin.conf >/root/old.conf
for part in certificate key; do sed -n "s/.*client-$part-data: //p" admin.conf | base64 -d >/root/$part; done
kubectl create secret generic config --from-file=ci.conf=/root/old.conf --from-literal=password=hunter2
kubectl create secret tls pair --cert /root/certificate --key /root/key
kubectl -n kube-system create secret tls files --cert pki/front-proxy-client.crt --key pki/front-proxy-client.key`)
	const secret = "Secret "
	idle := []string{"certbook check", "certbook run --yes", "certbook repair --yes"}
	for _, line := range append(idle, "certbook run --unattended", "certbook plan --set force=true") {
		said, asked := requestsForSecrets(t, host, line)
		require.NotContains(t, said, secret)
		require.Empty(t, asked, line)
	}

	_, asked := requestsForSecrets(t, host, "certbook plan --set renew_before=366d --set validity=730d")
	require.ElementsMatch(t, []string{"/", "kube-system/"}, asked, "the plan of a renewal that is due searches")

	renewal, asked := requestsForSecrets(t, host, "certbook run --yes --set force=true")
	require.ElementsMatch(t, []string{"/", "kube-system/"}, asked, "one search")
	require.Contains(t, renewal, "kubeconfigs copied from the old admin.conf, super-admin.conf expire on ")
	require.Contains(t, renewal, "Secret default/config has a copy of admin.conf")
	require.Contains(t, exits(t, host, 0, "certbook status"), "kubeconfigs copied from the old admin.conf")
	id := regexp.MustCompile(`X509SHA256=\w+`).FindString(host.Must(t, "kubectl --kubeconfig old.conf auth whoami -o json"))
	require.NotEmpty(t, id)
	require.Contains(t, host.Must(t, "certbook report"), id)

	for _, line := range idle {
		said, asked := requestsForSecrets(t, host, line)
		require.Contains(t, said, "Secret default/config has a copy of admin.conf", line)
		require.NotContains(t, said, "some Secrets", line)
		require.ElementsMatch(t, []string{"default/config", "default/pair", "kube-system/files"}, asked, line)
	}

	check := exits(t, host, 0, "certbook check")
	commands := regexp.MustCompile(`master with a renewed \S+: '([^']+)'`).FindAllStringSubmatch(check, -1)
	require.Len(t, commands, 3, check)
	for _, command := range commands {
		host.Must(t, command[1])
	}
	field := func(secret, name string) string {
		return host.Must(t, adminKubectl+"get secret "+secret+` -o 'go-template={{index .data "`+name+`" | base64decode}}'`)
	}
	embedded := func(part string) string {
		return host.Must(t, `sed -n "s/.*client-`+part+`-data: //p" /etc/kubernetes/admin.conf | base64 -d`)
	}
	require.Equal(t, strings.ReplaceAll(string(host.Read(t, "/etc/kubernetes/admin.conf")), "kubernetes-admin@kubernetes", "of-ci"), field("config", "ci.conf"))
	require.Equal(t, "hunter2", field("config", "password"))
	require.Equal(t, embedded("certificate")+embedded("key"), field("pair", "tls.crt")+field("pair", "tls.key"))
	require.Equal(t, string(host.Read(t, pki+"front-proxy-client.key")), field("files -n kube-system", "tls.key"))
	require.Contains(t, exits(t, host, 0, "certbook repair --yes"), "There is nothing to repair")

	// The API server stands in for the webhook, which expects another CA.
	host.Must(t, adminKubectl+`create -f - <<END
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: addon}
webhooks:
- name: addon.lab.test
  clientConfig: {url: "https://`+host.Address+`:6443/", caBundle: "$(base64 -w0 `+pki+`front-proxy-ca.crt)"}
  rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
  sideEffects: None
  admissionReviewVersions: [v1]
END`)
	for _, line := range append(idle, "certbook run --unattended") {
		require.Regexp(t, "webhook addon.lab.test of ValidatingWebhookConfiguration addon.* unknown authority", exits(t, host, 3, line))
	}
	host.Must(t, adminKubectl+`patch validatingwebhookconfiguration addon -p '{"webhooks": [{"name": "addon.lab.test", "failurePolicy": "Ignore"}]}'`)
	repair := exits(t, host, 0, "certbook repair --yes")
	require.Regexp(t, "webhook addon.lab.test of ValidatingWebhookConfiguration addon.* unknown authority.* failurePolicy Ignore", repair)
	require.NotContains(t, repair, "nothing to repair")

	// Large Secrets use up the second of a search, and cost a check nothing.
	host.Must(t, `for i in $(seq 20); do yes "client-certificate-data: $i" | head -c 900000 >large; `+adminKubectl+`create secret generic large-$i --from-file=large; done`)
	host.Must(t, adminKubectl+"delete secret pair")
	check, asked = requestsForSecrets(t, host, "certbook check")
	require.NotContains(t, check, secret)
	require.NotContains(t, check, "some Secrets")
	require.Len(t, asked, 3)
	require.Contains(t, exits(t, host, 0, "certbook run --yes --set force=true --set 'names=[admin.conf]'"), "not all Secrets were searched")
	check, asked = requestsForSecrets(t, host, "certbook check")
	require.Contains(t, check, "not tried: some Secrets")
	require.Equal(t, []string{"kube-system/files"}, asked)
}

const auditLog = "/var/log/audit.log"

// auditSecrets lets the API server log each request of admin.conf for Secrets as soon as it arrives.
func auditSecrets(t *testing.T, tree kubeadm.Tree) {
	const policy = `{"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "omitStages": ["ResponseStarted", "ResponseComplete"],
"rules": [{"level": "Metadata", "users": ["kubernetes-admin"], "resources": [{"group": "", "resources": ["secrets"]}]}]}`
	require.NoError(t, os.WriteFile(tree.Path("/etc/audit.json"), []byte(policy), 0o600))
	file := tree.Path("/etc/kubernetes/manifests/kube-apiserver.yaml")
	manifest, err := os.ReadFile(file)
	require.NoError(t, err)
	const program = "    - kube-apiserver\n"
	flags := program + "    - --audit-policy-file=/etc/audit.json\n    - --audit-log-path=" + auditLog + "\n"
	require.NoError(t, os.WriteFile(file, []byte(strings.Replace(string(manifest), program, flags, 1)), 0o600))
}

// requestsForSecrets runs a command that must end with 0. It returns NAMESPACE/NAME for each of its requests for
// Secrets. A list has no name, and that of all namespaces has neither.
func requestsForSecrets(t *testing.T, host *light.Host, line string) (said string, asked []string) {
	t.Helper()
	earlier := len(host.Read(t, auditLog))
	said = exits(t, host, 0, line)
	for entry := range bytes.Lines(host.Read(t, auditLog)[earlier:]) {
		var event struct {
			ObjectRef struct{ Namespace, Name string }
		}
		require.NoError(t, json.Unmarshal(entry, &event))
		asked = append(asked, event.ObjectRef.Namespace+"/"+event.ObjectRef.Name)
	}
	return said, asked
}
