//go:build e2e

package e2e_test

import (
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/lab/cluster"
)

// TestKubeletsAndKubeconfigs renews what is outside the control plane. openssl and kubectl judge it.
func TestKubeletsAndKubeconfigs(t *testing.T) {
	if testing.Short() {
		t.Skip("it needs labs of its own: make e2e-all")
	}
	for _, version := range []string{"1.34.3", "1.20.3"} {
		t.Run(version, func(t *testing.T) {
			on(t, cluster.Options{Masters: 1, Worker: true, Version: version, Disposable: true})
			t.Run("own kubeconfig", updateOwnKubeconfig)
			t.Run("kubeconfig of a user", issueKubeconfig)
			t.Run("self-signed", renewSelfSigned)
			t.Run("requests", approveRequests)
		})
	}
}

// here runs a script on this machine, with the lab's kubectl.
func here(t *testing.T, script string, args ...string) string {
	t.Helper()
	kubectl, err := lab.Program("kubectl")
	require.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), "sh", append([]string{"-ec", script, "sh"}, args...)...)
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(kubectl)+":"+os.Getenv("PATH"), "HOME="+t.TempDir(), "NO_PROXY=*", "ADMIN="+lab.Path("admin.conf"))
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s\n%s", script, out)
	return string(out)
}

// onLab runs a command of Certbook, which must have this exit code, and returns all that it prints.
func onLab(t *testing.T, want int, args ...string) string {
	t.Helper()
	code, stdout, stderr, _ := call(t, append(args, "-i", lab.Path("inventory.yaml"), "--run-dir", runDir)...)
	require.Equal(t, want, code, stdout+stderr)
	t.Logf("certbook %s\n%s", strings.Join(args, " "), stdout)
	return stdout + stderr
}

// lastCertificate is a script that prints the certificate of the last user in the kubeconfig $1.
const lastCertificate = `sed -n 's/.*client-certificate-data: //p' "$1" | tail -n 1 | tr -d '"' | base64 -d`

func updateOwnKubeconfig(t *testing.T) {
	file := filepath.Join(t.TempDir(), "config")
	t.Setenv("KUBECONFIG", file)
	server := "https://" + lab.Nodes[0].Address + ":6443" // not the load balancer
	here(t, `cp "$ADMIN" "$KUBECONFIG"
kubectl config rename-context "$(kubectl config current-context)" prod
kubectl config set-cluster "$(kubectl config view -o 'jsonpath={.clusters[0].name}')" --server="$1"
kubectl config set-credentials another --token=unchanged
kubectl config set-context another --user=another --cluster=another`, server)
	const view, serial = "kubectl config view", lastCertificate + " | openssl x509 -noout -serial"
	before, old := here(t, view), here(t, serial, file)

	require.Contains(t, onLab(t, 0, "run", "--yes", "--set", "force=true", "--set", "names=[admin.conf]"), "to update it: certbook kubeconfig -i ")
	require.Contains(t, onLab(t, 0, "kubeconfig"), "accepts it")
	require.Equal(t, shell(t, lab.Nodes[0], "set -- /etc/kubernetes/admin.conf; "+serial), here(t, serial, file))
	require.NotEqual(t, old, here(t, serial, file))
	require.Equal(t, before, here(t, view), "which shows all but the certificates")
	require.Equal(t, old, here(t, `set -- "$1".certbook-*; `+serial, file))
	require.Contains(t, here(t, "kubectl get nodes"), lab.Workers[0].Name)
	require.Contains(t, onLab(t, 0, "kubeconfig"), "nothing to change")
	require.NotContains(t, onLab(t, 0, "run", "--yes"), "certbook kubeconfig")

	require.NoError(t, os.WriteFile(file, []byte("users: [\n"), 0o600))
	require.Contains(t, onLab(t, 2, "kubeconfig"), file+": ")
	require.Equal(t, "users: [\n", here(t, `cat "$KUBECONFIG"`))
}

func issueKubeconfig(t *testing.T) {
	file := filepath.Join(t.TempDir(), "jane")
	issue := []string{"kubeconfig", "--kubeconfig", file, "--user", "jane", "--group", "dev", "--validity"}
	onLab(t, 2, append(issue, "6m")...)
	onLab(t, 2, append(issue, "8h", "--group", " ")...)
	require.NoFileExists(t, file)

	require.Contains(t, onLab(t, 0, append(issue, "8h")...), "cannot be revoked")
	require.NoError(t, os.WriteFile(file+".ca", []byte(shell(t, lab.Nodes[0], "cat /etc/kubernetes/pki/ca.crt")), 0o600))
	require.Equal(t, "subject=CN=jane,O=dev\n", here(t, lastCertificate+` >"$1.crt"
openssl verify -purpose sslclient -CAfile "$1.ca" "$1.crt" >/dev/null
openssl x509 -in "$1.crt" -checkend 28000 >/dev/null
if openssl x509 -in "$1.crt" -checkend 29000 >/dev/null; then exit 1; fi
openssl x509 -in "$1.crt" -noout -subject -nameopt RFC2253`, file))
	require.Contains(t, here(t, `! kubectl --kubeconfig "$1" get pods`, file), `User "jane" cannot list`)
	here(t, `kubectl --kubeconfig "$ADMIN" create clusterrolebinding dev --clusterrole=cluster-admin --group=dev`)
	eventually(t, func() error {
		if said := here(t, `kubectl --kubeconfig "$1" get nodes || true`, file); !strings.Contains(said, lab.Workers[0].Name) {
			return errors.New(said)
		}
		return nil
	})
	require.Contains(t, onLab(t, 0, append(issue, "8h")...), "nothing to change")
}

