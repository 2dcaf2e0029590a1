package node

import (
	"context"
	"crypto/x509"
	"strings"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/engine"

	"github.com/stretchr/testify/require"
)

// TestHealthWithoutAnonymous has an API server that refuses anonymous requests, for good or while it
// starts. Only an "ok" to kubectl is health.
func TestHealthWithoutAnonymous(t *testing.T) {
	const (
		url       = "https://172.30.0.11:6443/readyz"
		failing   = `Error from server (InternalError): an error on the server ("[+]ping ok\n[-]etcd failed: reason withheld\n[+]log ok\nreadyz check failed") has prevented the request from succeeding`
		forbidden = `Error from server (Forbidden): forbidden: User "kubernetes-admin" cannot get path "/readyz"`
		expired   = "error: You must be logged in to the server (Unauthorized)"
	)
	for _, c := range []struct{ admin, kubelet, want string }{
		{"ok", "", ""},
		{failing, "ok", url + ": etcd failed"},
		{forbidden, forbidden, url + ": status 403; with admin.conf: kubectl: exit status 1: " + forbidden},
		{expired, "ok", ""},
		{expired, failing, url + ": etcd failed"},
		{expired, expired, url + ": status 403; with admin.conf: kubectl: exit status 1: " + expired},
		{"<html>", "ok", url + ": unexpected response: <html>"},
	} {
		n := nodetest.NewNode(t)
		n.Respond(url, 403, "")
		n.Handle("kubectl", func(_ context.Context, command engine.Command) (engine.Output, error) {
			said := map[string]string{"/etc/kubernetes/admin.conf": c.admin, "/etc/kubernetes/kubelet.conf": c.kubelet}[command.Argv[2]]
			if strings.Contains(said, "rror") {
				return engine.Output{Code: 1, Stderr: []byte(said)}, nil
			}
			return engine.Output{Stdout: []byte(said)}, nil
		})
		require.Equal(t, c.want, HealthProblem(t.Context(), n, nil, url))
	}
	n := nodetest.NewNode(t)
	n.Respond("https://balancer/status", 401, "log in")
	require.Equal(t, "https://balancer/status: status 401: log in", HealthProblem(t.Context(), n, nil, "https://balancer/status"))
}

// TestHealthBeforeReadyz has an API server 1.15. It has only /healthz, and its RBAC rules let anonymous
// users ask for no other health URL.
func TestHealthBeforeReadyz(t *testing.T) {
	const server = "https://172.30.0.11:6443"
	for _, status := range []int{403, 404} {
		n := nodetest.NewNode(t)
		n.APIErrors = map[string]string{}
		for _, path := range []string{"/readyz", "/livez"} {
			n.Respond(server+path, status, "")
			n.APIErrors[path] = "Error from server (NotFound): the server could not find the requested resource"
		}
		problem := func() string { return HealthProblem(t.Context(), n, nil, server+"/readyz", server+"/livez") }
		n.Respond(server+"/healthz", 200, "ok")
		require.Empty(t, problem())
		n.Respond(server+"/healthz", 500, "[+]ping ok\n[-]etcd failed: reason withheld\nhealthz check failed\n")
		require.Equal(t, server+"/healthz: status 500: etcd failed", problem())
		n.Respond(server+"/healthz", 404, "")
		require.Equal(t, server+"/healthz: status 404", problem())
	}
}

func TestFailedChecks(t *testing.T) {
	const failed = "[-]poststarthook/a failed: reason withheld\n"
	require.Equal(t, "poststarthook/a failed", failedChecks(strings.Repeat("[+]ping ok\n", 40)+failed+"readyz check failed\n"))
	require.Equal(t, "poststarthook/a failed, poststarthook/a failed and 7 more", failedChecks(strings.Repeat(failed, 9)))
	require.Equal(t, "data_corruption failed: alarm activated: CORRUPT", failedChecks("[-]data_corruption failed: alarm activated: CORRUPT\n[+]serializable_read ok\n"))
}

// TestHealthOfAnotherProcess: any user can listen on the port of a server that restarts.
func TestHealthOfAnotherProcess(t *testing.T) {
	n, ca := nodetest.Serving(t)
	f, _ := n.File("/etc/kubernetes/pki/apiserver.crt")
	server := nodetest.DER(t, f.Data)
	const url = "https://172.30.0.11:6443/readyz"
	n.Answer(url, func() (engine.Response, error) { return engine.Response{Status: 200, Chain: [][]byte{server}}, nil })
	other := nodetest.Issue(t, nil, "kubernetes", ca.Cert.NotBefore, ca.Cert.NotAfter)
	require.Empty(t, HealthProblem(t.Context(), n, []*x509.Certificate{ca.Cert}, url))
	require.Contains(t, HealthProblem(t.Context(), n, []*x509.Certificate{other.Cert}, url), "is not signed by the cluster's CA")
	require.Empty(t, HealthProblem(t.Context(), n, nil, url))
	n.Respond(url, 500, strings.Repeat("x ", 31))
	require.Equal(t, url+": status 500: "+strings.Repeat("x ", 30)+"...", HealthProblem(t.Context(), n, nil, url))
}
