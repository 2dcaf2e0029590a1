//go:build e2e

package light_test

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/lab/light"
)

// TestCopiesAndWebhooksAreNamed renews early, pastes the advice for each form of a copy, and lets the API server judge them.
func TestCopiesAndWebhooksAreNamed(t *testing.T) {
	host := light.Start(t, light.Options{FewControllers: true})
	host.Must(t, `set -e; cd /etc/kubernetes; export KUBECONFIG=admin.conf
sed 's/kubernetes-admin@kubernetes/of-ci/' admin.conf >/root/old.conf
for part in certificate key; do sed -n "s/.*client-$part-data: //p" admin.conf | base64 -d >/root/$part; done
kubectl create secret generic config --from-file=ci.conf=/root/old.conf --from-literal=password=hunter2
kubectl create secret tls pair --cert /root/certificate --key /root/key
kubectl -n kube-system create secret tls files --cert pki/front-proxy-client.crt --key pki/front-proxy-client.key`)
	const secret = "Secret "
	require.NotContains(t, exits(t, host, 0, "certbook check"), secret)

	renewal := exits(t, host, 0, "certbook run --yes --set force=true")
	require.Contains(t, renewal, "copies of the old admin.conf, super-admin.conf expire on ")
	require.Contains(t, renewal, "Secret default/config has a copy of admin.conf")
	require.Contains(t, exits(t, host, 0, "certbook status"), "copies of the old admin.conf")
	id := regexp.MustCompile(`X509SHA256=\w+`).FindString(host.Must(t, "kubectl --kubeconfig old.conf auth whoami -o json"))
	require.NotEmpty(t, id)
	require.Contains(t, host.Must(t, "certbook report"), id)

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
	repair := exits(t, host, 0, "certbook repair --yes")
	require.Regexp(t, "webhook addon.lab.test of ValidatingWebhookConfiguration addon.* unknown authority.* failurePolicy Fail", repair)
	require.NotContains(t, repair, "nothing to repair")

	began := time.Now()
	exits(t, host, 0, "certbook check")
	usual := time.Since(began)
	host.Must(t, `for i in $(seq 20); do yes "client-certificate-data: $i" | head -c 900000 >large; `+adminKubectl+`create secret generic large-$i --from-file=large; done`)
	began = time.Now()
	require.Contains(t, exits(t, host, 0, "certbook check"), "not tried: some Secrets")
	t.Logf("a check takes %v, and %v with large Secrets", usual, time.Since(began))
}