// kubeletServes is a script that prints the certificate that the kubelet of its host serves.
const kubeletServes = "openssl s_client -connect 127.0.0.1:10250 </dev/null 2>/dev/null | openssl x509"

func renewSelfSigned(t *testing.T) {
	w := lab.Workers[0]
	shell(t, w, `cd /var/lib/kubelet/pki
openssl req -x509 -newkey rsa:2048 -nodes -days 9 -subj /CN=`+w.Name+`@1700000000 -keyout kubelet.key -out kubelet.crt 2>&1
systemctl restart kubelet`)
	days := func() string {
		return shell(t, w, kubeletServes+" -checkend $((300 * 86400)) 2>&1 || true")
	}
	const due, fresh = "Certificate will expire\n", "Certificate will not expire\n"
	eventually(t, func() error {
		if said := days(); said != due {
			return errors.New(said)
		}
		return nil
	})
	require.Contains(t, onLab(t, attention, "run", "--unattended"), w.Host+": kubelet-server expires ")
	require.Equal(t, due, days(), "a worker is only renewed if that is asked for")
	unattended := []string{"run", "--unattended", "--set", "include_workers=true"}
	said := onLab(t, 0, unattended...)
	require.Equal(t, fresh, days())
	require.Empty(t, onLab(t, 0, unattended...))

	_, log, _ := strings.Cut(said, "audit log: ")
	onLab(t, 0, "rollback", filepath.Base(filepath.Dir(strings.Fields(log)[0])), "--yes")
	require.Equal(t, due, days())

	exchange := "exchange=" + t.TempDir()
	onLab(t, 0, "plan", "kubelets", "--set", exchange)
	figures(t, "a worker's serving certificate takes %.1f s", succeeds(t, "kubelets", "--set", exchange).took.Seconds())
	require.Equal(t, fresh, days())
	require.Equal(t, "ok", here(t, `kubectl --kubeconfig "$ADMIN" get --raw /api/v1/nodes/"$1"/proxy/healthz`, w.Name))
	requireUnchanged(t, succeeds(t, "kubelets", "--set", exchange))
	require.Empty(t, onLab(t, 0, "run", "kubelets", "--unattended", "--set", exchange))
}

func approveRequests(t *testing.T) {
	m, w := lab.Nodes[0], lab.Workers[0]
	for _, n := range []cluster.Node{m, w} {
		shell(t, n, "echo 'serverTLSBootstrap: true' >>/var/lib/kubelet/config.yaml; systemctl restart kubelet")
	}
	pending := func() []string {
		return strings.Fields(here(t, `kubectl --kubeconfig "$ADMIN" get csr 2>&1 | awk '/kubelet-serving.*Pending/ {print $1}'`))
	}
	eventually(t, func() error {
		if list := pending(); len(list) < 2 {
			return fmt.Errorf("pending: %v", list)
		}
		return nil
	})
	own := "DNS:" + w.Name + ",IP:" + w.Address
	for name, c := range map[string]struct{ requester, names string }{
		"another-name":      {w.Name, own + ",DNS:kubernetes.default"},
		"another-requester": {m.Name, own},
	} {
		request := here(t, `openssl req -new -newkey rsa:2048 -nodes -keyout "$HOME/key" -subj "/O=system:nodes/CN=system:node:$1" -addext "subjectAltName=$2" 2>/dev/null`, c.requester, c.names)
		here(t, `printf %s "$2" | kubectl --kubeconfig "$ADMIN" --as "system:node:$1" --as-group system:nodes --as-group system:authenticated create --validate=false -f -`, c.requester, fmt.Sprintf(
			`{"apiVersion": "certificates.k8s.io/v1", "kind": "CertificateSigningRequest", "metadata": {"name": %q},
"spec": {"signerName": "kubernetes.io/kubelet-serving", "usages": ["digital signature", "key encipherment", "server auth"], "request": %q}}`, name, base64.StdEncoding.EncodeToString([]byte(request))))
	}
	run := []string{"run", "kubelets", "--yes", "--set", "exchange=" + t.TempDir()}
	all := pending()
	require.Contains(t, onLab(t, attention, run...), "certbook run kubelets --set approve_requests=true")
	require.Subset(t, pending(), all, "nobody has asked")

	run = append(run, "--set", "approve_requests=true")
	onLab(t, 0, "plan", "--set", "approve_requests=true", "--set", "include_workers=true")
	said := onLab(t, attention, run...)
	require.Contains(t, said, "it names "+w.Address+", kubernetes.default, "+w.Name+", but the node has")
	require.Contains(t, said, "it names "+w.Address+", "+w.Name+", but the node has")
	require.Subset(t, pending(), []string{"another-name", "another-requester"})
	for _, n := range []cluster.Node{m, w} {
		require.Equal(t, "stdin: OK\n", shell(t, n, kubeletServes+" | openssl verify -purpose sslserver -CAfile /etc/kubernetes/pki/ca.crt -verify_ip "+n.Address))
		require.Equal(t, "ok", here(t, `kubectl --kubeconfig "$ADMIN" get --raw /api/v1/nodes/"$1"/proxy/healthz`, n.Name))
	}
	here(t, `kubectl --kubeconfig "$ADMIN" delete csr another-name another-requester`)
	requireUnchanged(t, succeeds(t, run[1], run[3], run[4], run[5], run[6]))
	require.Empty(t, onLab(t, 0, "run", "--unattended", "--set", "approve_requests=true", "--set", "include_workers=true"))
}
